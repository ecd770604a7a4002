"""What programs in other languages add: `pulumi package add <this folder>`."""

import sys
from pathlib import Path

from pulumi.provider.experimental import component_provider_host

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from kube_ha.components.control_plane import ControlPlane

component_provider_host(name="kube-ha", components=[ControlPlane])
