import pytest

from kube_ha.node.backup.snapshot_file import CouldNotRunError
from kube_ha.node.backup.throwaway import ThrowawayError, process


@pytest.mark.parametrize(
    ("script", "error"),
    [
        (None, CouldNotRunError),
        ("kill -9 $$", CouldNotRunError),
        ("echo 'write db: no space left on device'; exit 1", CouldNotRunError),
        ("echo 'panic: invalid database'; exit 2", ThrowawayError),
    ],
)
def test_restore_test_blames_the_snapshot_only_if_its_programs_could_run(tmp_path, script, error):
    def run():
        with process("etcd", ["sh", "-c", script] if script else ["/missing/exe"], tmp_path) as child:
            raise ThrowawayError(child.wait())

    with pytest.raises(error):
        run()
