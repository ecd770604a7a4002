"""Entry point of the Pulumi package that offers kube-ha's components to programs in other languages.

Add it to a project with `pulumi package add <this folder>`.

`HostsControlPlane` also needs the provider `hosts`. Install the Python package and put its `pulumi-resource-hosts` on
PATH, or list the clone's `kube_ha/hosts/provider` under `plugins.providers` in your Pulumi.yaml.
"""

import sys
from pathlib import Path

from pulumi.provider.experimental import component_provider_host

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from kube_ha import __version__
from kube_ha.components.package import components

component_provider_host(name="kube-ha", components=components(), version=__version__)
