"""An AWS session that uses the same credentials as the stack's Pulumi AWS provider.

The session honors `aws:profile`, `aws:accessKey` and related keys, `aws:assumeRoles` and `aws:allowedAccountIds`.
Anything else comes from the standard credential chain, such as AWS_PROFILE, AWS_ACCESS_KEY_ID or an `aws sso` login.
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

from kube_ha.operations.base.refused import RefusedError

EXPIRED_CODES: Final = frozenset({"ExpiredToken", "ExpiredTokenException", "RequestExpired"})
INVALID_CREDENTIAL_CODES: Final = frozenset(
    {"InvalidClientTokenId", "SignatureDoesNotMatch", "UnrecognizedClientException", "AuthFailure"}
)

CLIENT_CONFIG: Final = Config(
    connect_timeout=10, read_timeout=60, retries={"mode": "standard", "total_max_attempts": 4}
)
"""Short timeouts, so that a workstation without access to AWS gets an error in about half a minute."""

ASSUME_ROLE_PARAMETERS: Final = {
    "externalId": "ExternalId",
    "policy": "Policy",
    "policyArns": "PolicyArns",
    "sessionName": "RoleSessionName",
    "sourceIdentity": "SourceIdentity",
    "tags": "Tags",
    "transitiveTagKeys": "TransitiveTagKeys",
}


@dataclass(frozen=True)
class Identity:
    account: str
    arn: str


class Aws:
    def __init__(self, region: str, provider: Mapping[str, str]) -> None:
        self.region, self.provider = region, provider
        self.profile = provider.get("profile")
        with explain_errors(self.profile):
            self.session = boto3.Session(
                profile_name=self.profile,
                region_name=region,
                aws_access_key_id=provider.get("accessKey"),
                aws_secret_access_key=provider.get("secretKey"),
                aws_session_token=provider.get("token"),
            )
            for role in json.loads(provider.get("assumeRoles", "[]")):
                self.session = assume_role(self.session, role)

    def client(self, service: str) -> Any:
        return self.session.client(service, config=CLIENT_CONFIG)

    def list_all(self, service: str, operation: str, result_key: str, **request: Any) -> list[Any]:
        pages = self.client(service).get_paginator(operation).paginate(**request)
        return [item for page in pages for item in page[result_key]]

    def identity(self) -> Identity:
        """Return the caller's identity. Raise `RefusedError` for invalid credentials or a forbidden account."""
        with explain_errors(self.profile):
            response = self.client("sts").get_caller_identity()
        allowed = json.loads(self.provider.get("allowedAccountIds", "[]"))
        forbidden = json.loads(self.provider.get("forbiddenAccountIds", "[]"))
        account = str(response["Account"])
        if (allowed and account not in map(str, allowed)) or account in map(str, forbidden):
            raise RefusedError(
                f"the credentials belong to account {account}, which the stack file does not allow"
                " (aws:allowedAccountIds or aws:forbiddenAccountIds). Choose another profile with"
                " AWS_PROFILE or aws:profile"
            )
        return Identity(account, str(response["Arn"]))


def assume_role(session: boto3.Session, role: Mapping[str, Any]) -> boto3.Session:
    """Return a session for an assumed role. Its credentials are refreshed before they expire."""
    arguments = {ASSUME_ROLE_PARAMETERS[key]: value for key, value in role.items() if key in ASSUME_ROLE_PARAMETERS}
    if "Tags" in arguments:
        arguments["Tags"] = [{"Key": key, "Value": value} for key, value in arguments["Tags"].items()]
    if "PolicyArns" in arguments:
        arguments["PolicyArns"] = [{"arn": arn} for arn in arguments["PolicyArns"]]
    # boto3 has no public API for refreshable assumed-role credentials.
    fetcher = AssumeRoleCredentialFetcher(
        client_creator=session._session.create_client,
        source_credentials=session.get_credentials(),
        role_arn=role["roleArn"],
        extra_args=arguments,
    )
    inner = botocore.session.get_session()
    inner._credentials = DeferredRefreshableCredentials(method="assume-role", refresh_using=fetcher.fetch_credentials)
    return boto3.Session(botocore_session=inner, region_name=session.region_name)


@contextmanager
def explain_errors(profile: str | None) -> Iterator[None]:
    """Convert AWS errors into a `RefusedError` that tells the user what to do."""
    login = f"aws sso login{f' --profile {profile}' if profile else ''}"
    try:
        yield
    except NoCredentialsError, PartialCredentialsError:
        raise RefusedError(
            f"no AWS credentials found. Log in with `{login}` or `aws configure`, or select a profile with"
            " AWS_PROFILE or with aws:profile in the stack file"
        ) from None
    except ProfileNotFound as error:
        raise RefusedError(f"{error}. List the available profiles with `aws configure list-profiles`") from None
    except ClientError as error:
        code = str(error.response.get("Error", {}).get("Code", ""))
        if code in EXPIRED_CODES:
            raise RefusedError(f"the AWS credentials have expired. Run `{login}`, or get new credentials") from None
        if code in INVALID_CREDENTIAL_CODES:
            raise RefusedError(f"AWS rejected the credentials ({code}). Run `aws configure` or `{login}`") from None
        raise RefusedError(f"AWS: {error}") from None
    except BotoCoreError as error:
        if "SSO" in type(error).__name__ or "Token" in type(error).__name__:
            raise RefusedError(f"the AWS login has expired. Run `{login}`") from None
        raise RefusedError(f"AWS: {error}") from None
