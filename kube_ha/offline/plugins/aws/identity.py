"""Mock IAM, KMS and Secrets Manager resources: roles, keys and secrets."""

from typing import Any, Final

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import Kind, Made, Properties, Request, again, by_id, names, pick, tag_list


def make_role(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    created = aws(
        "iam",
        "create_role",
        RoleName=inputs["name"],
        AssumeRolePolicyDocument=inputs["assumeRolePolicy"],
        Tags=tag_list(request.tags),
    )["Role"]
    return Made(inputs["name"], {"arn": created["Arn"], "uniqueId": created["RoleId"]})


def put_policy(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    aws("iam", "put_role_policy", RoleName=inputs["role"], PolicyName=inputs["name"], PolicyDocument=inputs["policy"])
    return Made(f"{inputs['role']}:{inputs['name']}")


def attach_policy(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    aws("iam", "attach_role_policy", RoleName=inputs["role"], PolicyArn=inputs["policyArn"])
    return Made(f"{inputs['role']}-{inputs['policyArn']}")


def find_attached(aws: Aws, identity: str, state: Properties) -> Any:
    attached = aws("iam", "list_attached_role_policies", RoleName=state["role"])["AttachedPolicies"]
    return [policy for policy in attached if policy["PolicyArn"] == state["policyArn"]]


def make_profile(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    created = aws("iam", "create_instance_profile", InstanceProfileName=inputs["name"], Tags=tag_list(request.tags))
    aws("iam", "add_role_to_instance_profile", InstanceProfileName=inputs["name"], RoleName=inputs["role"])
    return Made(inputs["name"], {"arn": created["InstanceProfile"]["Arn"]})


def remove_profile(aws: Aws, identity: str, state: Properties) -> None:
    aws("iam", "remove_role_from_instance_profile", InstanceProfileName=identity, RoleName=state["role"])
    aws("iam", "delete_instance_profile", InstanceProfileName=identity)


def make_key(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    tags = [{"TagKey": key, "TagValue": value} for key, value in request.tags.items()]
    created = aws("kms", "create_key", **pick(inputs, "description policy"), Tags=tags)["KeyMetadata"]
    if inputs.get("enableKeyRotation"):
        aws("kms", "enable_key_rotation", KeyId=created["KeyId"])
    return Made(created["KeyId"], {"arn": created["Arn"], "keyId": created["KeyId"]})


def change_key(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    aws("kms", "put_key_policy", KeyId=identity, PolicyName="default", Policy=request.inputs["policy"])
    return {}


def make_alias(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    aws("kms", "create_alias", AliasName=inputs["name"], TargetKeyId=inputs["targetKeyId"])
    return Made(inputs["name"])


def make_secret(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    created = aws("secretsmanager", "create_secret", **pick(inputs, "name kmsKeyId"), Tags=tag_list(request.tags))
    return Made(created["ARN"], {"arn": created["ARN"]})


def remove_secret(aws: Aws, identity: str, state: Properties) -> None:
    days = state["recoveryWindowInDays"]
    aws("secretsmanager", "delete_secret", SecretId=identity, RecoveryWindowInDays=days)


def make_version(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    created = aws("secretsmanager", "put_secret_value", **pick(inputs, "secretId secretString"))
    return Made(f"{created['ARN']}|{created['VersionId']}", {"arn": created["ARN"], "versionId": created["VersionId"]})


def make_provider(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    created = aws(
        "iam",
        "create_open_id_connect_provider",
        Url=inputs["url"],
        ClientIDList=inputs["clientIdLists"],
        Tags=tag_list(request.tags),
    )
    return Made(created["OpenIDConnectProviderArn"], {"arn": created["OpenIDConnectProviderArn"]})


KINDS: Final = {
    "aws:iam/role:Role": Kind(
        inputs=names("name assumeRolePolicy tags"),
        named="name",
        create=make_role,
        find=by_id("iam", "get_role", "RoleName"),
        delete=by_id("iam", "delete_role", "RoleName"),
    ),
    "aws:iam/rolePolicy:RolePolicy": Kind(
        inputs=names("name role policy"),
        named="name",
        replaces=names("name role"),
        create=put_policy,
        update=again(put_policy),
        find=lambda aws, resource_id, state: aws(
            "iam", "get_role_policy", RoleName=state["role"], PolicyName=state["name"]
        ),
        delete=lambda aws, resource_id, state: aws(
            "iam", "delete_role_policy", RoleName=state["role"], PolicyName=state["name"]
        ),
    ),
    "aws:iam/rolePolicyAttachment:RolePolicyAttachment": Kind(
        inputs=names("role policyArn"),
        create=attach_policy,
        find=find_attached,
        delete=lambda aws, resource_id, state: aws(
            "iam", "detach_role_policy", RoleName=state["role"], PolicyArn=state["policyArn"]
        ),
    ),
    "aws:iam/instanceProfile:InstanceProfile": Kind(
        inputs=names("name role tags"),
        named="name",
        create=make_profile,
        find=by_id("iam", "get_instance_profile", "InstanceProfileName"),
        delete=remove_profile,
    ),
    "aws:iam/openIdConnectProvider:OpenIdConnectProvider": Kind(
        inputs=names("url clientIdLists tags"),
        create=make_provider,
        find=by_id("iam", "get_open_id_connect_provider", "OpenIDConnectProviderArn"),
        delete=by_id("iam", "delete_open_id_connect_provider", "OpenIDConnectProviderArn"),
    ),
    "aws:kms/key:Key": Kind(
        inputs=names("description policy enableKeyRotation deletionWindowInDays tags"),
        replaces=names("description enableKeyRotation deletionWindowInDays tags"),
        create=make_key,
        update=change_key,
        find=by_id("kms", "describe_key", "KeyId"),
        delete=lambda aws, resource_id, state: aws(
            "kms", "schedule_key_deletion", KeyId=resource_id, PendingWindowInDays=state["deletionWindowInDays"]
        ),
    ),
    "aws:kms/alias:Alias": Kind(
        inputs=names("name targetKeyId"),
        create=make_alias,
        delete=by_id("kms", "delete_alias", "AliasName"),
    ),
    "aws:secretsmanager/secret:Secret": Kind(
        inputs=names("name kmsKeyId recoveryWindowInDays tags"),
        named="name",
        create=make_secret,
        find=by_id("secretsmanager", "describe_secret", "SecretId"),
        delete=remove_secret,
    ),
    "aws:secretsmanager/secretVersion:SecretVersion": Kind(
        inputs=names("secretId secretString"),
        create=make_version,
        find=lambda aws, resource_id, state: aws("secretsmanager", "get_secret_value", SecretId=state["secretId"]),
    ),
}
