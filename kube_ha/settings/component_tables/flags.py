"""Checks command-line flags, and converts etcd's flags to the keys of its configuration file."""

import ipaddress
import re
from collections.abc import Mapping
from typing import Any, Final

from kube_ha.settings.component_tables import names, scalars
from kube_ha.settings.component_tables.gates import check_gate
from kube_ha.settings.component_tables.tables import FLAG_COMPONENTS, MINOR_VERSIONS, load, tested_minor

EXITING_FLAGS: Final = frozenset({"help", "h", "version", "write-config-to"})
"""Flags with which a component prints or writes something and then exits."""
ADMISSION_FLAGS: Final = frozenset({"enable-admission-plugins", "disable-admission-plugins", "admission-control"})
SINGLE_PAIR_FLAGS: Final = frozenset({"oidc-required-claim", "allow-metric-labels"})
"""Maps in which a comma can be part of a key or a value."""

MAP_TYPES: Final = frozenset(
    {"mapStringString", "mapStringBool", "stringToString", "colonSeparatedMultimapStringString", "pattern=N,..."}
)
COMMA_TYPES: Final = MAP_TYPES | {"stringSlice", "int32Slice", "commaSeparated"}
"""Types whose values are lists with commas. A repeated flag adds to the list."""
REPEATABLE_TYPES: Final = COMMA_TYPES | {"stringArray", "namedCertKey"}
ALIASES: Final = {"Level": "uint31", "int32Slice": "int32"}
"""Scalar type of the values of some flag types. A log level is an int32 that must not be negative."""
PATTERNS: Final = {
    "portRange": ("[0-9]+([-+][0-9]+)?", "a range of ports, such as 30000-32767"),
    "namedCertKey": ("[^,:]+,[^,:]+(:.+)?", "two files and optional domains, such as /a.crt,/a.key:example.com"),
}


def check_flag(component: str, version: str, name: str, values: tuple[str, ...]) -> tuple[str, ...]:
    """Return the values in a form that the component accepts, one for each occurrence of the flag.

    Args:
        component: "kube-apiserver", "kube-controller-manager", "kube-scheduler" or "etcd".
        version: Version of Kubernetes, or of etcd if the component is etcd.
        name: Name of the flag, without leading dashes.
        values: Values as the user wrote them.
    """
    if name in EXITING_FLAGS:
        raise ValueError(f"this flag makes {component} exit instead of serving. Remove it")
    flag = flags_of(component, load(product_of(component), version)).get(name)
    if flag is None:
        raise ValueError(describe_unknown(component, version, name))
    if component == "etcd" and "key" not in flag:
        raise ValueError("kube-ha starts etcd with a configuration file, which cannot express this flag. Remove it")
    flag_type = flag["type"] if component == "etcd" else flag
    if not values:
        raise ValueError("expected a value. Remove the flag to use its default")
    if len(values) > 1 and flag_type not in REPEATABLE_TYPES:
        raise ValueError(f"this flag takes one value, but got {len(values)}")

    def check(value: str) -> str:
        if scalars.is_placeholder(value):
            return value
        if flag_type not in COMMA_TYPES:
            return check_scalar(flag_type, value)
        if '"' in value and name != "feature-gates":  # Quotes can protect commas, as in CSV.
            return value
        items = (item.strip() for item in ([value] if name in SINGLE_PAIR_FLAGS else value.split(",")))
        return ",".join(check_item(product_of(component), version, name, flag_type, item) for item in items if item)

    return tuple(check(value) for value in values)


def product_of(component: str) -> str:
    return "etcd" if component == "etcd" else "Kubernetes"


def flags_of(component: str, table: Mapping[str, Any]) -> Mapping[str, Any]:
    flags: Mapping[str, Any] = table["flags"] if component == "etcd" else table["flags"][component]
    return flags


def describe_unknown(component: str, version: str, name: str) -> str:
    product = product_of(component)
    known = flags_of(component, load(product, version))
    if reason := names.other_version(product, version, name, lambda table: flags_of(component, table)):
        successor = name.removeprefix("experimental-")
        return f"this flag {reason}" + (f". Use {successor}" if successor in known else "")
    versions = {other: newest[0] for other, newest in MINOR_VERSIONS.items()} | {product: version}
    owners = [
        other
        for other in (*FLAG_COMPONENTS, "etcd")
        if name in flags_of(other, load(product_of(other), versions[product_of(other)]))
    ]
    if owners:
        return f"this is a flag of {' and '.join(owners)}, not of {component}"
    return f"{component} {tested_minor(version)} has no such flag{names.suggestion(name, known)}"


def check_scalar(flag_type: str, value: str) -> str:
    if flag_type == "ip":
        try:
            return str(ipaddress.ip_address(value.strip()))
        except ValueError:
            raise ValueError("expected an IP address, such as 10.0.0.1") from None
    if flag_type in PATTERNS and not re.fullmatch(PATTERNS[flag_type][0], value):
        raise ValueError(f"expected {PATTERNS[flag_type][1]}")
    return scalars.text(scalars.convert(value, ALIASES.get(flag_type, flag_type)))


def check_item(product: str, version: str, name: str, flag_type: str, item: str) -> str:
    """Check one entry of a list or a map."""
    if name in ADMISSION_FLAGS:
        names.require(product, version, "admission plugin", item, lambda table: table["admissionPlugins"])
    if flag_type not in MAP_TYPES:
        return check_scalar(flag_type, item)
    key, equals, value = (part.strip() for part in item.partition("="))
    if name == "runtime-config":  # A key without a value means true.
        return f"{key}={scalars.text(scalars.boolean(value))}" if value else key
    if not key or not equals:
        raise ValueError("expected entries of the form key=value, separated by commas")
    if name == "feature-gates":
        enabled = scalars.boolean(value)
        check_gate(product, version, key.removeprefix("kube:"), enabled)
        value = scalars.text(enabled)
    elif flag_type == "pattern=N,...":
        value = check_scalar("Level", value)
    return f"{key}={value}"


def etcd_options(version: str, flags: Mapping[str, tuple[str, ...]]) -> dict[str, Any]:
    """Return the part of etcd's configuration file that has the effect of the flags.

    Some keys are nested, such as those in `peer-transport-security`. `feature-gates` is one string for all gates.
    """
    options: dict[str, Any] = {}
    for name, values in flags.items():
        checked = check_flag("etcd", version, name, values)
        flag = load("etcd", version)["flags"][name]
        *parents, key = flag["key"].split(".")
        section = options
        for parent in parents:
            section = section.setdefault(parent, {})
        section[key] = etcd_value(flag["type"], ",".join(filter(None, checked)))
    return options


def etcd_value(flag_type: str, value: str) -> Any:
    if flag_type == "stringSlice":
        return value.split(",") if value else []
    if scalars.is_placeholder(value):
        return value
    # etcd decodes a duration as Go's time.Duration, which is a number in JSON.
    return scalars.nanoseconds(value) if flag_type == "duration" else scalars.convert(value, flag_type)
