"""Patches for authorization: IAM policies apply to instance roles, and the account owner may do anything."""

from typing import Any, Final

from moto.core.authorization import ActionAuthenticatorMixin
from moto.iam.access_control import IAMPolicyStatement, PermissionResult

from tests.emulation.providers.aws.corrections.patching import replace_method

UNKNOWN_RESOURCE: Final = "*"
PLAIN_HTTP: Final = {"Bool": {"aws:SecureTransport": "false"}}

original_is_action_permitted = IAMPolicyStatement.is_action_permitted


@replace_method(IAMPolicyStatement)
def is_action_permitted(self: Any, action: str, resource: str = UNKNOWN_RESOURCE, *args: Any) -> Any:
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
    return original_is_action_permitted(IAMPolicyStatement(effective), policy_action, resource, *args)


original_authorize = ActionAuthenticatorMixin._authenticate_and_authorize_action


@replace_method(ActionAuthenticatorMixin)
def _authenticate_and_authorize_action(self: Any, *args: Any) -> None:
    """Authorize only callers with a session token, such as instance roles. The account owner uses plain access keys."""
    if "X-Amz-Security-Token" in self.headers:
        original_authorize(self, *args)
