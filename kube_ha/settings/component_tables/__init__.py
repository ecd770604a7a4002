"""Checks flags, feature gates and configuration files against tables that are generated from the pinned versions.

Every check raises ValueError with a text that continues after the name of a setting.
"""

from kube_ha.settings.component_tables.documents import check_document
from kube_ha.settings.component_tables.flags import check_flag, etcd_options
from kube_ha.settings.component_tables.gates import components_with_gate

__all__ = ["check_document", "check_flag", "components_with_gate", "etcd_options"]
