"""`kube-ha logs --component` and `--follow`. A real shell runs the scripts on log files and a fake journalctl."""

import os
import subprocess
from contextlib import nullcontext
from random import Random
from types import SimpleNamespace
from unittest.mock import MagicMock, Mock

import boto3
import pytest
from botocore.stub import Stubber

from kube_ha.cli.clouds.aws import run_command
from kube_ha.cli.clouds.hosts import commands as hosts
from kube_ha.cli.status import logs, machine_logs
from kube_ha.cli.status.model import Instance
from kube_ha.hosts.ssh import HostError
from kube_ha.operations.base.refused import RefusedError

JOURNALCTL = """#!/bin/sh
cd "$(dirname "$0")/journal"
for word; do case $word in --unit=*) cat ${word#*=} 2>/dev/null;; --field=*) ls;; esac; done
"""
MASTER = Instance("i-0123456789abcdef0", "master-1", "master", "a")


@pytest.fixture
def machine(tmp_path, monkeypatch):
    """Return a machine whose time zone is one hour ahead of UTC."""
    (tmp_path / "journalctl").write_text(JOURNALCTL)
    (tmp_path / "journalctl").chmod(0o755)
    environment = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "TZ": "CET-1"}

    def shell(script):
        return subprocess.run(["sh", "-c", script], env=environment, capture_output=True, text=True, check=True).stdout

    def write(path, *lines):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        with (tmp_path / path).open("a") as file:
            file.writelines(f"{line}\n" for line in lines)

    write("journal/kube-ha-etcd.service", "2026-12-30T02:00:00.500000+0000 etcd[7]: lost leader", "      second line")
    write("journal/kube-ha-agent.service", "2026-12-30T02:00:01.000000+00:00 env[5]: kube-ha etcd: waiting")
    write("journal/kube-ha-passthrough.service", "2026-12-30T02:00:02.000000+0000 haproxy[9]: no server")
    write("journal/cron.service")
    write(api_log("0.log.20261230-030000"), "2026-12-30T03:00:01.123456789+01:00 stderr F before the rotation")
    write(api_log("0.log"), *(f"2026-12-30T03:00:02+01:00 stderr {end}" for end in ("P Error: ", "F \x1b[1mbad flag")))
    write(api_log("1.log"), "2026-12-30T03:00:03.1+01:00 stdout F restarted", "2026-12-3\0\0 stdout F damaged")
    cloud = Mock()
    cloud.shell.return_value = nullcontext(shell)
    monkeypatch.setattr(machine_logs, "POD_LOGS", str(tmp_path / "pods"))
    monkeypatch.setattr(logs, "locate", lambda *_: (cloud, MASTER))
    return SimpleNamespace(shell=shell, write=write, cloud=cloud)


def api_log(name):
    return f"pods/kube-system_kube-apiserver-master-1_uid/kube-apiserver/{name}"


@pytest.mark.parametrize(
    ("component", "expected"),
    [
        ("etcd", ["00.500Z lost leader", "00.500Z second line"]),
        ("etcd-proxy", ["02.000Z no server"]),
        ("apiserver", ["01.123Z before the rotation", "02.000Z Error: bad flag", "03.100Z restarted"]),
    ],
)
def test_component_log_has_times_in_utc(machine, capsys, component, expected):
    assert logs.print_log(Mock(), "master-1", 200, component=component) == 0
    assert capsys.readouterr().out.splitlines() == [f"2026-12-30T02:00:{line}" for line in expected]


@pytest.mark.parametrize(
    ("component", "error"),
    [("etdc", "no log of etdc. Choose one of: agent, etcd, etcd-proxy, kube-apiserver$"), ("../a b", "is not valid")],
)
def test_unknown_component_is_refused(machine, component, error):
    with pytest.raises(RefusedError, match=error):
        logs.print_log(Mock(), "master-1", 200, component=component)


