"""`kube-ha new STACK`: creates a Pulumi project that contains one of the example stacks."""

import json
import os
import sys
import sysconfig
import venv
from collections.abc import Iterator, Mapping, Sequence
from importlib.metadata import PackageNotFoundError, distribution, version
from pathlib import Path
from typing import Any, Final

import yaml

from kube_ha.places import FILE, PACKAGE, shipped_path
from kube_ha.toolchain.progress import console, print_error, print_info, warn
from kube_ha.toolchain.tools.plugin_homes import OWN_PROVIDERS

PROGRAM: Final = '''\
"""The program of every stack; what a stack is follows from its file in stacks/."""

from kube_ha import startup

startup.tune_interpreter()

from kube_ha.program import run  # noqa: E402 - must come after the tuning

run()
'''
ENVIRONMENT: Final = Path(".venv")
"""Path of the project's Python environment on every computer."""
PROVIDERS: Final = "providers"
PROVIDER_SCRIPT: Final = """\
#!/bin/sh
# Lets Pulumi start kube-ha's provider when the virtual environment is not activated.
PATH="${0%/*}/../.venv/bin:$PATH" exec "${0##*/}" "$@"
"""
PROVIDER_COMMANDS: Final = tuple(f"pulumi-resource-{name}" for name in OWN_PROVIDERS)
IGNORED: Final = f".state/\n{ENVIRONMENT}\n__pycache__/\n"
WORKFLOWS: Final = ("pull-request", "deploy", "destroy")
SDKS: Final = {"aws": ("pulumi-aws",), "azure": ("pulumi-azure-native",), "gcp": ("pulumi-gcp",)}
COMMON_SDKS: Final = ("pulumi-random", "pulumi-tls")
TEMPLATES: Final = Path(__file__).with_name("templates")
LOGINS: Final = {
    "aws": """\
      - uses: aws-actions/configure-aws-credentials@v5
        with:
          role-to-assume: ${{ vars.AWS_ROLE_ARN }}
          aws-region: @REGION@
""",
    "azure": """\
      - uses: azure/login@v2
        with:
          client-id: ${{ vars.AZURE_CLIENT_ID }}
          tenant-id: ${{ vars.AZURE_TENANT_ID }}
          subscription-id: ${{ vars.AZURE_SUBSCRIPTION_ID }}
""",
    "gcp": """\
      - uses: google-github-actions/auth@v3
        with:
          project_id: ${{ vars.GOOGLE_PROJECT }}
          workload_identity_provider: ${{ vars.GOOGLE_WORKLOAD_IDENTITY_PROVIDER }}
""",
    "hosts": """\
      # The preview runs commands as root on every host. Use a runner that reaches the hosts or their bastion, and
      # that is discarded after each job. A permanent runner needs its own SSH setup instead of this step.
      - name: Set up SSH
        env:
          SSH_CONFIG: ${{ vars.SSH_CONFIG }}
          SSH_KNOWN_HOSTS: ${{ vars.SSH_KNOWN_HOSTS }}
          SSH_PRIVATE_KEY: ${{ secrets.SSH_PRIVATE_KEY }}
        run: |
          umask 077 && set -o noclobber && mkdir -p ~/.ssh
          printenv SSH_PRIVATE_KEY > ~/.ssh/id_ed25519
          printenv SSH_CONFIG >> ~/.ssh/config
          printenv SSH_KNOWN_HOSTS >> ~/.ssh/known_hosts
""",
}
"""Maps each cloud to the GitHub Actions step that logs in to it. The public clouds use OpenID Connect."""
SALT: Final = "encryptionsalt:"
"""Prefix of the line in a stack file that holds Pulumi's encryption salt.

`kube-ha new` omits this line when it copies an example, because a new stack must not reuse the salt.
"""


def main(arguments: Sequence[str], folder: Path) -> int:
    """Create the files of a new Pulumi project in `folder`, and return the exit status. Existing files are kept."""
    stacks, pack = shipped_path("stacks"), PACKAGE / "policy"
    available = sorted(path.name.split(".")[1] for path in stacks.glob("Pulumi.*.yaml"))
    if len(arguments) != 1 or arguments[0] not in available:
        print_error(
            f"kube-ha new {' '.join(arguments)}: there is no such example stack. Choose one of {', '.join(available)}"
        )
        return 2
    (stack,) = arguments
    file = f"Pulumi.{stack}.yaml"
    lines = [line for line in (stacks / file).read_text().splitlines() if not line.startswith(SALT)]
    config = yaml.safe_load("\n".join(lines))["config"]
    workflows = WORKFLOWS[:1] if config["kube-ha:cloud"] == "local" else WORKFLOWS
    contents = {
        FILE: yaml.safe_dump(project_file(ENVIRONMENT), sort_keys=False),
        "__main__.py": PROGRAM,
        "requirements.txt": "\n".join([requirement(stack), *provider_pins(config["kube-ha:cloud"]), ""]),
        ".gitignore": IGNORED,
        f"stacks/{file}": "\n".join([*lines, ""]),
        "tests/test_stacks.py": (TEMPLATES / "test_stacks.py.txt").read_text(),
        **{f".github/workflows/{name}.yml": workflow(stack, config, name) for name in workflows},
        "policy/__main__.py": (pack / "__main__.py").read_text(),
        "policy/PulumiPolicy.yaml": (pack / "PulumiPolicy.yaml").read_text(),
        **{f"{PROVIDERS}/{command}": PROVIDER_SCRIPT for command in PROVIDER_COMMANDS},
    }
    for name, content in contents.items():
        if not (folder / name).exists():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).touch(0o777 if content.startswith("#!") else 0o666)
            (folder / name).write_text(content)
            console.print(f"created {name}")
    create_environment(folder)
    if " @ file:" in (folder / "requirements.txt").read_text():
        warn(
            "requirements.txt installs kube-ha from a path on this computer. Replace the path with a git URL before"
            " a colleague or a workflow uses the project"
        )
    print_info(f"Next: review stacks/{file}, then run `kube-ha check --stack {stack}` and `kube-ha up --stack {stack}`")
    return 0


