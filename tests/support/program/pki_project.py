"""A Pulumi project with only the `Pki` component, from the working tree or from a release."""

import json

from tests.emulation.runs.environment import install_mock_providers
from tests.support import leaks, releases
from tests.support.toolchain.language_host import REPOSITORY, Project

PROGRAM = """
import sys
sys.path.insert(0, "{source}")
import pulumi
from {package}.pki import AuthoritySettings, Pki, PkiArgs

pki = Pki("{name}", PkiArgs({args}), pulumi.ResourceOptions({options}))
pulumi.export("keys", pki.secrets["encryption-at-rest"])
{ending}
"""


class PkiProject(Project):
    def __init__(self, folder):
        super().__init__(folder)
        install_mock_providers(folder / "home", REPOSITORY / "tests/emulation/providers")
        self.env["PULUMI_HOME"] = str(folder / "home")

    def source(self, commit):
        if not (folder := self.folder / commit).exists():
            folder.mkdir()
            releases.extract(commit, folder)
        return folder

    def declare(self, args="", *, commit="", name="shop", options="", ending=""):
        source = self.source(commit) if commit else REPOSITORY
        file = next(path for pattern in ("kube_ha/*/pki.py", "*/pki.py") for path in source.glob(pattern))
        package = ".".join(file.parent.relative_to(source).parts)
        self.program(
            PROGRAM.format(source=source, package=package, name=name, args=args, options=options, ending=ending)
        )

    def up(self, args="", *, status=0, **program):
        self.declare(args, **program)
        return self.run("up", "--yes", "--skip-preview", "--diff", status=status)

    def keys(self):
        return json.loads(self.run("stack", "output", "keys", "--show-secrets"))

    def leaked(self, *outputs):
        """Return the secrets that are readable."""
        secrets = leaks.stack_secrets(self.run)
        return leaks.find({key: key for key in secrets}, self.folder / "state", outputs)
