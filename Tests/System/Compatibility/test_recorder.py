"""The recorder never replaces a fixture, and the comparison notices a wrong reply."""

import pytest

from Tests.System.Compatibility import checksums
from Tests.System.Compatibility.comparison import SUMMARY, differences
from Tests.System.Compatibility.recorder import record
from Tests.System.Compatibility.scenarios.unfinished import importing

pytestmark = pytest.mark.ci


def test_a_release_is_not_recorded_into_a_directory_that_exists(tmp_path):
    with pytest.raises(SystemExit, match="is recorded already"):
        record(tmp_path, [])


def test_a_scenario_does_not_replace_its_tarball(tmp_path):
    (tarball := tmp_path / "importing-snapshot.tar.xz").write_text("recorded")
    with pytest.raises(SystemExit, match="is recorded already"):
        record(tmp_path, [importing])
    assert list(tmp_path.iterdir()) == [tarball]
    assert tarball.read_text() == "recorded"


@pytest.mark.parametrize("scenarios", [[], [importing]], ids=["release", "scenario"])
def test_a_deleted_fixture_is_not_recorded_again(tmp_path, monkeypatch, scenarios):
    monkeypatch.setattr(checksums, "listed", lambda: [tmp_path / "1.0.0/importing-log.tar.xz"])
    with pytest.raises(SystemExit, match="is recorded already"):
        record(tmp_path / "1.0.0", scenarios)


def documents(**request):
    job = {"state": "succeeded", "request": request}
    return {"/v1/cluster": dict.fromkeys(SUMMARY), "/v1/operations": {"a": job}}


def test_a_reply_may_gain_a_field_but_not_change_or_lose_one():
    recorded = documents(slots=[1, 2])
    assert differences(documents(slots=[1, 2], pattern="*"), recorded) == []
    for request in ({"slots": [1, 3]}, {"slots": [1]}, {}):
        assert len(differences(documents(**request), recorded)) == 1
