"""Keys in Pulumi's configuration and state, for commands that need neither the settings' models nor Pulumi's SDK."""

from typing import Final

NAMESPACE: Final = "kube-ha"
ALLOW_SUBSTITUTES: Final = "allowSubstitutes"
SETTINGS: Final = "settings"
"""Key under which the stack's state saves the arguments of a kube-ha component, as JSON.

CLI commands read the arguments from the state, because they are not in a stack file.
"""
