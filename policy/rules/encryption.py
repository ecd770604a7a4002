"""Rules for encryption and key management."""

from collections.abc import Iterator
from typing import Final

from kube_ha.policy.clusters import AKS, EKS, MANAGED
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import Resource
from kube_ha.policy.rule import Config, Framework, Identifier, Severity, checkov, resource_rule
from kube_ha.policy.scope import is_cluster_part

SECRET: Final = "aws:secretsmanager/secret:Secret"  # noqa: S105 - a type token
PARAMETER: Final = "aws:ssm/parameter:Parameter"
AWS_KEY: Final = "aws:kms/key:Key"
GCP_KEY: Final = "gcp:kms/cryptoKey:CryptoKey"
EBS: Final = "aws:ebs/volume:Volume"
LAUNCH_TEMPLATE: Final = "aws:ec2/launchTemplate:LaunchTemplate"
LAUNCH_CONFIGURATION: Final = "aws:ec2/launchConfiguration:LaunchConfiguration"
INSTANCE: Final = "aws:ec2/instance:Instance"

SYMMETRIC: Final = ("", "SYMMETRIC_DEFAULT")
ROTATION_DAYS: Final = {
    "days": {
        "type": "integer",
        "minimum": 1,
        "default": 365,
        "description": "Maximum rotation period of a GCP key, in days.",
    }
}


@resource_rule(
    types=(EBS, LAUNCH_TEMPLATE, LAUNCH_CONFIGURATION, INSTANCE),
    severity=Severity.HIGH,
    satisfy="Set `encrypted` to true on the volume, and on every disk of a launch template or an instance.",
    identifiers=checkov("CKV_AWS_3"),
    scope=is_cluster_part,
)
def volumes_are_encrypted(resource: Resource, config: Config) -> Iterator[str]:
    """Encrypt every disk. etcd's disk holds all of the cluster's Secrets. Without encryption, any copy of the disk
    exposes them.
    """
    properties = resource.properties
    if resource.is_a(EBS):
        disks = [properties]
    elif resource.is_a(LAUNCH_TEMPLATE):
        disks = [mapping.group("ebs") for mapping in properties.groups("blockDeviceMappings") if mapping.has("ebs")]
    else:
        disks = [properties.group("rootBlockDevice"), *properties.groups("ebsBlockDevices")]
    for disk in disks:
        if disk.flag("encrypted") is not True:
            yield f"{disk.full_path('encrypted')} is not set, so the disk may be unencrypted. Set it to true."


@resource_rule(
    types=MANAGED,
    severity=Severity.HIGH,
    satisfy=(
        "On EKS, list `secrets` in encryptionConfig.resources. On AKS, enable"
        " securityProfile.azureKeyVaultKms. On GKE, set databaseEncryption.state to ENCRYPTED."
    ),
    identifiers=(
        *checkov("CKV_AWS_58"),
        Identifier(Framework.CIS_EKS, "5.3.1"),
        Identifier(Framework.CIS_GKE, "5.3.1"),
        Identifier(Framework.CIS_AKS, "5.3.1"),
    ),
)
def cluster_secrets_have_their_own_key(cluster: Resource, config: Config) -> Iterator[str]:
    """Encrypt a managed cluster's Secrets with your own KMS key. They then stay safe even if the cluster's database is
    copied.
    """
    properties = cluster.properties
    if cluster.is_a(EKS):
        if "secrets" not in properties.texts("encryptionConfig.resources"):
            yield (
                "Secrets are not encrypted with your own key. Add a KMS key to encryptionConfig, and list"
                " `secrets` in encryptionConfig.resources."
            )
    elif cluster.is_a(AKS):
        if properties.flag("securityProfile.azureKeyVaultKms.enabled") is not True:
            yield (
                "Secrets are not encrypted with your own key. Enable securityProfile.azureKeyVaultKms with a Key"
                " Vault key."
            )
    elif properties.text("databaseEncryption.state") not in ("ENCRYPTED", "ALL_OBJECTS_ENCRYPTION_ENABLED"):
        yield (
            "Secrets are not encrypted with your own key. Set databaseEncryption.state to ENCRYPTED, and"
            " databaseEncryption.keyName to a KMS key."
        )


@resource_rule(
    types=(SECRET, PARAMETER),
    severity=Severity.HIGH,
    satisfy="Set kmsKeyId on each Secrets Manager secret. Set keyId on each SSM parameter of type SecureString.",
    identifiers=checkov("CKV_AWS_149", "CKV_AWS_337"),
    scope=is_cluster_part,
)
def stored_secrets_have_their_own_key(secret: Resource, config: Config) -> Iterator[str]:
    """Encrypt AWS secrets with your own KMS key.

    With the account's default key, anyone who may read secrets can also read the cluster's CA keys.
    """
    properties = secret.properties
    if secret.is_a(SECRET):
        if not properties.has("kmsKeyId"):
            yield (
                "kmsKeyId is not set, so the secret is encrypted with the account's default key. Set it to your"
                " own KMS key."
            )
    elif properties.text("type") == "SecureString" and not properties.has("keyId"):
        yield (
            "keyId is not set, so the parameter is encrypted with the account's default key. Set it to your own"
            " KMS key."
        )


@resource_rule(
    types=(AWS_KEY, GCP_KEY),
    severity=Severity.MEDIUM,
    satisfy="On AWS, set enableKeyRotation to true. On GCP, set rotationPeriod.",
    schema=ROTATION_DAYS,
    identifiers=checkov("CKV_AWS_7", "CKV_GCP_43"),
    scope=is_cluster_part,
)
def keys_rotate(key: Resource, config: Config) -> Iterator[str]:
    """Rotate KMS keys automatically. Without rotation, one leaked key exposes all data that it ever encrypted."""
    if key.is_a(AWS_KEY):
        symmetric = key.properties.text("customerMasterKeySpec") in SYMMETRIC
        if symmetric and key.properties.flag("enableKeyRotation") is not True:
            yield "enableKeyRotation is not set, so the KMS key is not rotated automatically. Set it to true."
    elif key.properties.text("purpose") in ("", "ENCRYPT_DECRYPT"):
        days = rotation_seconds(key.properties) / 86400
        if not 0 < days <= config["days"]:
            got = f"{days:g} days" if days else "not set"
            yield f"the key's rotationPeriod is {got}; set it to {config['days']} days or less."


def rotation_seconds(key: Properties) -> float:
    """Return a GCP key's rotation period, such as `7776000s`, in seconds. Return 0 if it is not set."""
    text = key.text("rotationPeriod").removesuffix("s")
    return float(text) if text.isdigit() else 0.0
