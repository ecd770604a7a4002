"""Whether an account on AWS has room for a stack, and what a month of it costs."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Final

from botocore.exceptions import ClientError

from kube_ha.cli.aws import eks, existing_network, free_plan, plugin, quotas
from kube_ha.cli.aws.session import Aws, explained
from kube_ha.cli.finding import Finding, all_of, costs, fact, note, problem, room
from kube_ha.cli.refused import RefusedError
from kube_ha.components.aws import needs
from kube_ha.components.aws.sizes import ROOT_DEVICE, best, lacking, missing
from kube_ha.components.registry import Management
from kube_ha.settings.lasting import POD_IDENTITY
from kube_ha.settings.stack import NAMESPACE, Settings

NO_BLOCK: Final = "NoSuchPublicAccessBlockConfiguration"


def findings(stack: str, settings: Settings, said: Mapping[str, str]) -> Iterator[Finding]:
    """All of them at once; without credentials still what it costs."""
    chosen = needs.first_choice(settings)
    extended = False
    try:
        aws = Aws(settings.region, said)
        who = aws.identity()
        yield fact(f"account {who.account} in {settings.region}, as {who.arn}")
        with explained(aws.profile):
            looks = {
                "types of machines": machines(aws, settings, chosen),
                "types of machines on AWS's free plan": free_plan.findings(aws, chosen),
                settings.machines.image or "image": image(aws, settings),
                settings.load_balancer.certificate or "certificate": certificate(aws, settings),
            }
            yield from all_of(looks, ClientError, quotas.refusal)
            yield from public_buckets(aws, who.account, settings)
            now, grown = needs.needs(settings, chosen), needs.needs(settings, chosen, grown=True)
            larger = quotas.findings(aws, stack, grown) if grown != now else ()
            yield from room(quotas.findings(aws, stack, now), larger)
            if settings.control_plane is Management.MANAGED:
                said_of_version, extended = eks.version(aws, settings)
                yield said_of_version
                yield from eks.findings(aws, stack, settings, needs.needs(settings, chosen))
            else:
                yield from existing_network.findings(aws, stack, settings)
    except RefusedError as error:
        yield problem(str(error))
    yield reached(stack, settings)
    yield from costs(
        *(
            needs.month(needs.needs(settings, chosen, grown=grown), settings.region, extended=extended)
            for grown in (False, True)
        )
    )


def machines(aws: Aws, settings: Settings, chosen: dict[str, str]) -> Iterator[Finding]:
    """Zones that lack the stack's instance types; writes into `chosen` those that all zones have."""
    own = ((setting, names, settings.topology.zones) for setting, names in needs.types(settings).items())
    types, workers = [*own, *needs.pool_types(settings)], needs.types_of_workers(settings)
    asked = [*(names for _, names, _ in types), *(names for names, _ in workers.values())]
    offers = offered(aws, sorted({name for names in asked for name in names}))
    for setting, names, zones in types:
        if found := best(names, zones, offers):
            if chosen[setting] in names:  # else another one that a group names
                chosen[setting] = found
            continue
        yield problem(
            f"{missing(names, zones, offers)}; set {NAMESPACE}:{setting} to a type that all zones of the"
            f" stack have, or choose other {NAMESPACE}:zones"
        )
    for setting, (names, within) in workers.items():
        if without := lacking(names, within, offers):
            yield problem(
                f"{', '.join(without)} has no {' and no '.join(names)}; add a type that it has to {NAMESPACE}:{setting}"
            )
        else:
            chosen[setting] = next(name for name in names if offers[name])


def image(aws: Aws, settings: Settings) -> Iterator[Finding]:
    """Whether machines of the one that the stack names get an encrypted root disk."""
    named = settings.machines.image
    if named is None:
        return
    found = aws.client("ec2").describe_images(ImageIds=[named])["Images"]
    for root in {one.get("RootDeviceName") for one in found} - {ROOT_DEVICE}:
        yield problem(
            f"{named} has its root disk at {root}, which the stack would neither size nor encrypt; set"
            f" {NAMESPACE}:machines.image to one that has it at {ROOT_DEVICE}, as Debian's do"
        )


def certificate(aws: Aws, settings: Settings) -> Iterator[Finding]:
    """Whether a load balancer can have the one that the stack names."""
    arn = settings.load_balancer.certificate
    if arn is None:
        return
    try:
        status = aws.client("acm").describe_certificate(CertificateArn=arn)["Certificate"]["Status"]
    except ClientError as error:
        if error.response["Error"]["Code"] != "ResourceNotFoundException":
            raise
        status = "not in this account"
    if status != "ISSUED":
        yield problem(f"{arn} is {status}; set {NAMESPACE}:loadBalancer.certificate to one that ACM has as ISSUED")


def offered(aws: Aws, names: list[str]) -> Mapping[str, set[str]]:
    """Type of machine → the zones that have it."""
    found = defaultdict(set)
    asked = {"LocationType": "availability-zone", "Filters": [{"Name": "instance-type", "Values": names}]}
    for one in aws.listed("ec2", "describe_instance_type_offerings", "InstanceTypeOfferings", **asked):
        found[one["InstanceType"]].add(one["Location"])
    return found


def reached(stack: str, settings: Settings) -> Finding:
    """How this desk will get at the API. Its own public address is something that only others can tell it."""
    if settings.load_balancer.public:
        ranges = ", ".join(map(str, settings.load_balancer.cidrs))
        return note(
            f"the API will answer {ranges} ({NAMESPACE}:loadBalancer.cidrs): whether that holds this desk, `curl"
            " https://checkip.amazonaws.com` tells"
        )
    way = f"the API will have private addresses only: reach it by `make connect STACK={stack}`"
    if plugin.find() is None:
        return note(f"{way}, and takes {plugin.NAME}: {plugin.how_to_get()}")
    return fact(way)


def public_buckets(aws: Aws, account: str, settings: Settings) -> Iterator[Finding]:
    """Whether the account lets everybody read a bucket, where the stack has one as the issuer of pods' tokens."""
    if not settings.add_ons.pod_identity:
        return
    try:
        found = aws.client("s3control").get_public_access_block(AccountId=account)["PublicAccessBlockConfiguration"]
    except ClientError as error:
        if (code := error.response["Error"]["Code"]) != NO_BLOCK:
            yield note(f"whether buckets may be public: not checked ({code})")
        return
    if blocking := [name for name in ("BlockPublicPolicy", "RestrictPublicBuckets") if found.get(name)]:
        yield problem(
            f"{NAMESPACE}:{POD_IDENTITY} takes a bucket that everybody may read, and account {account} has"
            f" {' and '.join(blocking)} for all buckets; switch that off in the account's Block Public Access settings"
            f" of S3, or remove {NAMESPACE}:{POD_IDENTITY}"
        )
