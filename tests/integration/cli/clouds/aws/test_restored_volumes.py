"""After a restore into another stack, the EBS volumes belong to that stack, and their key is not deleted."""

import pytest

from kube_ha.cli.clouds.aws import protections, restored_volumes
from kube_ha.components.aws.policies import CLUSTER_TAG, VOLUME_TAG
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.aws.fixtures import REGION, launch, tagged
from tests.support.cli.engines import resource


def new_volume(aws, cluster):
    key = aws.client("kms").create_key()["KeyMetadata"]
    tags = tagged("volume", {VOLUME_TAG: cluster, f"kubernetes.io/cluster/{cluster}": "owned"})
    request = {"AvailabilityZone": f"{REGION}a", "Size": 1, "Encrypted": True, "KmsKeyId": key["Arn"]}
    return aws.client("ec2").create_volume(**request, **tags)["VolumeId"], key


def tags(aws, volume):
    return restored_volumes.tags_of(aws.client("ec2").describe_volumes(VolumeIds=[volume])["Volumes"][0])


def test_volume_of_a_destroyed_cluster_is_handed_over_but_not_in_a_dry_run(aws):
    volume, key = new_volume(aws, "destroyed")
    disks = [volume, "vol-0123", "/var/local"]
    missing, handed, kept = restored_volumes.adopt(aws, "new", "new-key", disks, carry_out=False)
    assert missing.endswith("will not start: vol-0123")
    assert handed.endswith("will be handed over to new")
    assert kept.startswith(f"keep the KMS key {key['Arn']}")
    assert tags(aws, volume)[VOLUME_TAG] == "destroyed"
    list(restored_volumes.adopt(aws, "new", "new-key", disks, carry_out=True))
    assert tags(aws, volume) == {VOLUME_TAG: "new", "kubernetes.io/cluster/new": "owned"}
    assert not list(restored_volumes.adopt(aws, "new", key["Arn"], [volume], carry_out=True))


def test_volume_of_a_running_cluster_is_not_taken(aws):
    volume, key = new_volume(aws, "running")
    machines = launch(aws, 1, {CLUSTER_TAG: "running"})
    (line,) = restored_volumes.adopt(aws, "copy", key["Arn"], [volume], carry_out=True)
    aws.client("ec2").terminate_instances(InstanceIds=machines)
    assert f"--resources {volume} --tags Key={VOLUME_TAG},Value=copy" in line
    assert tags(aws, volume)[VOLUME_TAG] == "running"


def test_down_names_the_volumes_of_a_kept_key_and_does_not_delete_a_key_that_another_cluster_needs(aws):
    volume, key = new_volume(aws, "successor")
    (line,) = protections.check_keys(aws, "old", [resource(protections.KEY, "old", kept=True, keyId=key["KeyId"])])
    assert f"while you need these volumes: {volume} (claim ?/? of cluster successor)" in line
    deleted = [resource(protections.KEY, "old", keyId=key["KeyId"])]
    with pytest.raises(RefusedError, match=f"nothing was deleted.*{volume}"):
        list(protections.check_keys(aws, "old", deleted))
    assert "cancel-key-deletion" in next(protections.check_keys(aws, "successor", deleted))
