// Shared part of the programs that print the table of one Kubernetes component.
package main

import (
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/util/feature"
	"k8s.io/component-base/featuregate"
	_ "k8s.io/component-base/logs/json/register" // adds the flags of the JSON log format
)

type object = map[string]any

// Types with their own JSON decoding.
var special = map[string]string{
	"Duration":           "duration",
	"TimeOrMetaDuration": "durationOrNanoseconds",
	"Quantity":           "quantity",
	"QuantityValue":      "quantity",
	"Time":               "string",
	"RawExtension":       "any",
	"Unknown":            "any",
	"FieldsV1":           "any",
}

func write(table object) {
	table["gates"] = gates()
	if err := json.NewEncoder(os.Stdout).Encode(table); err != nil {
		panic(err)
	}
}

func flags(command *cobra.Command) object {
	types := object{}
	command.Flags().VisitAll(func(flag *pflag.Flag) {
		// The binaries replace underscores in the same way when they start.
		types[strings.ReplaceAll(flag.Name, "_", "-")] = flag.Value.Type()
	})
	return types
}

func gates() object {
	result := object{}
	dependencies := feature.DefaultMutableFeatureGate.Dependencies()
	for name, spec := range feature.DefaultMutableFeatureGate.GetAll() {
		if spec.PreRelease == featuregate.PreAlpha {
			continue
		}
		gate := object{"default": spec.Default}
		if spec.LockToDefault {
			gate["locked"] = true
		}
		if len(dependencies[name]) > 0 {
			gate["needs"] = slices.Sorted(slices.Values(dependencies[name]))
		}
		result[string(name)] = gate
	}
	return result
}

// documents returns the fields of each kind, for each apiVersion that a component's scheme decodes.
func documents(scheme *runtime.Scheme, kinds ...string) object {
	result := object{}
	for _, kind := range kinds {
		versions := object{}
		for id, goType := range scheme.AllKnownTypes() {
			if id.Kind == kind && id.Version != runtime.APIVersionInternal {
				versions[id.GroupVersion().String()] = shape(goType)
			}
		}
		result[kind] = versions
	}
	return result
}

// shape returns a type's name for a scalar, [item] for a list, {"*": value} for a map, and the fields of a struct.
func shape(goType reflect.Type) any {
	if goType.Kind() == reflect.Pointer {
		return shape(goType.Elem())
	}
	if reflect.PointerTo(goType).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		name, known := special[goType.Name()]
		if !known {
			panic("add this type to `special`: " + goType.String())
		}
		return name
	}
	switch goType.Kind() {
	case reflect.Slice:
		if goType.Elem().Kind() == reflect.Uint8 {
			return "base64"
		}
		return []any{shape(goType.Elem())}
	case reflect.Map:
		return object{"*": shape(goType.Elem())}
	case reflect.Struct:
		fields := object{}
		for i := range goType.NumField() {
			field := goType.Field(i)
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			switch {
			case name == "-" || !field.IsExported():
			case name == "" && field.Anonymous:
				for inner, value := range shape(field.Type).(object) {
					fields[inner] = value
				}
			case name == "":
				fields[field.Name] = shape(field.Type)
			default:
				fields[name] = shape(field.Type)
			}
		}
		return fields
	}
	return goType.Kind().String()
}
