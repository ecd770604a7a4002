"""The machine API: plain HTTP that each network's router serves to its machines at 169.254.169.254.

The source address identifies the caller. A machine cannot reach this API during a network cut.

    GET /v1/instance
        Return {"id", "group", "machine", "zone", "address", "template", "desired_template"}.
        The machine booted from `template`. `desired_template` is the group's current template.
    PUT /v1/instance/status?codes=<JSON list>
        Report {"ready", "phase", "message"} for `Readiness` and `kube-ha machines`.
    POST /v1/instance/replace
        Replace the caller from its group's template. Takes {"reason"} and returns 202.
    POST /v1/instance/volume
        Attach the caller's volume. Returns {"device"}, or 404 if the machine has no volume.
    GET, PUT /v1/secrets/<name>
        Read or write a secret as bytes. Returns 403 if the caller's role lacks the permission.
    GET /v1/buckets/<bucket>/objects?prefix=
        Return [{"key", "size", "etag", "modified"}], sorted by key.
    GET, PUT, DELETE /v1/buckets/<bucket>/objects/<key>
        Access an object as bytes, with an ETag. PUT accepts If-None-Match: * or If-Match (412 on failure).
        X-Retain-Until protects the object from deletion and overwriting until that time.
    POST /v1/wrap
        Encrypt the body. Machines cannot decrypt the result.

Only for control plane nodes:

    GET /v1/machines
        Return [{"machine", "id", "address", "role"}] for the network's machines.
    POST /v1/machines/<id>/replace
        Replace a worker from its group's template. Returns 202.
    GET, PUT, DELETE /v1/routes
        Manage the routes {"cidr", "via"} for pod traffic.
    PUT /v1/blackholes
        Drop packets to {"cidr"} that match no pod route, so that they do not leave the network.

Each role can access only the objects listed in `bucket_access` (otherwise 403). Errors are {"error"}.
A request body needs a Content-Length (otherwise 411).
"""

import json
import socket
import threading
from collections.abc import Iterator
from ipaddress import IPv4Address, IPv4Network
from typing import Protocol

from kube_ha.local.cloud import specs
from kube_ha.local.cloud.addresses import Addresses
from kube_ha.local.cloud.bucket_access import Action, is_allowed
from kube_ha.local.cloud.keeper import Keeper, Order, Status
from kube_ha.local.cloud.object_api import ObjectApi
from kube_ha.local.cloud.objects import Bucket, PreconditionError, RetainedError
from kube_ha.local.cloud.specs import BALANCER, MASTER, WORKER, Kind, MachineGroup, Slot
from kube_ha.local.cloud.state import State
from kube_ha.local.cloud.web import AnyResponse, HttpError, Request, Response, Route, Server
from kube_ha.local.cloud.wrapping import KeyWrapper
from kube_ha.local.linux import netns, network, volumes
from kube_ha.local.linux.network import METADATA_ADDRESS

STATUSES: dict[type[Exception], int] = {PreconditionError: 412, RetainedError: 403, ValueError: 400}


class CloudView(Protocol):
    """The parts of the local cloud that are needed to serve HTTP requests from machines."""

    state: State
    keepers: dict[tuple[str, str], Keeper]
    buckets: dict[str, Bucket]
    wrapping: KeyWrapper

    def write_secret(self, name: str, secret: str, value: str) -> None:
        """Overwrite the value of a secret in the network `name`."""

    def addresses(self, name: str) -> Addresses:
        """Return the addresses of the network `name`."""

    def groups(self, name: str) -> list[MachineGroup]:
        """Return the machine groups of the network `name`."""


