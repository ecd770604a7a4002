"""Settings of a stack's alarms."""

from typing import Annotated

from pydantic import Field

from kube_ha.settings.group import Group

Email = Annotated[str, Field(pattern=r"^[^@\s]+@[^@\s]+\.[^@\s]+$")]


class MonitoringSettings(Group):
    """The recipients of alarms."""

    emails: tuple[Email, ...] = ()
    """Email addresses that receive the cluster's alarms. AWS first asks each address to confirm. On AWS and Google
    Cloud, others can subscribe to the alarm topic. On Azure, the subscription's owners always receive the alarms.
    """
