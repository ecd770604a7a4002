"""In CI, a skipped test fails the run."""

import pytest

from tests.support import skips

SKIPPED = {
    "in the test": "def test_one(): pytest.skip('no tool')",
    "by a mark": "@pytest.mark.skipif(True, reason='no tool')\ndef test_one(): pass",
    "in a fixture": "@pytest.fixture\ndef tool(): pytest.skip('no tool')\ndef test_one(tool): pass",
    "on import": "pytest.importorskip('no_such_module')",
    "expected to fail": "@pytest.mark.xfail\ndef test_one(): assert False",
}


def passes(pytester, source):
    pytester.makepyfile(test_skipped=f"import pytest\n{source}", test_other="def test_other(): pass")
    return pytester.inline_run("--disable-plugin-autoload", "--assert=plain", plugins=[skips]).ret == 0


@pytest.mark.parametrize("source", SKIPPED.values(), ids=SKIPPED)
@pytest.mark.parametrize("ci", ["true", ""])
def test_a_skip_fails_only_in_ci(pytester, monkeypatch, source, ci):
    monkeypatch.setenv("CI", ci)
    assert passes(pytester, source) == (not ci)


def test_a_listed_skip_passes_in_ci(pytester, monkeypatch):
    monkeypatch.setenv("CI", "true")
    monkeypatch.setattr(skips, "ALLOWED", {"test_skipped.py": "a reason"})
    assert passes(pytester, SKIPPED["in the test"])
