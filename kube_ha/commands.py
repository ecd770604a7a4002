"""Every command there is, by what people do: `make NAME` in a clone, `kube-ha NAME` where the package is installed.

Pure, and without a library: `make help` shows it before there is an environment.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

ON: Final = ("1", "yes", "true")
OFF: Final = ("", "0", "no", "false")


class WordsError(ValueError):
    """The command line cannot be run; the message says why."""


@dataclass(frozen=True)
class Value:
    """A variable that a command needs: `STACK=prod-aws`."""

    name: str
    example: str = ""
    default: str = ""
    option: str = ""
    shape: str = "{}"
    """The text around it."""

    def words(self, given: Mapping[str, str]) -> Iterator[str]:
        """The command's arguments for it."""
        said = given.get(self.name) or self.default
        if not said:
            raise WordsError(f"{self.name} is not set: {self.name}={self.example}")
        yield from filter(None, (self.option, self.shape.replace("{}", said)))


@dataclass(frozen=True)
class Option:
    """A variable that may be left out."""

    name: str
    option: str
    several: bool = False
    """Its words are an option each."""

    def words(self, given: Mapping[str, str]) -> Iterator[str]:
        """The command's arguments for it."""
        said = given.get(self.name, "")
        for word in said.split() if self.several else filter(None, [said]):
            yield from (self.option, word)


@dataclass(frozen=True)
class Switch:
    """A variable that is on or off."""

    name: str
    option: str

    def words(self, given: Mapping[str, str]) -> Iterator[str]:
        """The command's arguments for it."""
        said = given.get(self.name, "")
        if said not in (*ON, *OFF):
            raise WordsError(f"{self.name}={said}: accepted: 1, yes or true; 0, no or false")
        if said in ON:
            yield self.option


Word = str | Value | Option | Switch


@dataclass(frozen=True)
class Command:
    """A command and its help."""

    what: str
    module: str
    words: Sequence[Word]
    tools: bool = False
    """It takes tools that are got first."""
    emulated: bool = False
    """Whether it runs a cloud stack on an emulated cloud, where substitutes for downloads are allowed."""
    exports: bool = False
    """It runs in the environment that `env` prints."""

    def variables(self) -> list[str]:
        """Those that it reads."""
        return [word.name for word in self.words if not isinstance(word, str)]

    def arguments(self, given: Mapping[str, str]) -> list[str]:
        """The arguments of its module.

        Raises:
            WordsError: a variable is missing or unclear.
        """
        return [each for word in self.words for each in ((word,) if isinstance(word, str) else word.words(given))]


CLI: Final = "kube_ha.cli"
LOCAL: Final = "kube_ha.local.provider"
DRILLS: Final = "kube_ha.drills"

STACK: Final = Value("STACK", default="local")
OF_STACK: Final = Value("STACK", default="local", option="--stack")
DRILLED: Final = (OF_STACK, Value("STACK", default="local", option="--kubeconfig", shape=".state/kubeconfig-{}"))
MACHINE: Final = Value("MACHINE", "master-1")
ZONE: Final = Value("ZONE", "zone-a")
SNAPSHOT: Final = Option("SNAPSHOT", "--snapshot")
YES: Final = Switch("YES", "--yes")
FAULT: Final = Option("FAULT", "--fault", several=True)


def repeat(often: int) -> Value:
    """How often each fault is drilled."""
    return Value("REPEAT", default=str(often), option="--repeat")


