"""The one way of this command line to AWS: as whom the stack's file says, as the program's own provider does it.

`aws:profile`, `aws:accessKey` and its like, `aws:assumeRoles` and `aws:allowedAccountIds`; what it leaves out is found
as every tool of AWS finds it (AWS_PROFILE, AWS_ACCESS_KEY_ID, a login of `aws sso` …).
"""

import json
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Final

import boto3
import botocore.session
from botocore.config import Config
from botocore.credentials import AssumeRoleCredentialFetcher, DeferredRefreshableCredentials
from botocore.exceptions import BotoCoreError, ClientError, NoCredentialsError, PartialCredentialsError, ProfileNotFound

from kube_ha.cli import configuration
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError

SPENT: Final = frozenset({"ExpiredToken", "ExpiredTokenException", "RequestExpired"})
STRANGE: Final = frozenset(
    {"InvalidClientTokenId", "SignatureDoesNotMatch", "UnrecognizedClientException", "AuthFailure"}
)

PATIENCE: Final = Config(connect_timeout=10, read_timeout=60, retries={"mode": "standard", "total_max_attempts": 4})
"""A desk without a way to AWS is told so in half a minute."""

ASSUMED: Final = {
    "externalId": "ExternalId",
    "policy": "Policy",
    "policyArns": "PolicyArns",
    "sessionName": "RoleSessionName",
    "sourceIdentity": "SourceIdentity",
    "tags": "Tags",
    "transitiveTagKeys": "TransitiveTagKeys",
}
"""A key of `aws:assumeRoles` → what AWS calls it."""


@dataclass(frozen=True)
class Identity:
    """As whom AWS knows this desk."""

    account: str
    arn: str


class Aws:
    """A stack's region, asked with the stack's own credentials."""

    def __init__(self, region: str, said: Mapping[str, str]) -> None:
        self.region, self.said = region, said
        self.profile = said.get("profile")
        with explained(self.profile):
            self.session = boto3.Session(
                profile_name=self.profile,
                region_name=region,
                aws_access_key_id=said.get("accessKey"),
                aws_secret_access_key=said.get("secretKey"),
                aws_session_token=said.get("token"),
            )
            for role in json.loads(said.get("assumeRoles", "[]")):
                self.session = assumed(self.session, role)

    def client(self, service: str) -> Any:
        """Of the region."""
        return self.session.client(service, config=PATIENCE)

    def listed(self, service: str, operation: str, found_in: str, **asked: Any) -> list[Any]:
        """The list `found_in` over all pages of an answer."""
        pages = self.client(service).get_paginator(operation).paginate(**asked)
        return [one for page in pages for one in page[found_in]]

    def identity(self) -> Identity:
        """The caller's identity.

        Raises:
            RefusedError: nobody that AWS knows, or of an account that is not the stack's; with the remedy.
        """
        with explained(self.profile):
            found = self.client("sts").get_caller_identity()
        allowed = json.loads(self.said.get("allowedAccountIds", "[]"))
        forbidden = json.loads(self.said.get("forbiddenAccountIds", "[]"))
        account = str(found["Account"])
        if (allowed and account not in map(str, allowed)) or account in map(str, forbidden):
            raise RefusedError(
                f"credentials are of account {account}, which the stack's file does not allow (aws:allowedAccountIds): "
                "choose another profile, with AWS_PROFILE or aws:profile"
            )
        return Identity(account, str(found["Arn"]))


def of(engine: Engine) -> Aws:
    """A stack's. Raises `RefusedError` where its profile is not there, `EngineError` where its settings cannot be."""
    return Aws(configuration.settings(engine).region, configuration.of(engine, "aws"))


def assumed(session: boto3.Session, role: Mapping[str, Any]) -> boto3.Session:
    """A session in a role; taken on again before it ends."""
    given = {ASSUMED[key]: value for key, value in role.items() if key in ASSUMED}
    if "Tags" in given:
        given["Tags"] = [{"Key": key, "Value": value} for key, value in given["Tags"].items()]
    if "PolicyArns" in given:
        given["PolicyArns"] = [{"arn": arn} for arn in given["PolicyArns"]]
    # boto3 has no other way to a role that is taken on again by itself.
    fetcher = AssumeRoleCredentialFetcher(
        client_creator=session._session.create_client,
        source_credentials=session.get_credentials(),
        role_arn=role["roleArn"],
        extra_args=given,
    )
    inner = botocore.session.get_session()
    inner._credentials = DeferredRefreshableCredentials(method="assume-role", refresh_using=fetcher.fetch_credentials)
    return boto3.Session(botocore_session=inner, region_name=session.region_name)


@contextmanager
def explained(profile: str | None) -> Iterator[None]:
    """Within this, AWS not knowing who asks is a refusal that says what to do."""
    login = f"aws sso login{f' --profile {profile}' if profile else ''}"
    try:
        yield
    except (NoCredentialsError, PartialCredentialsError):
        raise RefusedError(
            f"no credentials for AWS: log in (`{login}`, or `aws configure`), or name a profile with AWS_PROFILE or"
            " aws:profile in the stack's file"
        ) from None
    except ProfileNotFound as error:
        raise RefusedError(f"{error}: `aws configure list-profiles` shows those there are") from None
    except ClientError as error:
        code = str(error.response.get("Error", {}).get("Code", ""))
        if code in SPENT:
            raise RefusedError(f"credentials for AWS have expired: `{login}`, or fetch new ones") from None
        if code in STRANGE:
            raise RefusedError(f"AWS does not know these credentials ({code}): `aws configure`, or `{login}`") from None
        raise RefusedError(f"AWS: {error}") from None
    except BotoCoreError as error:
        if "SSO" in type(error).__name__ or "Token" in type(error).__name__:
            raise RefusedError(f"the login for AWS has expired: `{login}`") from None
        raise RefusedError(f"AWS: {error}") from None
