"""Pulumi's LanguageRuntime gRPC service for Python."""

import importlib.metadata
import json
import os
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import grpc
from google.protobuf import empty_pb2, json_format
from pulumi.runtime.proto import language_pb2, language_pb2_grpc, plugin_pb2

from .children import Children
from .installation import install_commands, is_environment_missing
from .interpreter import Interpreter, InterpreterError, select_interpreter, system_python

HERE = Path(__file__).parent
LAUNCHER = "KUBE_HA_PYTHON_EXEC"
"""Environment variable with the path of Pulumi's own launcher, `pulumi-language-python-exec`."""
ERROR_SHOWN_STATUS = 32
"""Exit status with which `pulumi-language-python-exec` reports an error that the user has already seen."""
# This delay lets the last responses reach the engine, which would otherwise report a broken connection.
EXIT_DELAY_SECONDS = 0.05

Context = grpc.ServicerContext


class Host(language_pb2_grpc.LanguageRuntimeServicer):
    def __init__(self, engine_address: str) -> None:
        self.engine_address = engine_address
        self.children = Children()

    def Handshake(
        self, request: language_pb2.LanguageHandshakeRequest, context: Context
    ) -> language_pb2.LanguageHandshakeResponse:
        self.engine_address = request.engine_address or self.engine_address
        return language_pb2.LanguageHandshakeResponse()

    def GetPluginInfo(self, request: empty_pb2.Empty, context: Context) -> plugin_pb2.PluginInfo:
        return plugin_pb2.PluginInfo(version=importlib.metadata.version("pulumi"))

    def GetRequiredPackages(
        self, request: language_pb2.GetRequiredPackagesRequest, context: Context
    ) -> language_pb2.GetRequiredPackagesResponse:
        info, options = request.info, runtime_options(request.info)
        if is_environment_missing(options, info.root_directory):
            system = require_system_python(context)
            for command in install_commands(options, info.root_directory, info.program_directory, system):
                require_output(command, info.program_directory, context)
        python = require_interpreter(info, context)
        command = [python.python, str(HERE / "packages.py"), options.get("toolchain", "pip")]
        listing = require_output(command, info.root_directory, context, python.env)
        return json_format.Parse(listing, language_pb2.GetRequiredPackagesResponse())

    def GetRequiredPlugins(
        self, request: language_pb2.GetRequiredPluginsRequest, context: Context
    ) -> language_pb2.GetRequiredPluginsResponse:
        return language_pb2.GetRequiredPluginsResponse()

    def InstallDependencies(
        self, request: language_pb2.InstallDependenciesRequest, context: Context
    ) -> Iterator[language_pb2.InstallDependenciesResponse]:
        options = runtime_options(request.info, is_plugin=request.is_plugin)
        for command in install_commands(
            options, request.info.root_directory, request.directory, require_system_python(context)
        ):
            for event in self.children.stream(command, request.directory, os.environ, context.add_callback):
                if not isinstance(event, int):
                    yield language_pb2.InstallDependenciesResponse(**{event[0]: event[1]})
                elif event:
                    context.abort(grpc.StatusCode.UNKNOWN, f"{' '.join(command)} failed with exit status {event}")

    def About(self, request: language_pb2.AboutRequest, context: Context) -> language_pb2.AboutResponse:
        python = require_interpreter(request.info, context)
        script = "import platform; print(platform.python_version())"
        version = self.children.output([python.python, "-c", script], request.info.root_directory, python.env)
        return language_pb2.AboutResponse(executable=python.python, version=version.strip())

    def GetProgramDependencies(
        self, request: language_pb2.GetProgramDependenciesRequest, context: Context
    ) -> language_pb2.GetProgramDependenciesResponse:
        python = require_interpreter(request.info, context)
        scope = "all" if request.transitiveDependencies else "direct"
        command = [python.python, str(HERE / "dependencies.py"), scope]
        packages = json.loads(self.children.output(command, request.info.root_directory, python.env))
        return language_pb2.GetProgramDependenciesResponse(
            dependencies=[language_pb2.DependencyInfo(name=name, version=version) for name, version in packages]
        )

    def Run(self, request: language_pb2.RunRequest, context: Context) -> language_pb2.RunResponse:
        python = require_interpreter(request.info, context)
        arguments = {
            "project": request.project,
            "stack": request.stack,
            "organization": request.organization,
            "root_directory": request.info.root_directory,
            "monitor": request.monitor_address,
            "engine": self.engine_address,
            "pwd": request.pwd,
            "parallel": request.parallel,
            "dry_run": "true" if request.dryRun else "false",
        }
        env = {
            **python.env,
            "PULUMI_CONFIG": json.dumps(dict(request.config)),
            "PULUMI_CONFIG_SECRET_KEYS": json.dumps(list(request.configSecretKeys)),
        }
        flags = [f"--{name}={value}" for name, value in arguments.items() if value != ""]
        command = [python.python, os.environ[LAUNCHER], *flags, request.info.entry_point, *request.args]
        status = self.children.run(command, request.pwd, env, context.add_callback)
        if status == ERROR_SHOWN_STATUS:
            return language_pb2.RunResponse(bail=True)
        error = f"program exited with non-zero exit code: {max(status, -1)}"  # Go reports every signal as -1.
        return language_pb2.RunResponse(error=error if status else "")

    def RunPlugin(
        self, request: language_pb2.RunPluginRequest, context: Context
    ) -> Iterator[language_pb2.RunPluginResponse]:
        python = require_interpreter(request.info, context, is_plugin=request.kind != "analyzer")
        folder = request.info.program_directory
        if request.kind == "analyzer":
            command, cwd = [python.python, "-u", "-m", "pulumi.policy", *request.args, folder], folder
        else:
            command, cwd = [python.python, folder, *request.args], request.pwd
        # The engine's PATH wins, so a plugin does not find the commands of its own virtual environment.
        env = {**python.env, **dict(pair.partition("=")[::2] for pair in request.env)}
        for event in self.children.stream(command, cwd, env, context.add_callback):
            if isinstance(event, int):
                yield language_pb2.RunPluginResponse(exitcode=max(event, -1))
            elif event[0] == "stdout":
                yield language_pb2.RunPluginResponse(stdout=event[1])
            else:
                yield language_pb2.RunPluginResponse(stderr=event[1])

    def Cancel(self, request: empty_pb2.Empty, context: Context) -> empty_pb2.Empty:
        self.children.interrupt_programs()
        return empty_pb2.Empty()


def runtime_options(info: language_pb2.ProgramInfo, *, is_plugin: bool = False) -> dict[str, Any]:
    """Return `runtime.options`. A provider never uses the Python on PATH, so its virtualenv has a default."""
    return ({"virtualenv": "venv"} if is_plugin else {}) | json_format.MessageToDict(info.options)


def require_output(command: list[str], cwd: str, context: Context, env: Mapping[str, str] = os.environ) -> str:
    result = subprocess.run(command, cwd=cwd, env=env, capture_output=True, text=True, check=False)
    if result.returncode:
        context.abort(grpc.StatusCode.UNKNOWN, f"{' '.join(command)} failed: {result.stderr.strip()}")
    return result.stdout


def require_system_python(context: Context) -> str:
    try:
        return system_python(os.environ)
    except InterpreterError as error:
        context.abort(grpc.StatusCode.FAILED_PRECONDITION, str(error))


def require_interpreter(info: language_pb2.ProgramInfo, context: Context, *, is_plugin: bool = False) -> Interpreter:
    try:
        return select_interpreter(runtime_options(info, is_plugin=is_plugin), info.root_directory)
    except InterpreterError as error:
        context.abort(grpc.StatusCode.FAILED_PRECONDITION, str(error))
