// Prints etcd's feature gates, and each flag with its type and its key in the configuration file.
package main

import (
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"strings"

	"go.etcd.io/etcd/pkg/v3/featuregate"
	"go.etcd.io/etcd/server/v3/embed"
)

type object = map[string]any

type option struct {
	Key  string `json:"key,omitempty"`
	Type string `json:"type"`
}

// unexported returns the keys that embed/config.go declares in the unexported types configJSON and securityConfig.
func unexported() map[string]option {
	options := map[string]option{
		"client-cert-allowed-hostname":      {"client-transport-security.allowed-hostname", "stringSlice"},
		"peer-cert-allowed-hostname":        {"peer-transport-security.allowed-hostname", "stringSlice"},
		"peer-cert-allowed-cn":              {"peer-transport-security.allowed-cn", "stringSlice"},
		"peer-skip-client-san-verification": {"peer-transport-security.skip-client-san-verification", "bool"},
		"discovery-endpoints":               {"discovery-config.client.endpoints", "stringSlice"},
		"feature-gates":                     {"feature-gates", "mapStringBool"},
	}
	for _, name := range []string{
		"listen-peer-urls", "listen-client-urls", "listen-client-http-urls", "listen-metrics-urls",
		"initial-advertise-peer-urls", "advertise-client-urls", "cors", "host-whitelist",
	} {
		options[name] = option{name, "commaSeparated"}
	}
	for name, kind := range map[string]string{
		"cert-file": "string", "key-file": "string", "client-cert-file": "string", "client-key-file": "string",
		"trusted-ca-file": "string", "client-cert-auth": "bool", "auto-tls": "bool",
	} {
		options[name] = option{"client-transport-security." + name, kind}
		options["peer-"+name] = option{"peer-transport-security." + name, kind}
	}
	return options
}

// collect records each field that has a JSON key, by the field's address and by the key.
func collect(value reflect.Value, prefix string, found map[any]option) {
	for i := range value.NumField() {
		name, _, _ := strings.Cut(value.Type().Field(i).Tag.Get("json"), ",")
		field := reflect.Indirect(value.Field(i))
		if name == "" || name == "-" || !field.IsValid() {
			continue
		}
		kind := field.Kind().String()
		switch field.Type().String() {
		case "time.Duration":
			kind = "duration"
		case "[]string":
			kind = "stringSlice"
		}
		if field.Kind() == reflect.Struct {
			collect(field, prefix+name+".", found)
		} else {
			found[field.Addr().Pointer()] = option{prefix + name, kind}
			found[prefix+name] = option{prefix + name, kind}
		}
	}
}

func main() {
	config, set := embed.NewConfig(), flag.NewFlagSet("etcd", flag.PanicOnError)
	config.AddFlags(set)
	found := map[any]option{}
	collect(reflect.ValueOf(config).Elem(), "", found)
	for name, known := range unexported() {
		found[name] = known
	}
	// etcdmain adds these flags. It ignores v2-deprecation in the file.
	flags := object{"initial-cluster-state": found["initial-cluster-state"]}
	for _, name := range []string{"config-file", "discovery-fallback", "v2-deprecation"} {
		flags[name] = option{Type: "string"}
	}
	set.VisitAll(func(each *flag.Flag) {
		if known, ok := found[reflect.ValueOf(each.Value).Pointer()]; ok {
			flags[each.Name] = known
		} else if known, ok := found[each.Name]; ok {
			flags[each.Name] = known
		} else {
			flags[each.Name] = option{Type: "string"}
		}
	})
	gates := object{}
	for name, spec := range config.ServerFeatureGate.(featuregate.MutableFeatureGate).GetAll() {
		gate := object{"default": spec.Default}
		if spec.LockToDefault {
			gate["locked"] = true
		}
		gates[string(name)] = gate
	}
	if err := json.NewEncoder(os.Stdout).Encode(object{"flags": flags, "gates": gates}); err != nil {
		panic(err)
	}
}
