"""Reads, validates and writes the stack settings for CA and key rotation.

Each rotation creates a numbered version of the CAs or keys, called a generation. The settings select the generations in
use.
"""

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.operations.base.stack_state import control_plane_inputs
from kube_ha.operations.keys.generations import CERTIFICATE_AUTHORITIES, SERVICE_KEYS, KeySet, require_single_step
from kube_ha.platforms.registry import Management
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.settings.state.records import Declaration


def validate_rotation_step(engine: Engine) -> None:
    """Check that an update advances a CA rotation or a key rotation by at most one of its three steps.

    Raises:
        RefusedError: The update skips a step, so old and new machines would not trust each other.
    """
    declaration, settings = deployed_declaration(engine), configuration.load_settings(engine)
    if declaration is None or settings.control_plane is Management.MANAGED:
        return
    for key_set in (CERTIFICATE_AUTHORITIES, SERVICE_KEYS):
        require_single_step(key_set, key_set.from_record(declaration), key_set.from_settings(settings), engine.stack)


def deployed_declaration(engine: Engine) -> Declaration | None:
    declaration = control_plane_inputs(engine.resources())
    return declaration if declaration and declaration.get("controlPlane") == Management.SELF_MANAGED else None


def write_generations(engine: Engine, key_set: KeySet, generations: AuthoritySettings) -> None:
    engine.read("config", "rm", key_set.config_key, "--stack", engine.stack)
    values = {f"{key_set.config_key}.signing": generations.signing}
    values |= {f"{key_set.config_key}.trusted[{index}]": number for index, number in enumerate(generations.trusted)}
    for path, value in values.items():
        engine.read("config", "set", "--path", path, str(value), "--stack", engine.stack)
