"""Substitutes for the suite's container images, after the Dockerfiles in Kubernetes' `test/images`.

Debian's programs replace Alpine's. The basic commands are BusyBox's, as in the official images. `/bin/sh` is BusyBox's
too, because a test expects its error message. `sh` in the search path is Bash, because Debian's build of BusyBox drops
environment variables with names such as `data-1`.
"""

import io
import tarfile
from dataclasses import dataclass, field
from pathlib import Path

from kube_ha.toolchain import cache
from kube_ha.toolchain.image import debian, debian_programs, oci, stage
from kube_ha.toolchain.image.command import chroot_command, run
from kube_ha.toolchain.image.oci import File, Link
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tools import install_method
from tests.support.conformance.programs import REGISTRY
from tests.support.toolchain.cached import built_once

PACKAGES = ("busybox", "bind9-dnsutils", "curl", "netcat-openbsd", "iproute2", "socat", "nginx")
NETWORK_PROGRAMS = {
    **{name: f"usr/bin/{name}" for name in ("curl", "dig", "getent", "ip", "socat", "ss")},
    "nc": "usr/bin/nc.openbsd",
}
PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
USERS = "root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n"
GROUPS = "root:x:0:\nnogroup:x:65534:\n"
OS_RELEASE = 'NAME="Substitute for Alpine Linux"\n'
"""The test of image volumes reads this file from the lowest layer, and looks for Alpine's name in it."""
NGINX = "daemon off; pid /tmp/pid; error_log stderr; events {} http { access_log off; server { return 200 ok; } }"


@dataclass(frozen=True)
class Image:
    layers: tuple[bytes, ...]
    process: dict = field(default_factory=dict)
    """Fields of the image's configuration, such as `Entrypoint`."""


def layer(*content, texts=(), folders=(), modes=()):
    """Return a tar file. `texts` and `modes` map paths to file contents and to unusual permissions."""
    texts, modes = dict(texts), dict(modes)
    files = {entry.path: entry for entry in content}
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as tar:
        for path in sorted({*oci.parent_directories([*files, *texts, *folders]), *folders, *files, *texts}):
            member, entry, data = tarfile.TarInfo(path), files.get(path), b""
            member.mode = modes.get(path, 0o644 if path in texts else 0o755)
            if isinstance(entry, Link):
                member.type, member.linkname = tarfile.SYMTYPE, entry.target
            elif entry or path in texts:
                data = entry.source.read_bytes() if entry else texts[path].encode()
            else:
                member.type = tarfile.DIRTYPE
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    return buffer.getvalue()


def debian_root():
    name = f"tests/conformance-debian-{stage.fingerprint({'packages': PACKAGES})}"
    return built_once(name, lambda root: debian.bootstrap(root, PACKAGES))


def recipes(built):
    """Return the images by the last part of their names. `built` is the folder from `programs.build`."""
    root, sources = debian_root(), built / "images"

    def copy(source, path=None):
        return File(path=path or source.name, source=source)

    applets = set(run(*chroot_command(root, "busybox", "--list")).split()) - {"busybox"}
    busybox = layer(
        *debian_programs.content(root, ["usr/bin/busybox", "usr/bin/bash"]),
        Link(path="usr/local/bin/sh", target="/usr/bin/bash"),
        *(Link(path=f"usr/bin/{name}", target="busybox") for name in applets),
        texts={"etc/passwd": USERS, "etc/group": GROUPS, "etc/os-release": OS_RELEASE},
        folders=("root", "home", "tmp", "var", "usr/sbin"),
        modes={"tmp": 0o1777},
    )
    network = layer(
        *debian_programs.content(root, list(NETWORK_PROGRAMS.values())), Link(path="usr/bin/nc", target="nc.openbsd")
    )
    user = "user-defined-in-image"
    agnhost = layer(
        copy(built / "agnhost"),
        Link(path="agnhost-2", target="agnhost"),
        *(copy(sources / f"agnhost/porter/localhost.{kind}") for kind in ("crt", "key")),
        texts={
            "etc/passwd": f"{USERS}{user}:x:1000:1000::/home:/bin/sh\n",
            "etc/group": f"{GROUPS}{user}:x:1000:\ngroup-defined-in-image:x:50000:{user}\n",
        },
        folders=("uploads",),
    )
    nginx = layer(
        *debian_programs.content(root, ["usr/sbin/nginx"]),
        texts={"etc/nginx/nginx.conf": NGINX},
        folders=("var/lib/nginx", "var/log/nginx"),
    )
    nnp = "usr/local/bin/nnp"

    def web_server(name):
        pages = layer(*map(copy, Path(sources, name, "html").iterdir()))
        return Image((busybox, network, agnhost, pages), {"Entrypoint": ["/agnhost"], "Cmd": ["test-webserver"]})

    return {
        "busybox": Image((busybox,), {"Cmd": ["sh"]}),
        "glibc-dns-testing": Image((busybox, network), {"Cmd": ["bash"]}),
        "agnhost": Image((busybox, network, agnhost), {"Entrypoint": ["/agnhost"], "Cmd": ["pause"]}),
        "kitten": web_server("kitten"),
        "nautilus": web_server("nautilus"),
        "nginx": Image((busybox, nginx), {"Cmd": ["nginx"], "StopSignal": "SIGQUIT"}),
        "nonewprivs": Image((busybox, layer(copy(built / "nnp", nnp), modes={nnp: 0o6755})), {"Cmd": ["nnp"]}),
        "sample-apiserver": Image(
            (busybox, layer(copy(built / "sample-apiserver"))), {"Entrypoint": ["/sample-apiserver"]}
        ),
        "etcd": Image((busybox, layer(copy(cache.binary("etcd"), "usr/local/bin/etcd")))),
    }


def push(registry, built):
    """Push the images under the names and tags that the suite lists."""
    images = recipes(built)
    for reference in install_method.run([built / "e2e.test", "--list-images"]).split():
        repository, _, tag = reference.removeprefix(f"{REGISTRY}/").rpartition(":")
        if reference.startswith(REGISTRY) and (image := images.get(Path(repository).name)):
            layers = {host_platform().architecture: image.layers}
            registry.push(repository, tag, layers, {"Env": [PATH], **image.process})
