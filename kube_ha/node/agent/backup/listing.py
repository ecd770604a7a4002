"""Lists the objects of many resource types. A type that cannot be read does not hide the other types."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Final

from kube_ha.node.agent.backup.discovery import aggregated_versions, resources, storage_resource_name
from kube_ha.node.agent.backup.recreation import reason_of, resource
from kube_ha.node.agent.base.kubectl import Kubectl, KubectlError
from kube_ha.node.kubernetes.objects import Object, group, kind

KINDS_PER_COMMAND: Final = 20
WITH_MANAGERS: Final = "--show-managed-fields"
NEVER_READ: Final = ("events", "events.events.k8s.io", "nodes", "customresourcedefinitions.apiextensions.k8s.io")

Unreadable = dict[str, str]
"""The API server's error for each type that could not be listed."""


def list_all(
    kubectl: Kubectl,
    crds: Sequence[Object],
    *scope: str,
    namespaced: bool = True,
    skipped: Sequence[str] = (),
    unreadable: Unreadable | None = None,
) -> Iterator[Object]:
    """Yield the objects of all types that are stored in etcd and that clients can create.

    A type that cannot be listed is added to `unreadable`. Without that argument, its error is raised.
    """
    by_name = {crd["metadata"]["name"]: crd for crd in crds}
    aggregated = {name for name, _ in aggregated_versions(kubectl)}
    names = [
        name
        for name in resources(
            kubectl, f"--namespaced={str(namespaced).lower()}", "--verbs=list,create", "--output=name"
        )
        if name not in (*NEVER_READ, *skipped) and (name in by_name or name.partition(".")[2] not in aggregated)
    ]
    for begin in range(0, len(names), KINDS_PER_COMMAND):
        batch = names[begin : begin + KINDS_PER_COMMAND]
        with suppress(KubectlError):
            stored = (storage_resource_name(by_name[name]) if name in by_name else name for name in batch)
            yield from kubectl.items(",".join(stored), *scope, WITH_MANAGERS)
            continue
        for name in batch:
            try:
                if name in by_name:
                    yield from (get_custom(kubectl, by_name[name], *scope) or {}).get("items") or ()
                else:
                    yield from kubectl.items(name, *scope, WITH_MANAGERS)
            except KubectlError as error:
                if unreadable is None:
                    raise
                unreadable[name] = reason_of(error)


def get_custom(kubectl: Kubectl, crd: Object, *arguments: str) -> Object | None:
    """Run `kubectl get` for a CRD's objects, in the first version that can be read.

    An object stays in the version in which it was last written. Only that version needs no conversion webhook.
    """
    spec, first = crd["spec"], storage_resource_name(crd)
    served = (f"{spec['names']['plural']}.{v['name']}.{spec['group']}" for v in spec["versions"] if v["served"])
    try:
        return kubectl.get(first, *arguments, WITH_MANAGERS)
    except KubectlError:
        for name in (name for name in served if name != first):
            with suppress(KubectlError):
                return kubectl.get(name, *arguments, WITH_MANAGERS)
        raise


def list_types_of(kubectl: Kubectl, objects: Iterable[Object], unreadable: Unreadable | None) -> Iterator[Object]:
    """Yield all objects that have the type and the namespace of one of `objects`.

    A kind that may depend on a webhook or an aggregated API is added to `unreadable` if it cannot be listed.
    """
    examples, namespaces_by_type = dict[str, Object](), dict[str, set[str]]()
    for obj in objects:
        examples[resource(obj)] = obj
        namespaces_by_type.setdefault(resource(obj), set()).add(obj["metadata"].get("namespace", ""))
    for name, (namespace, *more) in namespaces_by_type.items():
        try:
            with ignore_unknown_kind():
                yield from kubectl.items(name, "--all-namespaces" if more else f"--namespace={namespace}")
        except KubectlError as error:
            if unreadable is None or "." not in group(examples[name]):
                raise
            unreadable[kind(examples[name])] = reason_of(error)


@contextmanager
def ignore_unknown_kind() -> Iterator[None]:
    """Ignore kubectl's error for an unknown resource type. A type whose CRD was deleted has no objects."""
    try:
        yield
    except KubectlError as error:
        if "doesn't have a resource type" not in str(error):
            raise
