"""Open a tunnel to the API through SSH, for a workstation that reaches the hosts only through a bastion."""

import subprocess
from collections.abc import Sequence

from kube_ha.hosts.ssh import HostError, Ssh, Target
from kube_ha.operations.base.refused import RefusedError


class SshTunnel:
    def __init__(self, target: Target, local_port: int, destination: str) -> None:
        self.via, self._ssh = target.name, Ssh(target)
        command = self._ssh.command("-O", "forward", "-L", f"127.0.0.1:{local_port}:{destination}")
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            self.close()
            raise HostError(f"{target.name}: cannot forward port {local_port}: {result.stderr.strip()}")

    def ended(self) -> str | None:
        return None if self._ssh.is_open else "the SSH connection has ended"

    def close(self) -> None:
        self._ssh.close()


class SshForwarding:
    """`destination` is the API's host:port. The host's sshd must allow TCP forwarding."""

    def __init__(self, targets: Sequence[Target], destination: str) -> None:
        self._targets, self._destination = targets, destination

    def open(self, port: int, *, avoid: str) -> SshTunnel:
        errors = []
        for target in sorted(self._targets, key=lambda target: target.name == avoid):
            try:
                return SshTunnel(target, port, self._destination)
            except HostError as error:
                errors.append(str(error))
        raise RefusedError("cannot open a tunnel to the API through any host:\n  " + "\n  ".join(errors))
