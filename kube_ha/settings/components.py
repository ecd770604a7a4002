"""Settings of the Kubernetes control plane components, and the user's files that their flags name."""

import json
import re
from collections.abc import Mapping
from ipaddress import ip_address
from typing import Annotated, Any, Final, Self

from pydantic import AliasChoices, BeforeValidator, Field, field_validator, model_validator

from kube_ha.settings.group import Group
from kube_ha.settings.text.extra_args import ExtraArgs
from kube_ha.settings.traits import (
    Secrecy,
)

DNS_LABEL: Final = r"[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?"
DNS_NAME: Final = rf"{DNS_LABEL}(?:\.{DNS_LABEL})*"


def _as_text(value: Any) -> Any:
    return json.dumps(value) if isinstance(value, Mapping) else value


File = Annotated[str, BeforeValidator(_as_text)]
"""The path of a file, or the file's content. The content may also be written as nested YAML."""


class FileSettings(Group):
    """A file for the API server, the controller manager or the scheduler."""

    name: str = Field(pattern=r"^[A-Za-z0-9][-A-Za-z0-9_.]{0,99}$")
    """File name. Flags and other files refer to the file as /etc/kubernetes/files/NAME."""
    path: str | None = None
    """Path of the file on your workstation, relative to the Pulumi project."""
    content: Annotated[File | None, Secrecy.SECRET] = Field(default=None, repr=False)
    """Content of the file, instead of `path`. It may be a secret."""

    @model_validator(mode="after")
    def require_one_source(self) -> Self:
        if (self.path is None) is (self.content is None):
            raise ValueError(f"file {self.name} needs either `path` or `content`, but not both")
        return self


class ApiServerSettings(Group):
    """Flags, certificate names and configuration files of the API server."""

    extra_args: ExtraArgs = Field(default_factory=dict)
    """Flags of kube-apiserver, such as `max-requests-inflight: 800`."""
    cert_sans: tuple[str, ...] = Field(
        default=(), alias="certSANs", validation_alias=AliasChoices("certSANs", "certSans")
    )
    """Additional DNS names and IP addresses for the API server's certificate."""
    audit_policy: Annotated[File | None, Secrecy.SECRET] = Field(default=None, repr=False)
    """Path or content of an audit Policy. It replaces kube-ha's policy."""
    audit_webhook: Annotated[File | None, Secrecy.SECRET] = Field(default=None, repr=False)
    """Path or content of a kubeconfig for a webhook that also receives the audit events. It may be a secret."""
    admission_config: Annotated[File | None, Secrecy.SECRET] = Field(default=None, repr=False)
    """Path or content of an AdmissionConfiguration."""
    authentication_config: Annotated[File | None, Secrecy.SECRET] = Field(default=None, repr=False)
    """Path or content of an AuthenticationConfiguration, for several OIDC issuers or a private CA."""
    authorization_config: Annotated[File | None, Secrecy.SECRET] = Field(default=None, repr=False)
    """Path or content of an AuthorizationConfiguration. It must include the Node and RBAC authorizers."""

    @field_validator("cert_sans")
    @classmethod
    def validate_cert_sans(cls, names: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(dict.fromkeys(map(_certificate_name, names)))


def _certificate_name(text: str) -> str:
    name = text.strip().lower().removesuffix(".")
    try:
        return str(ip_address(name))
    except ValueError:
        if re.fullmatch(rf"(\*\.)?{DNS_NAME}", name) and not re.fullmatch(r"[\d.]+", name):
            return name
    raise ValueError(f"{text!r} is not a DNS name or an IP address. Leave out any scheme, port or prefix length")


class ControllerManagerSettings(Group):
    """Flags of the controller manager."""

    extra_args: ExtraArgs = Field(default_factory=dict)
    """Flags of kube-controller-manager, such as `concurrent-deployment-syncs: 10`."""


class SchedulerSettings(Group):
    """Flags and configuration file of the scheduler."""

    extra_args: ExtraArgs = Field(default_factory=dict)
    """Flags of kube-scheduler, such as `v: 2`."""
    config: Annotated[File | None, Secrecy.SECRET] = Field(default=None, repr=False)
    """Path or content of a KubeSchedulerConfiguration."""
