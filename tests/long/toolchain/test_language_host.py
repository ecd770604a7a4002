"""Tests of kube-ha's offline language host with the real Pulumi engine."""

import json
import signal
from pathlib import Path

import pytest

from kube_ha.node.base.waiting import wait_until
from kube_ha.offline.plugins.language_host import packages
from kube_ha.toolchain import environment
from tests.support.toolchain.language_host import (
    PACK,
    PROGRAM,
    PROJECT,
    PULUMI,
    REPOSITORY,
    VIRTUAL_ENVIRONMENT,
    Project,
    configured,
    engine,
    host,
    project,
    wait_for,
)

__all__ = ["configured", "host", "project"]

our_host_only = pytest.mark.skipif(
    PULUMI is not None and not Path(PULUMI).resolve().with_name("pulumi-language-python").is_symlink(),
    reason="tests kube-ha's own language host, and this pulumi has the official one",
)


class TestEngine:
    pytestmark = engine

    def test_stack_lifecycle_exports_config_and_hides_secrets(self, project: Project) -> None:
        assert "1 created" in project.run("up", "--yes", "--skip-preview")
        assert json.loads(project.run("stack", "output", "--json")) == {"greeting": "hello", "token": "[secret]"}
        shown = json.loads(project.run("stack", "output", "--json", "--show-secrets"))
        assert shown == {"greeting": "hello", "token": "hidden"}
        assert "hidden" not in "".join(path.read_text() for path in (project.folder / "state").rglob("*.json"))
        output = project.run("up", "--yes", "--skip-preview")
        assert "1 unchanged" in output
        assert "warning" not in output
        assert "1 unchanged" in project.run("refresh", "--yes", "--skip-preview")
        assert "1 deleted" in project.run("destroy", "--yes", "--skip-preview")

    def test_invalid_setting_is_reported_without_a_traceback(self, project: Project) -> None:
        project.program(
            f"import sys\nsys.path.insert(0, {str(REPOSITORY)!r})\nfrom kube_ha.program import run\nrun()\n"
        )
        output = project.run("preview", status=1)
        assert "kube-ha:cloud: this setting is required" in output
        assert "Traceback" not in output
        assert "unhandled" not in output

    def test_a_provider_that_is_not_on_path_is_reported_with_the_fix(self, project: Project) -> None:
        project.env["PYTHONPATH"] = str(REPOSITORY)
        project.program("from kube_ha.program import run\nrun()\n")
        settings = ("--config=kube-ha:cloud=local", "--config=kube-ha:scenario=development")
        assert "pulumi-resource-local is not on PATH. Run `. " in project.run("preview", *settings, status=1)

    def test_programs_run_through_pulumis_own_launcher(self, project: Project) -> None:
        project.program("import inspect\nprint(inspect.stack()[-1].filename)\n")
        assert "/pulumi-language-python-exec" in project.run("preview")

    def test_the_providers_of_installed_sdks_are_not_downloaded(self, project: Project, site, tmp_path: Path) -> None:
        sdks = tmp_path / "sdks"
        for name, content in {
            "pulumi_unused-1.0.0.dist-info/METADATA": "Metadata-Version: 2.1\nName: pulumi_unused\nVersion: 1.0.0\n",
            "pulumi_unused/pulumi-plugin.json": json.dumps({"resource": True, "server": site.start().url}),
        }.items():
            (sdks / name).parent.mkdir(parents=True)
            (sdks / name).write_text(content)
        for plugin in packages.providers():  # Only the test's own provider may be downloaded.
            (tmp_path / "home/plugins/resource-{name}-{version}".format(**plugin)).mkdir(parents=True)
        project.env |= {
            "PYTHONPATH": str(sdks),
            "PULUMI_HOME": str(tmp_path / "home"),
            "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION": "false",
        }
        option = "PULUMI_OPTION_SKIP_PLUGIN_PRE_INSTALL"
        project.env[option] = environment.variables({}, tmp_path)[option]
        project.run("preview")
        assert site.requests == []
        del project.env[option]
        with project.start("preview") as control:
            control.communicate(timeout=120)
        assert "pulumi-resource-unused" in site.requests[0]

    def test_traceback_shows_only_the_frames_of_the_program(self, project: Project) -> None:
        project.program('def inner():\n    return {}["absent"]\n\ninner()\n')
        output = project.run("up", "--yes", "--skip-preview", status=1)
        assert "Program failed with an unhandled exception" in output
        assert "KeyError: 'absent'" in output
        assert f'{project.folder}/__main__.py", line 2, in inner' in output
        assert "runpy" not in output
        assert "language_host" not in output

    def test_program_exit_code_fails_the_run(self, project: Project) -> None:
        project.program("import sys\nsys.exit(3)\n")
        assert "non-zero exit code: 3" in project.run("preview", status=1)

    def test_deferred_code_can_import_from_the_namespace_package(self, project: Project) -> None:
        # Pulumi's launcher takes the program's folder off sys.path when the program returns. kube_ha imports lazily.
        (project.folder / "package").mkdir()
        (project.folder / "package/later.py").write_text("VALUE = 'imported later'\n")
        project.program(
            "import pulumi, package\n"
            "def late(_):\n    from package import later\n    return later.VALUE\n"
            'pulumi.export("late", pulumi.Output.from_input(1).apply(late))\n'
        )
        project.run("up", "--yes", "--skip-preview")
        assert json.loads(project.run("stack", "output", "--json"))["late"] == "imported later"

    def test_a_policy_pack_that_is_violated_fails_the_preview(self, project: Project) -> None:
        pack = project.folder / "pack"
        pack.mkdir()
        options = f"runtime: {{name: python, options: {{virtualenv: {VIRTUAL_ENVIRONMENT}}}}}\n"
        (pack / "PulumiPolicy.yaml").write_text(options)
        (pack / "__main__.py").write_text(PACK)
        output = project.run("preview", "--policy-pack", str(pack), status=1)
        assert "this stack is refused" in output

    def test_about_lists_the_interpreter_and_dependencies(self, project: Project) -> None:
        about = json.loads(project.run("about", "--json"))
        assert about["runtime"]["executable"] == str(VIRTUAL_ENVIRONMENT / "bin/python")
        assert "pulumi-policy" in {dependency["name"].replace("_", "-") for dependency in about["dependencies"]}

    def test_missing_virtualenv_is_created_before_the_program_runs(self, project: Project) -> None:
        (project.folder / "Pulumi.yaml").write_text(PROJECT.replace(str(VIRTUAL_ENVIRONMENT), "absent"))
        assert "the Pulumi SDK has not been installed" in project.run("preview", status=1)
        assert (project.folder / "absent/bin/wheel").exists()

    @pytest.mark.parametrize("wait", ["time.sleep(300)", "asyncio.sleep(300)", "asyncio.to_thread(time.sleep, 300)"])
    def test_interrupt_stops_a_waiting_program_and_the_next_up_works(self, project: Project, wait: str) -> None:
        project.env["PYTHONPATH"] = str(REPOSITORY)
        project.program(
            "import asyncio, atexit, pathlib, pulumi, threading, time\n"
            "from kube_ha.toolchain.interruption import exit_promptly_on_interrupt\n"
            "exit_promptly_on_interrupt()\n"
            "atexit.register(pathlib.Path('cleaned').touch)\n"
            "threading.Thread(target=time.sleep, args=[300]).start()\n"
            f"pulumi.Output.from_input(1).apply(lambda _: pathlib.Path('started').touch() or {wait})\n"
        )
        with project.start("up", "--yes", "--skip-preview") as process:
            wait_for(project.folder / "started")
            process.send_signal(signal.SIGINT)
            output, _ = process.communicate(timeout=60)
        assert process.returncode != 0
        assert (project.folder / "cleaned").exists()
        assert "interrupted" not in output
        assert "Traceback" not in output
        project.program(PROGRAM)
        project.run("up", "--yes", "--skip-preview")

    @our_host_only
    def test_nothing_outlives_an_engine_that_was_killed(self, project: Project) -> None:
        project.program(
            "import os, pathlib, time\n"
            "pathlib.Path('pids').write_text(f'{os.getpid()} {os.getppid()}')\n"
            "pathlib.Path('started').touch()\n"
            "time.sleep(300)\n"
        )
        with project.start("up", "--yes", "--skip-preview") as process:
            wait_for(project.folder / "started")
            process.kill()
        pids = [int(pid) for pid in (project.folder / "pids").read_text().split()]
        assert wait_until(lambda: not any(Path(f"/proc/{pid}").exists() for pid in pids), 60, 0.1), pids