class MachineApi:
    def __init__(self, cloud: CloudView, name: str) -> None:
        self._cloud = cloud
        self._name = name
        listener = netns.run_inside(cloud.addresses(name).router_namespace, _listen)
        self._server = Server(listener, self._routes(), STATUSES)
        threading.Thread(target=self._server.serve_forever, name=f"machine API of {name}", daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def _routes(self) -> list[Route]:
        return [
            Route("GET", "/v1/instance", self._instance),
            Route("PUT", "/v1/instance/status", self._report),
            Route("POST", "/v1/instance/replace", self._replace),
            Route("POST", "/v1/instance/volume", self._attach),
            Route("GET", "/v1/machines", self._machines),
            Route("POST", "/v1/machines/{instance}/replace", self._replace_worker),
            Route("GET", "/v1/secrets/{name}", self._secret),
            Route("PUT", "/v1/secrets/{name}", self._write_secret),
            *ObjectApi("/v1/buckets/{bucket}", self._bucket, self._permit).routes(),
            Route("POST", "/v1/wrap", self._wrap),
            Route("GET", "/v1/routes", self._list_routes),
            Route("PUT", "/v1/routes", self._route),
            Route("DELETE", "/v1/routes", self._unroute),
            Route("PUT", "/v1/blackholes", self._blackhole),
        ]

    # -- the caller ----------------------------------------------------------------------------------------------

    def _booted_machines(self) -> Iterator[tuple[MachineGroup, Slot, Keeper]]:
        for group in self._cloud.groups(self._name):
            for slot in group.slots:
                keeper = self._cloud.keepers.get((self._name, slot.machine))
                if keeper and keeper.incarnation:
                    yield group, slot, keeper

    def _caller(self, request: Request) -> tuple[MachineGroup, Slot, Keeper]:
        for group, slot, keeper in self._booted_machines():
            if str(slot.address) == request.client:
                return group, slot, keeper
        raise HttpError(403, f"{request.client} is not a machine of network {self._name!r}")

    def _instance(self, request: Request) -> AnyResponse:
        group, slot, keeper = self._caller(request)
        assert keeper.incarnation
        return Response(
            {
                "id": keeper.incarnation.id,
                "group": group.name,
                "machine": slot.machine,
                "zone": slot.zone,
                "address": str(slot.address),
                "template": keeper.incarnation.template,
                "desired_template": group.template,
            }
        )

    def _report(self, request: Request) -> AnyResponse:
        _, _, keeper = self._caller(request)
        status = Status.model_validate(request.json())
        if "codes" in request.query:
            status = status.model_copy(update={"codes": tuple(map(str, json.loads(request.query["codes"])))})
        keeper.report(status)
        return Response()

    def _replace(self, request: Request) -> AnyResponse:
        _, slot, keeper = self._caller(request)
        reason = _string_field(request.json(), "reason")
        print(f"{slot.machine} requested its own replacement: {reason}", flush=True)
        keeper.order(Order.REPLACE)
        return Response(status=202)

    def _attach(self, request: Request) -> AnyResponse:
        _, slot, keeper = self._caller(request)
        incarnation = keeper.running
        if keeper.volume is None or incarnation is None:
            raise HttpError(404, f"{slot.machine} has no volume")
        return Response({"device": volumes.attach(keeper.volume, incarnation)})

    # -- routes --------------------------------------------------------------------------------------------------

    def _list_routes(self, request: Request) -> AnyResponse:
        self._require_master(request)
        routes = network.routes(self._cloud.addresses(self._name))
        return Response([{"cidr": str(cidr), "via": str(via)} for cidr, via in sorted(routes.items())])

    def _route(self, request: Request) -> AnyResponse:
        body = request.json()
        slot, cidr = self._require_master(request), self._pod_cidr(body)
        if "via" in body:
            slot = self._slot_at(IPv4Address(_string_field(body, "via")))
        network.route(self._cloud.addresses(self._name), cidr, slot)
        return Response()

    def _blackhole(self, request: Request) -> AnyResponse:
        self._require_master(request)
        network.blackhole(self._cloud.addresses(self._name), self._pod_cidr(request.json()))
        return Response()

    def _pod_cidr(self, body: object) -> IPv4Network:
        cidr, network_cidr = IPv4Network(_string_field(body, "cidr")), self._cloud.addresses(self._name).cidr
        if cidr.overlaps(network_cidr):
            raise HttpError(
                400,
                f"cannot add a route for the pod CIDR {cidr}, because it overlaps the machines' address range"
                f" {network_cidr}",
            )
        return cidr

    def _unroute(self, request: Request) -> AnyResponse:
        self._require_master(request)
        cidr, via = (_string_field(dict(request.query), name) for name in ("cidr", "via"))
        network.delete_route(self._cloud.addresses(self._name), IPv4Network(cidr), IPv4Address(via))
        return Response()

    def _require_master(self, request: Request) -> Slot:
        group, slot, _ = self._caller(request)
        if group.role != MASTER:
            raise HttpError(
                403, f"only control plane nodes may make this request, but {slot.machine} has the role {group.role!r}"
            )
        return slot

    def _slot_at(self, address: IPv4Address) -> Slot:
        for group in self._cloud.groups(self._name):
            for slot in group.slots:
                if slot.address == address:
                    return slot
        raise HttpError(404, f"network {self._name!r} has no machine at {address}")

    def _machines(self, request: Request) -> AnyResponse:
        self._require_master(request)
        # Use the saved state, because some keepers are missing while a new supervisor starts.
        instance_ids = {
            label.partition("/"): instance.id for label, instance in list(self._cloud.state.incarnations.items())
        }
        details = {
            slot.machine: {"address": str(slot.address), "role": group.role}
            for group in self._cloud.groups(self._name)
            for slot in group.slots
        }
        return Response(
            [
                {"machine": name, "id": instance, **details.get(name, {})}
                for (network_name, _, name), instance in instance_ids.items()
                if network_name == self._name
            ]
        )

    def _replace_worker(self, request: Request, instance: str) -> AnyResponse:
        caller = self._require_master(request)
        for group, slot, keeper in self._booted_machines():
            if group.role == WORKER and keeper.incarnation and keeper.incarnation.id == instance:
                print(f"{caller.machine} requested the replacement of {slot.machine}", flush=True)
                keeper.order(Order.REPLACE)
                return Response(status=202)
        raise HttpError(404, f"worker {instance!r} not found in network {self._name!r}")

    # -- stores --------------------------------------------------------------------------------------------------

    def _secret(self, request: Request, name: str) -> AnyResponse:
        group, _, _ = self._caller(request)
        secret = self._find_secret(name)
        if group.role not in secret.readers:
            raise HttpError(403, f"the role {group.role!r} is not allowed to read secret {name!r}")
        value = self._cloud.state.written.get(f"{self._name}/{name}", secret.value)
        if not value:
            raise HttpError(404, f"secret {name!r} has no value yet")
        return Response(value.encode())

    def _write_secret(self, request: Request, name: str) -> AnyResponse:
        group, _, _ = self._caller(request)
        if group.role not in (self._find_secret(name).writers or ()):
            raise HttpError(403, f"the role {group.role!r} is not allowed to write secret {name!r}")
        self._cloud.write_secret(self._name, name, request.body.read(request.length).decode())
        return Response()

    def _find_secret(self, name: str) -> specs.Secret:
        for resource in self._cloud.state.of_kind(Kind.SECRET):
            spec = resource.spec
            if isinstance(spec, specs.Secret) and (spec.network, spec.name) == (self._name, name):
                return spec
        raise HttpError(404, f"secret {name!r} not found")

    def _wrap(self, request: Request) -> AnyResponse:
        self._reject_worker(request)
        return Response(self._cloud.wrapping.wrap(request.body.read(request.length)))

    def _reject_worker(self, request: Request) -> None:
        group, slot, _ = self._caller(request)
        if group.role == WORKER:
            raise HttpError(403, f"{slot.machine} is a worker. Only control plane machines may make this request")

    def _permit(self, request: Request, action: Action, key: str) -> None:
        group, slot, _ = self._caller(request)
        if not is_allowed(group.role, slot.machine, action, key):
            role = {BALANCER: "a load balancer", WORKER: "a worker"}.get(group.role, "a control plane machine")
            raise HttpError(403, f"{slot.machine} is {role} and is not allowed to {action} {key!r} in the bucket")

    def _bucket(self, request: Request, name: str) -> Bucket:
        for resource in self._cloud.state.of_kind(Kind.BUCKET):
            if (
                resource.network == self._name
                and isinstance(resource.spec, specs.Bucket)
                and resource.spec.name == name
            ):
                return self._cloud.buckets[name]
        raise HttpError(404, f"bucket {name!r} not found")


def _listen() -> socket.socket:
    return socket.create_server((METADATA_ADDRESS, 80), backlog=128, reuse_port=False)


def _string_field(body: object, name: str) -> str:
    if isinstance(body, dict) and isinstance(body.get(name), str):
        return str(body[name])
    raise HttpError(400, f'the request body has no "{name}" field. Send a JSON object such as {{"{name}": "…"}}')
