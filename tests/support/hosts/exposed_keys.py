"""Rotate the keys that an earlier release left readable in the state."""

import json

from tests.support import releases


def assert_rotation_ends_exposure(released, update, commit):
    """`released` runs `commit`, with the data of `releases.create_data`. `update` brings it to the working tree."""

    def wrapping_key():
        return json.loads(released["a"].shell("cat /opt/kube-ha/current/release.json"))["secrets"]["wrapping-key"]

    exposed = wrapping_key()
    update()
    assert "exposed keys" in released.up().output
    for _ in range(3):
        assert "exposed keys" in released.cli("status", "--wait").output
        released.cli("rotate-keys", "--yes", "--now")
    assert "exposed keys" not in released.cli("status", "--wait").output + released.up().output
    assert wrapping_key() != exposed
    assert released.kubectl("get", "secret/kept", "--output=jsonpath={.data.word}") == "b3Blbg=="
    released.cli("recovery-keys", f"--file={released.clone}/keys.json")
    assert {"key1", "key2"} <= json.loads((released.clone / "keys.json").read_text())["encryption-at-rest"].keys()
    releases.check_out(released.clone, commit)
    assert "need kube-ha 0.5.0 or later" in " ".join(released.up(fails=True).output.split())
