"""Convert the API server's `oidc-*` flags so that users and groups keep their names, and RBAC bindings still match.

The rules are those of `ToAuthenticationConfig` in Kubernetes' pkg/kubeapiserver/options/authentication.go.
"""

from typing import Any, Final

from kube_ha.cli.kubeadm_import.flags import Flags, Mounts, host_path
from kube_ha.cli.kubeadm_import.plan import FOLDER, Plan, Proposal

NAMES: Final = tuple(
    f"oidc-{name}"
    for name in (
        "issuer-url", "client-id", "username-claim", "username-prefix", "groups-claim", "groups-prefix",
        "required-claim", "ca-file", "signing-algs",
    )
)  # fmt: skip


def convert(plan: Plan, label: str, flags: Flags, mounts: Mounts) -> None:
    """Convert `flags`, whose names are all in `NAMES`."""
    values = {name.removeprefix("oidc-"): items[-1] for name, items in flags.items()}
    fields = {name: f"{label}.oidc-{name}" for name in values}
    with plan.of(*fields.values()):
        # Without one of its flags, the issuer could accept more tokens, or give users other names.
        if any(name.startswith(f"{label}.oidc-") for name, _ in plan.not_carried):
            raise ValueError("another `oidc-*` flag is invalid. Correct that flag, and import the file again")
        if not (values.get("issuer-url", "").startswith("https://") and values.get("client-id")):
            raise ValueError("OIDC needs an oidc-issuer-url with https:// and an oidc-client-id. Set both")
        if "signing-algs" in fields:
            plan.skip(fields.pop("signing-algs"), "the API server accepts all asymmetric algorithms. Leave it out")
        if values.get("ca-file"):
            file = plan.file_name(host_path(values["ca-file"], mounts))
            remark = (
                "containerd and the API server trust this CA for all hosts. To trust it only for the issuer, put it in"
                " `issuer.certificateAuthority` instead"
            )
            path = f"{FOLDER}/{file}"
            plan.proposals.append(Proposal((fields.pop("ca-file"),), ("trustedCertificates",), path, (file,), remark))
        document = {
            "apiVersion": "apiserver.config.k8s.io/v1",
            "kind": "AuthenticationConfiguration",
            "jwt": [_issuer(values, flags.get("oidc-required-claim", ()))],
        }
        plan.proposals.append(Proposal(tuple(fields.values()), ("apiServer", "authenticationConfig"), document))


def _issuer(values: dict[str, str], required: tuple[str, ...]) -> dict[str, Any]:
    claim = values.get("username-claim") or "sub"
    prefix = values.get("username-prefix") or ("" if claim == "email" else f"{values['issuer-url']}#")
    mappings = {"username": {"claim": claim, "prefix": "" if prefix == "-" else prefix}}
    if values.get("groups-claim"):
        mappings["groups"] = {"claim": values["groups-claim"], "prefix": values.get("groups-prefix", "")}
    claims = {key.strip(): value.strip() for key, _, value in (item.partition("=") for item in required if item)}
    rules = [{"claim": key, "requiredValue": value} for key, value in claims.items()]
    return {
        "issuer": {"url": values["issuer-url"], "audiences": [values["client-id"]]},
        "claimMappings": mappings,
        **({"claimValidationRules": rules} if rules else {}),
    }
