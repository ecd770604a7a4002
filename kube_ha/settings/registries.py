"""Settings for how machines pull images: registries, mirrors and the HTTP proxy."""

import re
from typing import Annotated, Final, Self

from pydantic import Field, field_validator, model_validator

from kube_ha.settings.components import DNS_NAME, File
from kube_ha.settings.group import Group
from kube_ha.settings.traits import (
    Secrecy,
)

HOST: Final = rf"{DNS_NAME}(?::\d{{1,5}})?"
ALL_REGISTRIES: Final = "*"
DOCKER_HUB: Final = "docker.io"


class RegistrySettings(Group):
    """Mirrors, login and CA of one container registry."""

    host: str
    """Registry host with an optional port, such as docker.io. With `*`, the mirrors apply to all other registries."""
    mirrors: tuple[str, ...] = ()
    """URLs of mirrors to try in order before the registry. For a mirror's login or CA, add an entry with its host."""
    username: str | None = Field(default=None, pattern=r"^[^:\s]+$")
    """User name for the registry."""
    password: Annotated[str | None, Secrecy.LOGIN] = Field(default=None, min_length=1, repr=False)
    """Password or token for the registry. In a stack file it must be a secret."""
    ca: File | None = None
    """Path or content of the CA certificates that the registry's certificate is verified with."""

    @field_validator("host")
    @classmethod
    def validate_host(cls, value: str) -> str:
        host = value.strip().lower().removeprefix("https://").removesuffix("/")
        if host != ALL_REGISTRIES and not re.fullmatch(HOST, host):
            raise ValueError("expected a host with an optional port, such as docker.io or registry.example.com:5000")
        return DOCKER_HUB if host in ("index.docker.io", "registry-1.docker.io") else host

    @field_validator("mirrors")
    @classmethod
    def validate_mirrors(cls, values: tuple[str, ...]) -> tuple[str, ...]:
        urls = [(url if "://" in url else f"https://{url}").removesuffix("/") for url in map(str.strip, values)]
        for number, url in enumerate(urls, start=1):
            if not re.fullmatch(rf"https?://(?i:{HOST})(/[-\w.]+)*", url, re.ASCII):
                raise ValueError(f"mirror {number} must be a URL without a login, such as https://mirror.example.com")
        return tuple(dict.fromkeys(urls))

    @model_validator(mode="after")
    def validate_login(self) -> Self:
        if (self.username is None) is not (self.password is None):
            raise ValueError(f"the login for {self.host} needs both `username` and `password`")
        if self.host == ALL_REGISTRIES and self.username:
            raise ValueError("a login for `*` would be sent to every registry. Name the registry's host")
        return self


class ProxySettings(Group):
    """The HTTP proxy for image pulls and for the API server's outbound requests."""

    http: Annotated[str | None, Secrecy.SECRET] = Field(default=None, repr=False)
    """URL of the proxy for HTTP, such as http://proxy.example.com:3128. A URL with a login must be a secret."""
    https: Annotated[str | None, Secrecy.SECRET] = Field(default=None, repr=False)
    """URL of the proxy for HTTPS. Default: the proxy for HTTP."""
    no_proxy: tuple[str, ...] = ()
    """Hosts, domains and address ranges to reach directly. The cluster's own ranges and domain are always included."""

    @field_validator("http", "https")
    @classmethod
    def validate_url(cls, value: str | None) -> str | None:
        pattern = rf"(https?|socks5)://([-\w.~%!*+,;=:]+@)?(?i:{HOST})/?"
        if value is not None and not re.fullmatch(pattern, value.strip(), re.ASCII):
            raise ValueError(
                "expected a URL such as http://proxy.example.com:3128. Percent-encode special characters in a login"
            )
        return value and value.strip()

    @field_validator("no_proxy", mode="before")
    @classmethod
    def split_no_proxy(cls, value: object) -> object:
        """Also accept the comma-separated form of the NO_PROXY variable."""
        return re.findall(r"[^,\s]+", value) if isinstance(value, str) else value

    @field_validator("no_proxy")
    @classmethod
    def validate_no_proxy(cls, entries: tuple[str, ...]) -> tuple[str, ...]:
        if invalid := [entry for entry in entries if not re.fullmatch(r"[-\w.*:/\[\]]+", entry, re.ASCII)]:
            raise ValueError(f"{invalid[0]!r} is not a host, a domain or an address range")
        return entries

    @model_validator(mode="after")
    def require_url(self) -> Self:
        if self.no_proxy and not (self.http or self.https):
            raise ValueError("`noProxy` has no effect without a proxy. Set `http` or `https`")
        return self