GROUPS: Final[Mapping[str, Mapping[str, Command]]] = {
    "a control plane": {
        "up": Command("a control plane that answers: tools, pulumi up, kubeconfig", CLI, ("up", STACK), tools=True),
        "preview": Command(
            "what pulumi up would change, and which policies it would break", CLI, ("preview", STACK), tools=True
        ),
        "upgrade": Command(
            "another version of Kubernetes, after checks and a restore-tested snapshot: TO=1.37.2; without TO: which"
            " there are",
            CLI,
            ("upgrade", STACK, Option("TO", "--to")),
            tools=True,
        ),
        "check": Command(
            "what would stop an up in a cloud's account (login, quotas, types of machines), and what a month costs;"
            " whether a load balancer of your own behaves",
            CLI,
            ("check", STACK),
        ),
        "drift": Command(
            "what was changed behind the program's back, judged by the policies",
            "kube_ha.policy.drift",
            (STACK,),
            exports=True,
        ),
        "cis": Command("judge its machines by the CIS Kubernetes Benchmark, check by check", CLI, ("cis", STACK)),
        "down": Command(
            "destroy the stack; says first which data goes, and at the end what outlives it", CLI, ("down", STACK)
        ),
    },
    "its API and its workers": {
        "kubeconfig": Command("print the administrator's kubeconfig", CLI, ("kubeconfig", STACK)),
        "connect": Command(
            "the way from this desk to a private API: a port of its own until Ctrl-C, on Azure a command to type",
            CLI,
            ("connect", STACK),
        ),
        "worker": Command(
            "print a worker machine's cloud-init, whose token is valid for a day: ZONE=zone-a",
            CLI,
            ("worker", STACK, ZONE),
        ),
        "balancer": Command(
            "print the configuration for a load balancer that you have already: KIND=haproxy, nginx, envoy, f5 or"
            " citrix [ADDRESS=its own]",
            CLI,
            ("balancer", STACK, Value("KIND", "haproxy"), Option("ADDRESS", "--address")),
        ),
        "add-ons": Command(
            "print what spreads a managed cluster's add-ons over its zones, for kubectl apply --server-side",
            CLI,
            ("add-ons", STACK),
        ),
    },
    "monitoring": {
        "monitor": Command(
            "dashboards and alerts of a local stack in a browser, on live data, until Ctrl-C", CLI, ("monitor", STACK)
        ),
        "monitoring": Command(
            "write dashboards, alert rules and scrape configuration for Prometheus and Grafana: [FOLDER=monitoring]",
            CLI,
            ("monitoring", STACK, Value("FOLDER", default="monitoring")),
        ),
    },
    "snapshots and restores": {
        "snapshot": Command("snapshot etcd now and print the snapshot's name", CLI, ("snapshot", STACK)),
        "snapshots": Command(
            "etcd's snapshots: name, age, size, revision, restore-tested or not", CLI, ("snapshots", STACK)
        ),
        "prove": Command(
            "restore a snapshot beside the cluster and compare: [SNAPSHOT=name], else the newest",
            CLI,
            ("prove", STACK, SNAPSHOT),
        ),
        "fetch-snapshot": Command(
            "a snapshot as a file: FILE=snapshot.db [SNAPSHOT=name], else the newest",
            CLI,
            ("fetch-snapshot", STACK, Value("FILE", "snapshot.db"), SNAPSHOT),
        ),
        "restore": Command(
            "make etcd what it was at any second, or what a snapshot holds: [AT=time | SNAPSHOT=name | FROM=file]"
            " [DRY_RUN=1] [YES=1] [SUPERSEDE=1]",
            CLI,
            (
                "restore",
                STACK,
                SNAPSHOT,
                Option("AT", "--at"),
                Option("FROM", "--from"),
                Switch("DRY_RUN", "--dry-run"),
                YES,
                Switch("SUPERSEDE", "--supersede"),
            ),
        ),
        "changes": Command(
            "what was created, changed and deleted, and when: SINCE=30m [NAMESPACE=shop] [KIND=deployment]"
            " [OBJECT=deployment/shop/web: what each change was]",
            CLI,
            (
                "changes",
                STACK,
                Value("SINCE", default="30m", option="--since"),
                Option("NAMESPACE", "--namespace"),
                Option("KIND", "--kind"),
                Option("OBJECT", "--object"),
            ),
        ),
        "undelete": Command(
            "bring deleted objects back and leave the rest: NAMESPACE=shop and/or OBJECT=deployment/web"
            " [SNAPSHOT=name | AT=time] [OVERWRITE=1] [YES=1]",
            CLI,
            (
                "undelete",
                STACK,
                Option("NAMESPACE", "--namespace"),
                Option("OBJECT", "--object"),
                SNAPSHOT,
                Option("AT", "--at"),
                Switch("OVERWRITE", "--overwrite"),
                YES,
            ),
        ),
    },
    "keys": {
        "rotate-authorities": Command(
            "the next of three steps to new certificate authorities, machine by machine: [YES=1]",
            CLI,
            ("rotate-authorities", STACK, YES),
            tools=True,
        ),
        "rotate-keys": Command(
            "the same to new keys of service accounts and of Secrets, run an hour apart: [YES=1] [NOW=1: though old"
            " tokens are left]",
            CLI,
            ("rotate-keys", STACK, YES, Switch("NOW", "--now")),
            tools=True,
        ),
        "recovery-keys": Command(
            "the keys that a restore into another stack takes, unwrapped: FILE=keys.json",
            CLI,
            ("recovery-keys", STACK, Value("FILE", "keys.json")),
        ),
        "adopt-keys": Command(
            "give a stack that is not up yet the keys of another, to restore its snapshot there: FILE=keys.json",
            CLI,
            ("adopt-keys", STACK, Value("FILE", "keys.json")),
            tools=True,
        ),
    },
    "machines of a local stack": {
        "machines": Command("the machines and how they are", LOCAL, ("machines", OF_STACK)),
        "console": Command("what a machine prints: MACHINE=master-1", LOCAL, ("console", MACHINE, OF_STACK)),
        "kill": Command("end a machine at once: MACHINE=master-1", LOCAL, ("kill", MACHINE, OF_STACK)),
        "cut": Command("cut a zone off from everything: ZONE=zone-a", LOCAL, ("cut", ZONE, OF_STACK)),
        "heal": Command("undo every cut", LOCAL, ("heal", OF_STACK)),
    },
    "proof": {
        "drill": Command(
            'faults, load, verdict, report: [FAULT="name …"], else all; [REPEAT=5] [LOAD=file] [TIMES=1]'
            " [PACE=1] [OUTPUT=folder to go on with]",
            DRILLS,
            (
                "run",
                *DRILLED,
                FAULT,
                repeat(5),
                Option("LOAD", "--load"),
                Option("TIMES", "--times"),
                Option("PACE", "--pace"),
                Option("OUTPUT", "--output"),
            ),
            exports=True,
        ),
        "drill-reference": Command(
            "ours and kubeadm's documents under the same faults, with the ratios: [FAULT=…] [REPEAT=3]",
            DRILLS,
            ("reference", *DRILLED, FAULT, repeat(3)),
            exports=True,
        ),
        "drill-controls": Command(
            "clusters made bad on purpose, each of which must be found out: [CONTROL=name]",
            DRILLS,
            ("controls", *DRILLED, Option("CONTROL", "--control")),
            exports=True,
        ),
        "bench": Command(
            "boot to Ready, memory per process, cost of the program",
            "kube_ha.bench",
            (OF_STACK,),
            tools=True,
            emulated=True,
            exports=True,
        ),
        "rehearse": Command(
            "a cloud stack's whole life on an emulated cloud, no account needed: STACK=prod-aws [BOOT=1: with its"
            " machines]",
            "tests.emulation.runs",
            ("run", OF_STACK, Switch("BOOT", "--boot")),
            tools=True,
            emulated=True,
        ),
    },
    "tools": {
        "tools": Command(
            "get every tool and the machine image, and say what came from where", "kube_ha.toolchain", ("all",)
        ),
        "cloud-tools": Command(
            "get ahead of time what machines of a cloud fetch, as up does by itself: CLOUD=aws, and an ARCHITECTURE",
            "kube_ha.toolchain.cloud_artifacts",
            (Value("CLOUD", default="aws"), Option("ARCHITECTURE", "--architecture")),
        ),
        "outdated": Command(
            "which pinned versions of tools, libraries and packages have newer ones, and how to take them",
            "kube_ha.toolchain.outdated",
            (),
        ),
        "env": Command(
            "print the exports that put the tools on PATH and set Pulumi's backend, for eval: [REHEARSAL=1]",
            "kube_ha.toolchain",
            ("env", Switch("REHEARSAL", "--rehearsal")),
        ),
    },
}

FOR_COMPONENTS: Final = (
    "kubeconfig", "connect", "worker", "add-ons", "monitoring", "cis", "upgrade", "snapshot", "snapshots", "prove",
    "fetch-snapshot", "restore", "changes", "undelete", "recovery-keys",
)  # fmt: skip
"""The commands that also work on a component in a user's own program. There, CLUSTER chooses among several."""
CLUSTER: Final = Option("CLUSTER", "--cluster")

COMMANDS: Final = {
    name: replace(command, words=(*command.words, CLUSTER)) if name in FOR_COMPONENTS else command
    for group in GROUPS.values()
    for name, command in group.items()
}


def listing(program: str) -> str:
    """All commands, for people."""
    width = max(map(len, COMMANDS)) + 2
    return "\n".join(
        f"{group}\n" + "".join(f"  {program} {name:{width}}{command.what}\n" for name, command in commands.items())
        for group, commands in GROUPS.items()
    )
