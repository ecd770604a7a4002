"""The status of a local machine, as the local cloud's supervisor daemon returns it to clients."""

from kube_ha.node.healing.heartbeat import Report


class MachineView(Report):
    network: str
    group: str
    machine: str
    role: str
    zone: str
    address: str
    incarnation: int
    """Sequence number of the machine's current instance. It is 0 before the first boot and grows with each replacement.
    """
    instance: str
    """ID of the machine's current instance, which changes with each replacement. Empty before the first boot."""
    init_pid: int | None
    """Host PID of the machine's init, or None if the machine is not running."""
    up_since: float | None
    """Boot time as Unix time, or None if the machine is not running."""
    started: bool
    """Whether cloud-init has started on the machine's current instance."""
    quick_deaths: int = 0
    """Number of consecutive boots that failed or ended within seconds."""
    template: str
    """Hash of the configuration (user data, image and memory) that the machine booted with. Empty before the first
    boot.
    """
    desired_template: str
    rolling: bool = False
    """Whether the local cloud replaces the machine automatically when its boot configuration is outdated."""
    cuts: tuple[str, ...]
    """Kinds of the simulated network failures (`kube-ha cut`) that affect the machine or its zone."""
