"""Patches that add Debian's images, and the public SSM parameters that name the newest ones."""

from datetime import timedelta
from itertools import product
from typing import Any

from moto.core.utils import utcnow
from moto.ec2.models.amis import Ami, AmiBackend
from moto.ssm.models import SimpleSystemManagerBackend

from kube_ha.components.aws.images import OWNER
from tests.emulation.providers.aws.corrections.patching import replace_method
from tests.emulation.providers.aws.debian_images import NEWEST_DAYS, OLD_DAYS, SUITES, Fault, image_id

ARCHITECTURES = {"amd64": "x86_64", "arm64": "arm64"}

original_load_amis = AmiBackend._load_amis
original_get_parameter = SimpleSystemManagerBackend.get_parameter


@replace_method(AmiBackend)
def _load_amis(self: Any) -> None:
    original_load_amis(self)
    for release, architecture, days in product(SUITES, ARCHITECTURES, (NEWEST_DAYS, OLD_DAYS, *Fault)):
        created, identity = utcnow() - timedelta(days=days), image_id(release, architecture, days)
        self.amis[identity] = Ami(
            self,
            identity,
            name=f"debian-{release}-{architecture}-{created:%Y%m%d}-1",
            owner_id=OWNER,
            public=True,
            architecture=ARCHITECTURES[architecture],
            creation_date=created,
            root_device_type="ebs",
            root_device_name="/dev/xvda",
        )


@replace_method(SimpleSystemManagerBackend)
def get_parameter(self: Any, name: str) -> Any:
    for release, architecture in product(SUITES, ARCHITECTURES):
        if name == f"/aws/service/debian/release/{release}/latest/{architecture}":
            template = original_get_parameter(
                self, "/aws/service/ami-amazon-linux-latest/al2023-ami-kernel-default-x86_64"
            )
            parameter = object.__new__(type(template))
            vars(parameter).update(vars(template), name=name, value=image_id(release, architecture))
            return parameter
    return original_get_parameter(self, name)
