"""A team that shares only a git repository, a Pulumi backend, a passphrase and an emulated AWS account."""

import json
import shutil
import subprocess
from contextlib import contextmanager

import pytest
import yaml

from kube_ha.settings.stack import load
from kube_ha.settings.text.config_text import config_text
from kube_ha.toolchain.cache import MissingToolError, binary
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE, Aws
from tests.emulation.runs.emulation import emulator
from tests.emulation.runs.project import REPOSITORY, read_stack_config
from tests.support.team import downloads, release
from tests.support.team.agents import Agents
from tests.support.team.computer import Computer

FLAG, VALUE = "max-requests-inflight", "817"


@pytest.fixture(scope="module")
def files():
    try:
        binary("pulumi")
    except MissingToolError as error:
        pytest.skip(str(error))
    return downloads.files_for_aws()


@pytest.fixture(scope="module")
def published(tmp_path_factory, files):
    """Publish a release of kube-ha and its downloads. Yield the variables that lead to them, and the download log."""
    folder = tmp_path_factory.mktemp("published")
    package_indexes = release.build(files, folder)
    with downloads.serving(files, folder) as hosts:
        yield {**package_indexes, **hosts.environment}, hosts.downloaded


@contextmanager
def new_team(folder, stack, published):
    with emulator(folder / "emulator.log") as url:
        team = Team(folder, stack, url, *published)
        team.create_repository()
        yield team


class Team:
    def __init__(self, folder, stack, url, variables, downloaded):
        self.folder, self.stack, self.downloaded = folder, stack, downloaded
        self.repository, self.backend = folder / "repository.git", folder / "backend"
        self.backend.mkdir()
        config = read_stack_config(REPOSITORY / f"stacks/Pulumi.{stack}.yaml")
        self.settings = load({key: config_text(value) for key, value in config.items()})
        self.aws = Aws(url, self.settings.region)
        self.login = {"PULUMI_BACKEND_URL": self.backend.as_uri(), "PULUMI_CONFIG_PASSPHRASE": "the team's secret"}
        self.variables = {
            **variables,
            ENDPOINT_VARIABLE: url,
            "AWS_ENDPOINT_URL": url,
            "AWS_ACCESS_KEY_ID": "emulated",
            "AWS_SECRET_ACCESS_KEY": "emulated",
            "AWS_EC2_METADATA_DISABLED": "true",
            "PULUMI_SKIP_UPDATE_CHECK": "true",
        }

    @contextmanager
    def computer(self, name, variables, umask):
        """Yield a new computer with a clone of the repository. Delete all its files afterwards."""
        computer = Computer(self.folder / name, {**self.variables, **variables}, umask=umask)
        computer.clone(self.repository)
        self.downloaded.clear()
        yield computer
        shutil.rmtree(computer.root)
        assert str(computer.root) not in self.state_without_asset_paths()

    def runner(self, name):
        """Return the context of a CI runner. It never pushes, so even Pulumi's changes to the stack file are lost."""
        return self.computer(name, {"CI": "true", "TZ": "UTC", "LANG": "C"}, 0o022)

    def laptop(self, name="laptop"):
        return self.computer(name, {"TZ": "Asia/Tokyo", "LANG": "C.UTF-8"}, 0o077)

    def create_repository(self):
        """Run `kube-ha new` from an installation outside the project, as pipx makes it, and push the result."""
        subprocess.run(["git", "init", "--quiet", "--bare", self.repository], check=True)
        with self.laptop("founder") as founder:
            founder.run("python -m venv --without-pip ~/tool && ~/tool/bin/python -m pip install kube-ha")
            founder.run(f"~/tool/bin/kube-ha new {self.stack}")
            self.change(founder, {"waitForMachines": False})  # No machine boots.
            founder.push()

    def resources(self):
        files = self.backend.glob(f".pulumi/stacks/*/{self.stack}.json")
        checkpoints = (json.loads(file.read_bytes())["checkpoint"] for file in files)
        return [resource for entry in checkpoints for resource in entry.get("latest", {}).get("resources", [])]

    def state_without_asset_paths(self):
        """Return the resources as text. Pulumi records the path of a file asset, but compares only its hash."""

        def without_path(value):
            return {key: item for key, item in value.items() if key != "path" or "hash" not in value}

        return json.dumps(json.loads(json.dumps(self.resources()), object_hook=without_path))

    def output(self, type_, name):
        (value,) = (resource["outputs"][name] for resource in self.resources() if resource["type"] == type_)
        return value

    def agents(self):
        uid, bucket = self.output("kube-ha:index:Pki", "uid"), self.output("kube-ha:aws:Backups", "bucket")
        return Agents(self.aws, self.settings.topology, uid, bucket)

    def machine_downloads(self):
        """Return the current computer's downloads of files that only the cluster's machines need."""
        return [url for url in self.downloaded if "get.pulumi.com" not in url and not url.endswith("/kubectl")]

    def launch_template_versions(self):
        templates = self.aws("ec2", "describe_launch_templates")["LaunchTemplates"]
        return {template["LaunchTemplateId"]: template["LatestVersionNumber"] for template in templates}

    def change_flag(self, computer):
        self.change(computer, {"apiServer": {"extraArgs": {FLAG: VALUE}}})

    def change(self, computer, settings):
        file = computer.project / f"stacks/Pulumi.{self.stack}.yaml"
        content = yaml.safe_load(file.read_text())
        content["config"] |= {f"kube-ha:{key}": value for key, value in settings.items()}
        file.write_text(yaml.safe_dump(content))

    def check_no_changes(self, preview):
        """Check the summary at the end of a preview's output."""
        summary = preview.stdout.rpartition("Resources:")[2].split("\n\n")[0].split()
        assert summary[1:] == ["unchanged"], preview.stdout[-6000:]

    def check_status(self, computer):
        """Check that `status` finds every machine. The API is private and does not run, which is the only problem."""
        agents = self.agents()
        agents.report_ready()
        report = json.loads(computer.run(f".venv/bin/kube-ha status --stack {self.stack} --json", status=3).stdout)
        topology = self.settings.topology
        expected = {machine.name: "ready" for machine in (*topology.masters, *topology.members)}
        assert {machine["name"]: machine["state"] for machine in report["machines"]} == expected
        assert [problem["message"].partition(":")[0] for problem in report["problems"]] == [
            "the API is unreachable from this workstation"
        ]
        assert report["updating"] == []

    def check_destroyed(self):
        assert self.resources() == []
        assert self.aws("autoscaling", "describe_auto_scaling_groups")["AutoScalingGroups"] == []
        assert self.aws("elbv2", "describe_load_balancers")["LoadBalancers"] == []
        assert [vpc for vpc in self.aws("ec2", "describe_vpcs")["Vpcs"] if not vpc["IsDefault"]] == []
