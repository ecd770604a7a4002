"""The machine status that the supervisor returns to its clients."""

from pydantic import BaseModel, ConfigDict


class MachineView(BaseModel):
    model_config = ConfigDict(frozen=True)

    network: str
    group: str
    machine: str
    role: str
    zone: str
    address: str
    incarnation: int
    """Number of the current incarnation, or 0 before the first boot."""
    instance: str
    """ID of the current incarnation. Empty before the first boot."""
    init_pid: int | None
    """Host PID of the machine's init, or None if the machine is not running."""
    up_since: float | None
    """Boot time as Unix time, or None if the machine is not running."""
    started: bool
    """Whether cloud-init has started."""
    quick_deaths: int = 0
    """Number of consecutive boots that failed or ended within seconds."""
    ready: bool
    phase: str
    message: str
    template: str
    """The template that the machine booted from. Empty before the first boot."""
    desired_template: str
    rolling: bool = False
    """Whether the cloud replaces the machine when its template is outdated."""
    cuts: tuple[str, ...]
    """Kinds of the network cuts that affect the machine or its zone."""
