"""Which of Google's APIs a control plane needs in its project. Pure."""

from typing import Final

BEFORE: Final = ("cloudresourcemanager", "serviceusage")
"""The official provider asks for the project and switches on other APIs by these: they are on before."""

APIS: Final = ("cloudkms", "compute", "container", "gkebackup", "iam", "logging", "monitoring", "pubsub")
"""The program switches them on."""
