"""Divide a machine's memory among its programs, and derive how much data it can hold. This module does no I/O.

docs/measurements.md has the measurements behind the factors.
"""

from dataclasses import dataclass
from typing import Final

MIB: Final = 1024**2

OTHER_PODS_MIB: Final = 576
"""Least memory for the controllers, the add-ons and the code of their programs."""
IDLE_API_SERVER_MIB: Final = 300
MEMORY_PER_STORED_BYTE: Final = 5
"""Memory that the API server gets for each byte in etcd: for its cache, its garbage, and requests in progress."""
MEMORY_PER_OBJECT: Final = 20_000
"""Memory that the API server gets for each object, however small the object is."""

DEFAULT_CATCH_UP_ENTRIES: Final = 5000
MIN_CATCH_UP_ENTRIES: Final = 250
MIN_REQUESTS, MAX_REQUESTS = 300, 2100

AHEAD_OF_PODS: Final = "Slice=-.slice\nCPUWeight=2000\nIOWeight=2000\n"
"""Directives for a systemd service that must not wait for pods. Weights count only among siblings, so the service
becomes a sibling of the pods' cgroup.
"""


@dataclass(frozen=True)
class Budget:
    memory_mib: int
    has_etcd: bool = True
    has_api_server: bool = True

    @property
    def system_mib(self) -> int:
        """Memory for the operating system, the agent, the kubelet and containerd."""
        return min(192 + self.memory_mib // 32, 1024) if self.has_api_server else 128 + self.memory_mib // 32

    @property
    def etcd_mib(self) -> int:
        if not self.has_etcd:
            return 0
        if not self.has_api_server:
            # The rest caches the database file.
            return (self.memory_mib - self.system_mib) * 3 // 4
        return min(self.memory_mib // 4, 512 + self.memory_mib // 8, 6144)

    @property
    def reserved_mib(self) -> int:
        """Memory that no pod can take, not even the API server. The kubelet enforces this with a cgroup."""
        return self.system_mib + self.etcd_mib

    @property
    def api_server_mib(self) -> int:
        """Heap size at which the API server collects garbage eagerly. The rest is for controllers and add-ons."""
        pods = self.memory_mib - self.reserved_mib
        return min(pods * 7 // 10, pods - OTHER_PODS_MIB)

    @property
    def api_server_request_mib(self) -> int:
        return min(self.memory_mib // 8, 4096)

    @property
    def catch_up_entries(self) -> int:
        """Number of writes that etcd keeps in memory for a slow member. Each can be a ConfigMap of 1 MiB."""
        return max(MIN_CATCH_UP_ENTRIES, min(self.etcd_mib * 2 // 3, DEFAULT_CATCH_UP_ENTRIES))

    @property
    def concurrent_requests(self) -> int:
        """Seats of priority and fairness. A machine with 8 GiB gets Kubernetes' default of 600."""
        return max(MIN_REQUESTS, min(75 * -(-self.memory_mib // 1024), MAX_REQUESTS))

    @property
    def data_bytes(self) -> int:
        return self._cache_bytes // MEMORY_PER_STORED_BYTE

    @property
    def objects(self) -> int:
        return round(self._cache_bytes // MEMORY_PER_OBJECT, -3)

    @property
    def _cache_bytes(self) -> int:
        return max(self.api_server_mib - IDLE_API_SERVER_MIB, 100) * MIB
