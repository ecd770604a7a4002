"""The keys of the agent's warnings about overload. Metric labels and `kube-ha status` use them too."""

from typing import Final

ETCD_FULL: Final = "etcd-full"
DATA_FULL: Final = "data-full"
DATA_SIZE: Final = "data-size"
BUSY_CLIENT: Final = "busy-client"
BUSY_POD: Final = "busy-pod"
MEMORY: Final = "memory"
"""The kernel has killed a program of the control plane."""
OTHER_MEMORY: Final = "memory-of-others"
"""The kernel has killed another program, because the machine had no memory left."""

CAUSES: Final = (DATA_FULL, ETCD_FULL, BUSY_CLIENT, DATA_SIZE, BUSY_POD, MEMORY, OTHER_MEMORY)
"""All of these warnings. An earlier one can explain a later one."""
STRAINED: Final = frozenset({DATA_FULL, ETCD_FULL, BUSY_CLIENT, MEMORY})
"""Warnings during which restarts, replacements and optional work would add to the load."""
LACK_OF_MEMORY: Final = (DATA_FULL, MEMORY)
"""Warnings whose remedy can be a larger machine."""
