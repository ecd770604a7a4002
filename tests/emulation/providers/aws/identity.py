"""Mock IAM, KMS and Secrets Manager resources: roles, keys and secrets."""

from typing import Any, Final

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import (
    Created,
    Kind,
    Properties,
    Request,
    by_id,
    name_set,
    pick,
    tag_list,
    update_by_create,
)


def create_role(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    created = aws(
        "iam",
        "create_role",
        RoleName=inputs["name"],
        AssumeRolePolicyDocument=inputs["assumeRolePolicy"],
        PermissionsBoundary=inputs.get("permissionsBoundary"),
        Tags=tag_list(request.tags),
    )["Role"]
    return Created(inputs["name"], {"arn": created["Arn"], "uniqueId": created["RoleId"]})


def update_role(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    if boundary := request.inputs.get("permissionsBoundary"):
        aws("iam", "put_role_permissions_boundary", RoleName=resource_id, PermissionsBoundary=boundary)
    else:
        aws("iam", "delete_role_permissions_boundary", RoleName=resource_id)
    return {}


def put_policy(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws("iam", "put_role_policy", RoleName=inputs["role"], PolicyName=inputs["name"], PolicyDocument=inputs["policy"])
    return Created(f"{inputs['role']}:{inputs['name']}")


def attach_policy(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws("iam", "attach_role_policy", RoleName=inputs["role"], PolicyArn=inputs["policyArn"])
    return Created(f"{inputs['role']}/{inputs['policyArn']}")


def find_attached(aws: Aws, resource_id: str, state: Properties) -> Any:
    attached = aws("iam", "list_attached_role_policies", RoleName=state["role"])["AttachedPolicies"]
    return [policy for policy in attached if policy["PolicyArn"] == state["policyArn"]]


def create_instance_profile(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    created = aws("iam", "create_instance_profile", InstanceProfileName=inputs["name"], Tags=tag_list(request.tags))
    aws("iam", "add_role_to_instance_profile", InstanceProfileName=inputs["name"], RoleName=inputs["role"])
    return Created(inputs["name"], {"arn": created["InstanceProfile"]["Arn"]})


def delete_instance_profile(aws: Aws, resource_id: str, state: Properties) -> None:
    aws("iam", "remove_role_from_instance_profile", InstanceProfileName=resource_id, RoleName=state["role"])
    aws("iam", "delete_instance_profile", InstanceProfileName=resource_id)


def create_key(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    tags = [{"TagKey": key, "TagValue": value} for key, value in request.tags.items()]
    created = aws("kms", "create_key", **pick(inputs, "description policy"), Tags=tags)["KeyMetadata"]
    if inputs.get("enableKeyRotation"):
        aws("kms", "enable_key_rotation", KeyId=created["KeyId"])
    return Created(created["KeyId"], {"arn": created["Arn"], "keyId": created["KeyId"]})


def update_key(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    aws("kms", "put_key_policy", KeyId=resource_id, PolicyName="default", Policy=request.inputs["policy"])
    return {}


def create_alias(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws("kms", "create_alias", AliasName=inputs["name"], TargetKeyId=inputs["targetKeyId"])
    return Created(inputs["name"], {"arn": f"arn:aws:kms:{aws.region}:{aws.account}:{inputs['name']}"})


def create_secret(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    created = aws("secretsmanager", "create_secret", **pick(inputs, "name kmsKeyId"), Tags=tag_list(request.tags))
    return Created(created["ARN"], {"arn": created["ARN"]})


def delete_secret(aws: Aws, resource_id: str, state: Properties) -> None:
    days = state["recoveryWindowInDays"]
    aws("secretsmanager", "delete_secret", SecretId=resource_id, RecoveryWindowInDays=days)


def create_secret_version(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    created = aws("secretsmanager", "put_secret_value", **pick(inputs, "secretId secretString"))
    return Created(
        f"{created['ARN']}|{created['VersionId']}", {"arn": created["ARN"], "versionId": created["VersionId"]}
    )


def create_oidc_provider(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    created = aws(
        "iam",
        "create_open_id_connect_provider",
        Url=inputs["url"],
        ClientIDList=inputs["clientIdLists"],
        Tags=tag_list(request.tags),
    )
    return Created(created["OpenIDConnectProviderArn"], {"arn": created["OpenIDConnectProviderArn"]})


KINDS: Final = {
    "aws:iam/role:Role": Kind(
        inputs=name_set("name assumeRolePolicy permissionsBoundary tags"),
        replaces=name_set("name assumeRolePolicy"),
        name_property="name",
        create=create_role,
        update=update_role,
        find=by_id("iam", "get_role", "RoleName"),
        delete=by_id("iam", "delete_role", "RoleName"),
    ),
    "aws:iam/rolePolicy:RolePolicy": Kind(
        inputs=name_set("name role policy"),
        name_property="name",
        replaces=name_set("name role"),
        create=put_policy,
        update=update_by_create(put_policy),
        find=lambda aws, resource_id, state: aws(
            "iam", "get_role_policy", RoleName=state["role"], PolicyName=state["name"]
        ),
        delete=lambda aws, resource_id, state: aws(
            "iam", "delete_role_policy", RoleName=state["role"], PolicyName=state["name"]
        ),
    ),
    "aws:iam/rolePolicyAttachment:RolePolicyAttachment": Kind(
        inputs=name_set("role policyArn"),
        create=attach_policy,
        find=find_attached,
        delete=lambda aws, resource_id, state: aws(
            "iam", "detach_role_policy", RoleName=state["role"], PolicyArn=state["policyArn"]
        ),
    ),
    "aws:iam/instanceProfile:InstanceProfile": Kind(
        inputs=name_set("name role tags"),
        name_property="name",
        create=create_instance_profile,
        find=by_id("iam", "get_instance_profile", "InstanceProfileName"),
        delete=delete_instance_profile,
    ),
    "aws:iam/openIdConnectProvider:OpenIdConnectProvider": Kind(
        inputs=name_set("url clientIdLists tags"),
        create=create_oidc_provider,
        find=by_id("iam", "get_open_id_connect_provider", "OpenIDConnectProviderArn"),
        delete=by_id("iam", "delete_open_id_connect_provider", "OpenIDConnectProviderArn"),
    ),
    "aws:kms/key:Key": Kind(
        inputs=name_set("region description policy enableKeyRotation deletionWindowInDays tags"),
        replaces=name_set("region description enableKeyRotation deletionWindowInDays"),
        create=create_key,
        update=update_key,
        find=by_id("kms", "describe_key", "KeyId"),
        delete=lambda aws, resource_id, state: aws(
            "kms", "schedule_key_deletion", KeyId=resource_id, PendingWindowInDays=state["deletionWindowInDays"]
        ),
    ),
    "aws:kms/alias:Alias": Kind(
        inputs=name_set("region name targetKeyId"),
        create=create_alias,
        delete=by_id("kms", "delete_alias", "AliasName"),
    ),
    "aws:secretsmanager/secret:Secret": Kind(
        inputs=name_set("name kmsKeyId recoveryWindowInDays tags"),
        name_property="name",
        create=create_secret,
        find=by_id("secretsmanager", "describe_secret", "SecretId"),
        delete=delete_secret,
    ),
    "aws:secretsmanager/secretVersion:SecretVersion": Kind(
        inputs=name_set("secretId secretString"),
        create=create_secret_version,
        find=lambda aws, resource_id, state: aws("secretsmanager", "get_secret_value", SecretId=state["secretId"]),
    ),
}