def workflow(stack: str, config: Mapping[str, Any], name: str = "pull-request") -> str:
    text = (TEMPLATES / f"{name}.yml.txt").read_text()
    if config["kube-ha:cloud"] == "local":  # A local stack and its state exist on one computer only.
        return text.partition("\n  preview:")[0]
    # The order matters, because a part may contain the later placeholders.
    parts = {
        "@SETUP@\n": (TEMPLATES / "job-setup.yml.txt").read_text(),
        "@LOGIN@": LOGINS.get(config["kube-ha:cloud"], ""),
        # Only a deployment downloads every file, so only that job saves the cache.
        "@CACHE@": "cache" if name == "deploy" else "cache/restore",
        "@STACK@": stack,
        "@REGION@": config.get("kube-ha:region", ""),
    }
    for placeholder, part in parts.items():
        text = text.replace(placeholder, part)
    return text


def create_environment(folder: Path) -> None:
    """Create a .venv that uses the packages of the virtual environment that runs kube-ha, unless .venv exists.

    The project's files then name no path of this computer. Without a .venv, Pulumi creates it from requirements.txt.
    """
    environment = folder / ENVIRONMENT
    if sys.prefix == sys.base_prefix:
        return
    # 0.4.0 created this link. `pulumi install` runs `python -m venv`, which refuses a link.
    if environment.is_symlink() and environment.readlink() == python_environment(folder):
        environment.unlink()
    if os.path.lexists(environment):
        return
    venv.create(environment, symlinks=True)
    packages = Path(sysconfig.get_path("purelib"))
    # addsitedir also reads the other environment's .pth files, through which pipx provides pip.
    (environment / packages.relative_to(sys.prefix) / "kube-ha-installation.pth").write_text(
        f"import site; site.addsitedir({str(packages)!a})\n"
    )
    for command in ("kube-ha", *PROVIDER_COMMANDS):
        if (script := Path(sys.prefix, "bin", command)).exists():
            (environment / "bin" / command).symlink_to(script)
    # Without this command, `pip install` in the activated environment would change another Python.
    (environment / "bin/pip").write_text('#!/bin/sh\nexec "${0%/*}/python" -m pip "$@"\n')
    (environment / "bin/pip").chmod(0o755)
    console.print(f"created {ENVIRONMENT}, which uses the packages in {sys.prefix}")


def python_environment(folder: Path) -> Path:
    prefix = Path(sys.prefix)
    return prefix.relative_to(folder) if prefix.is_relative_to(folder) else prefix


def provider_pins(cloud: str) -> Iterator[str]:
    """Yield a pip requirement with the installed version of each provider SDK that the stack uses.

    The state records each provider's version. Without pins, each computer would change it to its own version.
    """
    for name in (*SDKS.get(cloud, ()), *COMMON_SDKS):
        try:
            yield f"{name}=={version(name)}"
        except PackageNotFoundError:
            warn(f"{name} is not installed. Run `pip install 'kube-ha[{cloud}]'`, and pin {name} in requirements.txt")


def project_file(python: Path) -> dict[str, Any]:
    return {
        "name": "kube-ha",
        "description": "Kubernetes control planes that stay available",
        "runtime": {"name": "python", "options": {"toolchain": "pip", "virtualenv": str(python)}},
        "stackConfigDir": "stacks",
        "plugins": {"providers": [{"name": name, "path": PROVIDERS} for name in OWN_PROVIDERS]},
    }


def requirement(stack: str) -> str:
    """Return the pip requirement that installs kube-ha in a new project.

    The requirement names the URL from which this copy of kube-ha was installed, or its version if there is no URL.
    """
    extra = yaml.safe_load((shipped_path("stacks") / f"Pulumi.{stack}.yaml").read_text())["config"]["kube-ha:cloud"]
    return pinned("kube-ha" if extra == "local" else f"kube-ha[{extra}]")


def pinned(name: str) -> str:
    package = distribution("kube-ha")
    origin = json.loads(package.read_text("direct_url.json") or "{}")
    if not origin:
        return f"{name}=={package.version}"
    vcs = origin.get("vcs_info")
    return f"{name} @ " + (f"{vcs['vcs']}+{origin['url']}@{vcs['commit_id']}" if vcs else origin["url"])
