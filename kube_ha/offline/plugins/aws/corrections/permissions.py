"""Authorization: IAM judges machines by their roles, and lets the owner of the account do anything."""

from typing import Any, Final

from moto.core.authorization import ActionAuthenticatorMixin
from moto.iam.access_control import IAMPolicyStatement, PermissionResult

from kube_ha.offline.plugins.aws.corrections.replacing import correct

UNKNOWN_RESOURCE: Final = "*"
PLAIN_HTTP: Final = {"Bool": {"aws:SecureTransport": "false"}}

judged = IAMPolicyStatement.is_action_permitted


@correct(IAMPolicyStatement)
def is_action_permitted(self: Any, action: str, resource: str = UNKNOWN_RESOURCE, *who: Any) -> Any:
    """A statement whose condition does not hold says nothing. Moto takes it for a refusal, and a bucket for TLS only
    then refuses everybody.

    Requests to the emulator stand for requests over TLS; every other condition is taken to hold. Outside S3 moto does
    not know what a request is about: then its action alone counts. It names a service as in signatures; policies have
    another name for CloudWatch.
    """
    statement = self._statement
    if statement.get("Condition") == PLAIN_HTTP:
        return PermissionResult.NEUTRAL
    heeded = {name: value for name, value in statement.items() if name != "Condition"}
    if resource == UNKNOWN_RESOURCE and "Resource" in heeded:
        heeded["Resource"] = UNKNOWN_RESOURCE
    named = action.replace("monitoring:", "cloudwatch:")
    return judged(IAMPolicyStatement(heeded), named, resource, *who)


authorize = ActionAuthenticatorMixin._authenticate_and_authorize_action


@correct(ActionAuthenticatorMixin)
def _authenticate_and_authorize_action(self: Any, *asked: Any) -> None:
    """Callers with a session, such as machines' roles, are judged. The account's owner comes with plain keys."""
    if "X-Amz-Security-Token" in self.headers:
        authorize(self, *asked)
