"""`kube-ha throttle`: send one client's requests to a small priority level, or end that."""

import hashlib
import json
import shlex

from kube_ha.node.base.messages import one_line
from kube_ha.node.kubernetes.api.kubectl import as_json_list
from kube_ha.node.overload import fairness
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import print_info

LABEL = "kube-ha/throttled-user"


def start(kubectl: Kubectl, user: str, resource: str) -> None:
    schema = fairness.throttle(f"kube-ha-throttle-{_digest(user, resource)}", user, resource or "*")
    schema["metadata"]["labels"] = {LABEL: _digest(user)}
    options = ("--server-side", "--force-conflicts", "--field-manager=kube-ha", "--validate=false", "--filename=-")
    kubectl.run("apply", *options, typed=as_json_list([fairness.throttled_level(), schema]))
    print_info(
        one_line(
            f"{user} can now run only a few requests{resource and f' for {resource}'} at a time. To end this, run"
            f" `kube-ha throttle --undo {shlex.quote(f'--user={user}')}` for the same stack"
        )
    )


def undo(kubectl: Kubectl, user: str) -> None:
    if "/" not in kubectl.run("delete", "flowschemas", f"--selector={LABEL}={_digest(user)}", "--output=name"):
        raise RefusedError(f"{user!r} is not throttled. Check the name in `kubectl describe flowschemas -l {LABEL}`")
    print_info(one_line(f"{user} is no longer throttled"))


def _digest(*names: str) -> str:
    return hashlib.sha256(json.dumps(names).encode()).hexdigest()[:12]
