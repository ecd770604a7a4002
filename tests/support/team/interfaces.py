"""The three interfaces through which a team operates a stack: Pulumi, kube-ha, and the generated workflows."""

import re
import shutil

import yaml

from kube_ha.toolchain.cache import binary

INSTALL = "python -m venv --without-pip .venv && .venv/bin/python -m pip install -r requirements.txt"
"""pip comes from the tests' environment, because installing it again takes seconds."""


class KubeHa:
    def __init__(self, team):
        self.team, self.stack = team, team.stack

    def set_up(self, computer):
        computer.environment |= self.team.login
        computer.run(INSTALL)

    def create(self, runner):
        self.set_up(runner)
        self.apply(runner)

    def preview(self, computer):
        return computer.run(f".venv/bin/kube-ha preview --stack {self.stack}")

    def apply(self, computer):
        computer.run(f".venv/bin/kube-ha up --stack {self.stack}")

    def destroy(self, runner):
        self.set_up(runner)
        runner.run(f".venv/bin/kube-ha down --stack {self.stack} --confirm {self.stack}")


class Pulumi(KubeHa):
    """The commands of docs/first-cluster-on-aws.md and docs/settings.md."""

    def set_up(self, computer):
        super().set_up(computer)
        computer.install("pulumi", binary("pulumi"))
        # Pulumi takes the home directory from /etc/passwd, so all computers would share the real user's plugins.
        computer.environment["PULUMI_HOME"] = str(computer.home / ".pulumi")
        computer.environment["PULUMI_OPTION_SKIP_PLUGIN_PRE_INSTALL"] = "true"

    def create(self, runner):
        self.set_up(runner)
        runner.run(f"pulumi stack init {self.stack}")
        self.preview(runner)
        assert self.team.machine_downloads() == [], "the preview of a new stack must download nothing"
        self.apply(runner)

    def preview(self, computer):
        return computer.run(f"pulumi preview --stack {self.stack} --policy-pack policy")

    def apply(self, computer):
        computer.run(f"pulumi up --stack {self.stack} --policy-pack policy --yes")

    def destroy(self, runner):
        self.set_up(runner)
        runner.run(f"pulumi stack select {self.stack} && pulumi config set kube-ha:deletionProtection false")
        runner.run("pulumi up --yes")
        runner.run("pulumi destroy --yes")


class Workflows(KubeHa):
    """Runners execute the jobs that `kube-ha new` wrote. The laptop uses kube-ha."""

    def create(self, runner):
        self.run_job(runner, "deploy", "deploy", {"inputs.destructive && '--yes' || ''": ""})

    def destroy(self, runner):
        self.run_job(runner, "destroy", "destroy", {"inputs.confirm": self.stack})

    def run_job(self, runner, workflow, name, expressions=None, *, cached=False):
        """Run a job's `run` steps, and return the last result. Of the actions, only the cache is imitated.

        Args:
            expressions: Values of the expressions other than `vars` and `secrets`.
            cached: Whether the runner gets the files that an earlier job saved.
        """
        job = yaml.safe_load((runner.project / f".github/workflows/{workflow}.yml").read_text())["jobs"][name]
        values = {
            "vars.PULUMI_BACKEND_URL || 'https://api.pulumi.com'": self.team.login["PULUMI_BACKEND_URL"],
            "secrets.PULUMI_CONFIG_PASSPHRASE": self.team.login["PULUMI_CONFIG_PASSPHRASE"],
            "secrets.PULUMI_ACCESS_TOKEN": "",
            **(expressions or {}),
        }

        def expand(text):
            return re.sub(r"\$\{\{ (.*?) }}", lambda match: values[match[1]], text)

        store, saved, result = self.team.folder / "actions-cache", [], None
        for step in job["steps"]:
            if step.get("uses", "").startswith("actions/cache"):
                paths = [path.removeprefix("~/") for path in step["with"]["path"].split()]
                saved += paths if step["uses"].startswith("actions/cache@") else []
                copy_folders(paths if cached else [], store, runner.home)
            elif "run" in step:
                variables = {key: expand(text) for key, text in {**job["env"], **step.get("env", {})}.items()}
                result = runner.run(expand(step["run"]), variables=variables)
        copy_folders(saved, runner.home, store)
        return result


def copy_folders(paths, source, target):
    for path in paths:
        shutil.copytree(source / path, target / path, symlinks=True)
