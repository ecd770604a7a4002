"""Patches for authorization: IAM policies apply to instance roles, and the account owner may do anything."""

from typing import Any, Final

from moto.core.authorization import ActionAuthenticatorMixin
from moto.iam.access_control import IAMPolicyStatement, PermissionResult

from kube_ha.offline.plugins.aws.corrections.replacing import correct

UNKNOWN_RESOURCE: Final = "*"
PLAIN_HTTP: Final = {"Bool": {"aws:SecureTransport": "false"}}

judged = IAMPolicyStatement.is_action_permitted


@correct(IAMPolicyStatement)
def is_action_permitted(self: Any, action: str, resource: str = UNKNOWN_RESOURCE, *who: Any) -> Any:
    """Evaluate a policy statement more like AWS does.

    A statement whose condition is false has no effect. moto treats it as a denial, so a TLS-only bucket would deny
    every request. Requests to the emulator count as TLS requests, and all other conditions count as true.

    Outside S3, moto does not know the resource of a request, so only the action is compared. moto uses the signing name
    `monitoring` for CloudWatch, but policies use `cloudwatch`.
    """
    statement = self._statement
    if statement.get("Condition") == PLAIN_HTTP:
        return PermissionResult.NEUTRAL
    effective = {name: value for name, value in statement.items() if name != "Condition"}
    if resource == UNKNOWN_RESOURCE and "Resource" in effective:
        effective["Resource"] = UNKNOWN_RESOURCE
    policy_action = action.replace("monitoring:", "cloudwatch:")
    return judged(IAMPolicyStatement(effective), policy_action, resource, *who)


authorize = ActionAuthenticatorMixin._authenticate_and_authorize_action


@correct(ActionAuthenticatorMixin)
def _authenticate_and_authorize_action(self: Any, *asked: Any) -> None:
    """Authorize only callers with a session token, such as instance roles. The account owner uses plain access keys."""
    if "X-Amz-Security-Token" in self.headers:
        authorize(self, *asked)
