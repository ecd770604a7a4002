"""A deployed cluster, with access to its API and its store."""

import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final

from kube_ha.node.base import waiting
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.operations import older_platforms
from kube_ha.operations.access import kubeconfig
from kube_ha.operations.access.tunnel import Forwarding, Tunnel, preferred_port
from kube_ha.operations.base.kubectl import Kubectl, install_kubectl, kubectl_for
from kube_ha.operations.base.object_store import ClusterStorage, Store
from kube_ha.operations.base.refused import RefusedError, UnreachableError
from kube_ha.operations.base.stack_state import Resource, outputs_of
from kube_ha.platforms.registry import Management
from kube_ha.settings.stack import Settings
from kube_ha.settings.state.records import Declaration, Saved
from kube_ha.toolchain.environment import no_proxy_variables
from kube_ha.toolchain.tools.install_method import InstallMethodError

GRANT_SECONDS: Final = 300
"""Time that the creator's role on a new managed cluster may need to take effect. Azure documents five minutes."""


@dataclass(frozen=True, kw_only=True)
class Cluster:
    """A cloud overrides `store`, `forwarding` and `absent_workers`, and names its subclass in `CloudSpec.cluster`."""

    name: str
    stack: str
    settings: Settings
    """The settings that the current update deploys."""
    provider: Mapping[str, str] = field(default_factory=dict, repr=False)
    """Configuration of the cloud's Pulumi provider, with its credentials."""
    resources: Sequence[Resource] = field(default=(), repr=False)
    """The `urn`, `type` and decrypted `outputs` of each of the cluster's resources."""
    kubeconfig: str = field(default="", repr=False)
    declaration: Declaration = field(default_factory=Declaration)
    """Declaration of the last update, even if that update did not finish. Empty for a new cluster."""
    saved: Saved = field(default_factory=Saved)
    allows_substitutes: bool = False
    has_mock_provider: bool = False

    @property
    def is_managed(self) -> bool:
        return self.settings.control_plane is Management.MANAGED

    def outputs(self, resource_type: str) -> dict[str, Any]:
        return outputs_of(self.resources, resource_type, self.name)

    def store(self) -> Store | None:
        return older_platforms.store(self.settings.cloud, self.stack, self.name, self.resources)

    def forwarding(self, host: str, port: int) -> Forwarding:
        """Return an object that opens tunnels to a private API server."""
        raise RefusedError(
            f"cannot reach {host}:{port} from this workstation. Connect to the cluster's network through a VPN or"
            " a bastion host"
        )

    def absent_workers(self) -> Collection[str]:
        """Return the names of the dead workers that nothing replaces. Updates continue without them."""
        return ()

    def storage(self) -> ClusterStorage:
        uid = self.outputs("kube-ha:index:Pki").get("uid")
        if uid and (store := self.store()):
            return ClusterStorage(uid, store)
        raise RefusedError(f"the Pulumi state of cluster {self.name} has no bucket that kube-ha supports")

    def require_real_service(self) -> None:
        """Raise `UnreachableError` for an emulated managed cluster, whose invented addresses must get no requests."""
        if self.is_managed and self.has_mock_provider:
            raise UnreachableError("the cloud's provider is a mock, so the cluster has no API")

    @contextmanager
    def kubectl(self) -> Iterator[Kubectl]:
        """Yield the administrator's kubectl, through a tunnel if needed. Raise `UnreachableError` without access."""
        self.require_real_service()
        if not self.kubeconfig:
            raise UnreachableError("the Pulumi state has no kubeconfig yet")
        with ExitStack() as stack:
            try:
                kubectl = stack.enter_context(self.connect())
                if self.is_managed:
                    self._require_login(kubectl)
            except (RefusedError, InstallMethodError) as error:
                raise UnreachableError(str(error)) from None
            yield kubectl

    @contextmanager
    def connect(self) -> Iterator[Kubectl]:
        text, (host, port) = self.kubeconfig, kubeconfig.endpoint(self.kubeconfig)
        if hint := kubeconfig.missing_plugin_hint(text):
            raise RefusedError(hint)
        with ExitStack() as stack:
            if kubeconfig.is_api_reachable(text):
                # kubectl would use the shell's proxy, which may not reach a private address.
                os.environ.update(no_proxy_variables(os.environ, [host]))
            else:
                tunnel = Tunnel(text, self.forwarding(host, port), preferred_port(self.name))
                text = stack.enter_context(tunnel).kubeconfig
            install_kubectl(substitutes=self.allows_substitutes)
            yield stack.enter_context(kubectl_for(text))

    def _require_login(self, kubectl: Kubectl) -> None:
        """A managed cluster's kubeconfig has no credentials, and a pipeline's identity may have no role there."""
        waiting.retry_call(
            lambda: kubectl.run("get", "--raw=/api/v1/namespaces/kube-system"),
            ApiError,
            lambda error: not self.saved and error.status == HTTPStatus.FORBIDDEN,
            GRANT_SECONDS,
            10,
        )
