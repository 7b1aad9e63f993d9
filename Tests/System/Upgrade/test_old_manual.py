"""The manual of the previous release works with this build, except where the changelog says so.

Users have copied the `api` recipes and `emberctl` commands of that manual into their scripts. The
Swift tests of the manual run them here, from the files of that commit: its README, API guide and
pages, and its `Fixtures/manual.sh`. So no edit of today's manual changes what this test runs.
"""

import re
import shutil
import sys
from typing import NamedTuple

import pytest

from Tests.System.Support.tools import REPOSITORY, report, run, swift_tests
from Tests.System.Upgrade.builds import PREVIOUS_RELEASE

# The first run in a clone compiles the Swift tests.
pytestmark = pytest.mark.timeout(3 * 3_600)
TOUR_SUITE, PAGE_SUITES = "TourDefaultTimingsTests", "ManualPages[0-9]+Tests"


class Break(NamedTuple):
    """Something on a page that no longer works, with the edit that an upgrader makes.

    The page runs with the edit, so the break cannot hide another one further down.
    """

    # Words of the changelog that announce it.
    announcement: str
    page: str
    # This text occurs once in the page.
    old: str
    new: str
    # The file to edit instead of the page, if the text is in the setup that the page calls.
    setup: str | None = None


ANNOUNCED_BREAKS = [
    Break("A new cluster starts at feature level 8", "deploy/docs/upgrades.md",
          old="The feature level is 7 (release 0.8.0).",
          new="The feature level is 8 (release 0.9.0)."),
    Break("New clusters have `sync` durability", "deploy/docs/consistency.md",
          old="emberctl dev up --nodes 2 --replicas 1",
          new="emberctl dev up --nodes 2 --replicas 1 --durability async"),
    Break("Each shard gets two replicas by default", "deploy/docs/lost-shard.md",
          old='127.0.0.1:}" --yes', new='127.0.0.1:}" --replicas-per-shard 0 --yes',
          setup="Tests/IntegrationTests/Fixtures/manual.sh"),
]


@pytest.fixture
def manual(tmp_path):
    """A directory with the files of the previous release."""
    run("git", "-C", REPOSITORY, "archive", "--output", tmp_path / "files.tar", PREVIOUS_RELEASE)
    shutil.unpack_archive(tmp_path / "files.tar", tmp_path / "files")
    return tmp_path / "files"


def edit(manual, breaks):
    for change in breaks:
        path = manual / (change.setup or change.page)
        text = path.read_text()
        assert text.count(change.old) == 1, f"'{change.old}' must occur once in {path.name}"
        path.write_text(text.replace(change.old, change.new))


def run_pages(manual, page=None):
    """Runs all pages or the given one, with both tools. Returns the issues that were found."""
    suites, variables = f"{TOUR_SUITE}|{PAGE_SUITES}", {}
    if page == "README.md":
        suites = TOUR_SUITE
    elif page:
        suites = PAGE_SUITES
        variables["EMBER_PAGES"] = page.removeprefix("deploy/docs/").removesuffix(".md")
    has_passed, output = swift_tests(
        suites, EMBER_REPOSITORY=str(manual), EMBER_TEST_PYTHON=sys.executable, **variables)
    report(output)
    # The details of an issue are in the next line, and in the indented lines after that.
    issues = re.findall(r"recorded an issue.*\n.*(?:\n  .*)*", output)
    assert has_passed or issues, "the Swift tests have not run to their end"
    return issues


def test_the_changelog_announces_each_listed_break():
    changelog = " ".join((REPOSITORY / ".github/CHANGELOG.md").read_text().split())
    assert [change for change in ANNOUNCED_BREAKS if change.announcement not in changelog] == []


def test_nothing_else_has_broken(manual, capsys):
    with capsys.disabled():
        for change in ANNOUNCED_BREAKS:
            report(f"\nannounced break of {change.page}: {change.announcement}")
    edit(manual, ANNOUNCED_BREAKS)
    assert run_pages(manual) == []


def test_each_listed_break_still_happens(manual):
    for change in ANNOUNCED_BREAKS:
        copy = shutil.copytree(manual, manual.with_name("copy"), symlinks=True)
        edit(copy, [other for other in ANNOUNCED_BREAKS if other is not change])
        assert run_pages(copy, change.page), f"this works again, so take it off the list: {change}"
        shutil.rmtree(copy)


@pytest.mark.parametrize("old, new, symptom", [
    ("backup verify my-backup", "backup verify my-backup --gone", "Unknown option '--gone'"),
    ("Verified 1,000 keys", "Checked 1,000 keys", 'missing ["Checked 1,000 keys')],
    ids=["command", "output"])
def test_a_planted_break_is_found(manual, old, new, symptom):
    page = "deploy/docs/backup.md"
    edit(manual, [*ANNOUNCED_BREAKS, Break("", page, old, new)])
    assert any(symptom in issue for issue in run_pages(manual, page))
