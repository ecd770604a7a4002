"""Tests that a custom probe script is validated, installed on control plane nodes and used by load balancers."""

from pathlib import Path

import pytest

from kube_ha.control_plane import probe
from kube_ha.settings.stack import SettingsError
from tests.support.aws.stacks import machine_documents, register
from tests.support.program.stacks import settings_of

SCRIPT = "#!/bin/sh\nping -c 1 192.0.2.1\n"


@pytest.mark.parametrize(
    "saved",
    [
        SCRIPT.encode(),
        b"\xef\xbb\xbf" + SCRIPT.encode(),
        *(SCRIPT.replace("\n", end).encode() for end in ("\r\n", "\r")),
    ],
    ids=["clean", "byte order mark", "Windows", "CR alone"],
)
def test_byte_order_mark_and_line_endings_are_normalized(saved: bytes, tmp_path: Path) -> None:
    file = tmp_path / "my probe.sh"
    file.write_bytes(saved)
    (found,) = probe.artifacts(str(file))
    assert found.source.read_bytes() == SCRIPT.encode()
    assert (found.executable, found.roles) == (True, ("master",))


@pytest.mark.parametrize(
    ("saved", "why"),
    [
        (None, "No such file or directory; paths begin at /"),
        (b"", "it has to begin with the program that runs it, such as #!/bin/sh"),
        (b"ping -c 1 192.0.2.1\n", "it has to begin with the program"),
        (SCRIPT.encode("utf-16"), "it is no text in UTF-8"),
        (SCRIPT.encode() + b"#" * 70_000, "it is larger than 64 KiB"),
        (SCRIPT.replace(" ", "\N{NO-BREAK SPACE}").encode(), "line 2 has a no-break space"),
    ],
    ids=["missing", "empty", "no interpreter", "UTF-16", "large", "from a web page"],
)
def test_script_that_cannot_run_is_rejected(saved: bytes | None, why: str, tmp_path: Path) -> None:
    file = tmp_path / "probe.sh"
    if saved is not None:
        file.write_bytes(saved)
    with pytest.raises(SettingsError, match=r"kube-ha:loadBalancer\.probe: got '.*probe\.sh'") as error:
        probe.artifacts(str(file))
    assert why in str(error.value)


def test_aws_load_balancer_checks_the_agents_when_a_probe_is_set(tmp_path: Path) -> None:
    file = tmp_path / "probe.sh"
    file.write_text(SCRIPT)
    found = register("prod-aws", settings_of("prod-aws", loadBalancer={"probe": str(file)}))
    (targets,) = (one for one in found if one.type == "aws:lb/targetGroup:TargetGroup")
    check = targets.inputs["healthCheck"]
    assert (check["protocol"], check["port"], check["path"]) == ("HTTP", "9900", "/readyz")
    rules = {one.name: one.inputs for one in found if "SecurityGroupIngressRule" in one.type}
    assert rules["prod-aws-load-balancer-agents"]["fromPort"] == 9900
    documents = machine_documents(found).values()
    having = [one["role"] for one in documents if probe.PATH in {file["path"] for file in one["artifacts"]}]
    assert having == [one["role"] for one in documents if one["role"] == "master"] != []
