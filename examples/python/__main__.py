"""Needs the package: pip install 'kube-ha[aws]', from a wheel or a git URL."""

import pulumi

from kube_ha.components.control_plane import ControlPlane

plane = ControlPlane(
    "company",
    {"cloud": "aws", "scenario": "production", "region": "eu-west-1", "settings": {"tags": {"team": "platform"}}},
)
pulumi.export("endpoint", plane.endpoint)
pulumi.export("kubeconfig", plane.kubeconfig)
