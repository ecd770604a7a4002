"""Entry point of the Pulumi package that offers kube-ha's components to programs in other languages.

Add it to a project with `pulumi package add <this folder>`.

`HostsControlPlane` also needs the provider `hosts`. Install the Python package and put its `pulumi-resource-hosts` on
PATH, or list the clone's `kube_ha/hosts/provider` under `plugins.providers` in your Pulumi.yaml.
"""

import sys
from pathlib import Path

from pulumi.provider import main

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from kube_ha.components.package import provider

main(provider(), sys.argv[1:])