def test_follow_prints_each_line_once_across_an_outage_and_a_restart(machine, capsys, monkeypatch):
    outages = []

    def shell(script):
        if outages:
            raise outages.pop()
        return machine.shell(script)

    def events():
        yield machine.write(api_log("1.log"), "2026-12-30T03:00:03.15+01:00 stdout F same second")
        yield outages.extend([RefusedError("rebooting")] * 2)
        yield machine.write(api_log("2.log"), "2026-12-30T03:00:09+01:00 stdout F next start")
        yield from (None, None)
        raise KeyboardInterrupt

    pauses = events()
    machine.cloud.shell.return_value = nullcontext(shell)
    monkeypatch.setattr(logs, "time", Mock(sleep=lambda _: next(pauses)))
    with pytest.raises(KeyboardInterrupt):
        logs.print_log(Mock(), "master-1", 2, component="kube-apiserver", follow=True)
    printed = capsys.readouterr()
    assert [line.partition(" ")[2] for line in printed.out.splitlines()][-3:] == [
        "restarted", "same second", "next start",
    ]  # fmt: skip
    assert printed.out.count("restarted") == printed.err.count("rebooting") == 1


def test_hosts_read_the_agents_log_with_times_through_ssh(machine, monkeypatch):
    ssh = MagicMock()
    ssh.__enter__.return_value.script = machine.shell
    monkeypatch.setattr(hosts, "Ssh", lambda _: ssh)
    monkeypatch.setattr(hosts, "open_fleet", lambda _: Mock(hosts=[SimpleNamespace(name="master-1", target=None)]))
    console = hosts.HostsCommands().console(Mock(), MASTER)
    assert logs.AGENT_LINE.findall(console) == ["2026-12-30T02:00:01.000Z kube-ha etcd: waiting"]
    ssh.__enter__.return_value.script = Mock(side_effect=HostError("master-1: no route"))
    ssh.__exit__.return_value = False
    with pytest.raises(RefusedError, match="no route"):
        hosts.HostsCommands().console(Mock(), MASTER)


@pytest.fixture
def ssm(monkeypatch):
    """Yield a stubbed client, which checks requests and responses against AWS's service model."""
    monkeypatch.setattr(run_command, "POLL_SECONDS", 0)
    client = boto3.client("ssm", "eu-west-1", aws_access_key_id="a", aws_secret_access_key="b")  # noqa: S106
    with Stubber(client) as stub:
        yield stub


def test_aws_returns_the_newest_lines_that_fit_in_run_commands_output(machine, ssm, capsys):
    lines = [Random(number).randbytes(20).hex() for number in range(3000)]  # noqa: S311
    machine.write("journal/kubelet.service", *(f"2026-12-30T02:00:00.000000+0000 kubelet[1]: {line}" for line in lines))

    def execute(params, **_):
        output = machine.shell("\n".join(params["Parameters"]["commands"]))
        ssm.add_client_error("get_command_invocation", "InvocationDoesNotExist")
        ssm.add_response("get_command_invocation", {"Status": "InProgress"})
        ssm.add_response("get_command_invocation", {"Status": "Success", "StandardOutputContent": output[:24_000]})

    ssm.add_response("send_command", {"Command": {"CommandId": "c" * 36}})
    ssm.client.meta.events.register("provide-client-params.ssm.SendCommand", execute)
    aws = Mock(client=lambda _: ssm.client)
    entries = machine_logs.read(lambda script: run_command.run(aws, MASTER.id, script), "kubelet", 3000)
    assert 500 < len(entries) < 3000
    assert [entry.text for entry in entries] == lines[-len(entries) :]
    assert f"{3000 - len(entries)} older lines are left out" in capsys.readouterr().err


def test_aws_explains_an_offline_instance_and_a_failed_command(ssm):
    aws = Mock(client=lambda _: ssm.client)
    ssm.add_client_error("send_command", "InvalidInstanceId")
    with pytest.raises(RefusedError, match=r"not online in Systems Manager.*workerSessionManager"):
        run_command.run(aws, MASTER.id, "true")
    ssm.add_response("send_command", {"Command": {"CommandId": "c" * 36}})
    ssm.add_response("get_command_invocation", {"Status": "Failed", "StandardErrorContent": "No space left"})
    with pytest.raises(RefusedError, match=r"status Failed \(No space left\)"):
        run_command.run(aws, MASTER.id, "true")
