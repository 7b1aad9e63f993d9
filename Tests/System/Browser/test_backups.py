"""The console's page of backups, on a cluster with an archive. The tests build on each other."""

import json

import pytest

from Tests.System.Browser.cluster import until
from Tests.System.Browser.test_console import ATTACK, NARROW, WIDE, Console
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.location import Location
from Tests.System.Support.resp import Router
from Tests.System.Support.servers import with_token
from Tests.System.Support.tools import require

pytestmark = [pytest.mark.sequential, pytest.mark.timeout(300)]
USERS = [f"user:{number}" for number in range(300)]


def archiving(location, shards):
    return Cluster(shards, archive_url=location.path, **with_token())


@pytest.fixture(scope="module")
def location(tmp_path_factory):
    return Location(tmp_path_factory.mktemp("location"))


@pytest.fixture(scope="module")
def cluster(location):
    require("chromium", "curl")
    with archiving(location, 2) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def page(cluster, tmp_path_factory, pytestconfig):
    profile = tmp_path_factory.mktemp("profile")
    with Console(cluster.nodes[0].token, profile, pytestconfig.option.screenshots) as page:
        page.size(*WIDE)
        page.visit(cluster.nodes[0].url)
        page.log_in(page.token)
        yield page


def write(cluster, keys, value):
    Router(cluster)(("SET", key, value) for key in keys)


def read(cluster, key):
    return next(reply for node in cluster.nodes
                if isinstance(reply := node.attempt("GET", key), bytes | None))


def key_count(cluster):
    return sum(node.ask("DBSIZE") for node in cluster.nodes)


def forecast(page, **counts):
    """Waits until the dialog shows these counts of its dry run."""
    page.wait(f"const shown = $$('.forecast dl div').map((one) => one.innerText.split(/\\s+/));"
              f"Object.entries({json.dumps(counts)}).every(([name, count]) =>"
              " shown.some((pair) => pair[0] === name && Number(pair[1]) === count))")


def confirm(page):
    page.click("Restore", "dialog")
    page.see("Restore keys", "h1")
    page.see("succeeded", ".title")


def click_on(page, selector):
    """A real click in the middle of the last such part of the timeline."""
    x, y = page.run(f"const box = $$('.past {selector}').at(-1).getBoundingClientRect();"
                    "[box.x + box.width / 2, box.y + box.height / 2]")
    for kind in ("mouseMoved", "mousePressed", "mouseReleased"):
        page.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)


@pytest.mark.ci
def test_a_flush_is_undone_and_newer_keys_are_kept(page, cluster):
    # Nothing can be restored before the first backup has opened the window.
    until(lambda: cluster.get("/v1/archive")["windows"])
    write(cluster, USERS, "old")
    for node in cluster.nodes:
        node.ask("FLUSHALL")
    write(cluster, USERS[:1], "new")
    until(lambda: len(cluster.get("/v1/archive")["flushes"]) == 2)
    page.open("/backups", "Undo")
    page.click("Undo")
    forecast(page, Created=299, Replaced=0, Kept=1)
    page.screenshot("dialog-undo")
    confirm(page)
    assert [read(cluster, key) for key in USERS[:2]] == [b"new", b"old"]
    assert key_count(cluster) == len(USERS)


@pytest.mark.parametrize("slot_count, percent", [(200, 25), (None, 99)])
def test_a_restore_shows_its_progress_over_the_chosen_slots(page, cluster, slot_count, percent):
    # A real restore ends too quickly to be seen, so the page gets an edited copy of the last one.
    (restore,) = cluster.get("/v1/operations?kind=restore")["operations"]
    restore["state"] = "cancelled"
    restore["archive"] |= {"slot_count": slot_count, "slots_left": 150}
    shown = page.run("import('/console/operations.js').then(({operationsTable}) =>"
                     f" operationsTable([{json.dumps(restore)}]).querySelector('.work').innerText)")
    assert shown.startswith(f"{percent}%")


def test_a_backup_is_made_verified_and_deleted(page, cluster, location):
    page.portraits("restore")
    page.open("/backups", str(location.path))
    page.act("Back up now", "Back up all shards")
    page.see("succeeded", ".title")
    page.see("300 keys")
    backup = page.run("location.hash").rpartition("/")[2]
    row = f'tr:has([title="{backup}"])'
    page.open("/backups", "request")
    page.see("not verified", row)
    page.click("Verify", row)
    page.see(f"Verify backup {backup}", "dialog .plan")
    page.shell(page.run("$('dialog pre').textContent") + " -o json")
    page.click("Verify", "dialog")
    page.see("succeeded", ".title")
    page.open("/backups")
    page.wait(f"!!$('{row} .badge.good')")
    page.act("Delete", f"Delete backup {backup}", row)
    page.wait(f"!$('{row}')")
    assert backup not in [one["id"] for one in cluster.list("/v1/backups", "backups")]
    # The window needs the one that is left.
    page.click("Delete", "tr:has(.tag)")
    page.see("Override: loses keys", "dialog")
    assert page.run("$('dialog .primary').disabled")
    page.dismiss()
    page.open("/", "Last backup")
    assert page.run("$('.verdict [href=\"#/backups\"]').innerText").endswith(("ago", "just now"))


def test_a_schedule_is_added_edited_and_deleted(page, cluster):
    page.open("/backups", "Add schedule")
    page.click("Add schedule")
    page.type("dialog [name=name]", "nightly")
    page.type("dialog [name=cron]", "0 25 * * *")
    page.see("the hour field accepts", "dialog .plan")
    page.dismiss()
    for name in ("nightly", "other"):
        page.act("Add schedule", f"schedule {name}", confirmation="Save schedule", name=name,
                 time="30d")
    page.act("Edit", "schedule nightly", 'tr:has([title$=" nightly"])', "Save schedule",
             cron="5 4 * * 0", keep="3")
    page.see("keeps the last 3, and all from the last 30 days")
    page.act("Delete", "Delete backup schedule other", 'tr:has([title$=" other"])')
    assert [(one["name"], one["cron"], one["keep_count"], one["keep_ms"])
            for one in cluster.list("/v1/backup_schedules", "backup_schedules")] == [
        ("nightly", "5 4 * * 0", 3, 30 * 86_400_000)]


def test_a_point_replaces_the_keys_of_a_pattern(page, cluster):
    page.act("Create point", "Create restore point", name="before-deployment")
    page.see("before-deployment")
    write(cluster, USERS, "broken")
    click_on(page, ".point")
    assert page.wait("$('dialog [name=moment]')?.value") == "point:before-deployment"
    page.type("dialog [name=on_conflict]", "refuse")
    page.wait("!!$('dialog .notice.bad') && $('dialog .primary').disabled")
    page.screenshot("dialog-restore-refused")
    page.type("dialog [name=pattern]", ATTACK)
    page.type("dialog [name=on_conflict]", "replace")
    forecast(page, Created=0, Replaced=0, Kept=0)
    page.type("dialog [name=pattern]", "user:1?")
    page.type("dialog [name=functions]", "with")
    forecast(page, Created=0, Replaced=10, Kept=0)
    assert page.run("$('dialog .primary').matches('.danger') && !$('[name=time]').offsetParent")
    page.see("--with functions", "dialog")
    assert sorted(page.run("$$('.forecast li').map((one) => one.innerText)")) == USERS[10:20]
    page.type("dialog [name=credentials]", "revive")
    page.see("--revive-credentials", "dialog")
    forecast(page, Created=0, Replaced=10, Kept=0)
    page.portraits("dialog-restore")
    page.dismiss()
    page.act("Restore", "10 keys", 'tr:has([title$=" before-deployment"])', pattern="user:1?",
             on_conflict="replace")
    page.see("succeeded", ".title")
    assert [read(cluster, key) for key in ("user:10", "user:20")] == [b"old", b"broken"]


def test_the_timeline_gives_a_time_by_pointer_and_by_keyboard(page, cluster):
    # The field has the local time, and the request has UTC.
    page.call("Emulation.setTimezoneOverride", timezoneId="Asia/Kolkata")
    page.call("Page.reload")
    page.open("/backups", "Timeline")
    click_on(page, ".window")
    page.wait("!!$('.forecast')")
    (window,) = cluster.get("/v1/archive")["windows"]
    at = page.run("$('dialog pre').textContent.match(/--at (\\S+)/)[1]")
    assert window["start_at"] < at < window["end_at"]
    page.screenshot("dialog-restore-time")
    page.dismiss()
    page.call("Input.dispatchMouseEvent", type="mouseMoved", x=0, y=0)
    page.run("$('.past .canvas').focus()")
    for label in ("restore point before-deployment", "just before a flush"):
        page.call("Input.dispatchKeyEvent", type="keyDown", key="ArrowLeft", modifiers=8)
        page.wait(f"$('.past .canvas').ariaValueText.endsWith('{label}')")
    page.press("Enter")
    forecast(page, Created=0, Kept=300)
    page.dismiss()


def test_a_gap_is_shown_and_cannot_be_chosen(page, cluster):
    cluster.call("PATCH", "/v1/cluster/config?override=loses_keys", {"continuous_archive": False})
    page.wait("!$$('button').some((one) => one.textContent === 'Create point')")
    write(cluster, USERS[-1:], "unseen")
    cluster.operate("/v1/backups")
    cluster.configure(continuous_archive=True)
    page.see("1 gap")
    click_on(page, ".gap")
    page.see("cannot be restored", ".past")
    assert page.run("!$('dialog')")
    page.size(1440, 1250)
    page.portraits("backups")
    page.size(NARROW[0], 2000)
    page.screenshot("backups-narrow-whole")
    page.size(*WIDE)
    page.act("Delete", "Delete restore point", 'tr:has([title$=" before-deployment"])')
    page.see("No restore points")


def test_another_cluster_restores_from_the_same_location(page, cluster, location):
    source = cluster.get("/v1/cluster")["id"]
    backup = cluster.operate("/v1/backups")["id"]
    with archiving(location, 1) as other:
        until(lambda: other.get("/v1/archive")["windows"])
        page.visit(other.nodes[0].url)
        page.log_in(page.token)
        page.open(f"/backups?cluster={source}", backup[-8:])
        assert "Delete" not in page.run("$('main').innerText")
        page.open("/backups", "Back up now")
        page.click("Restore", ".page-head")
        page.type("dialog [name=source]", source)
        page.wait(f"!!$('dialog [value=\"backup:{backup}\"]')")
        page.type("dialog [name=moment]", f"backup:{backup}")
        forecast(page, Created=300)
        confirm(page)
        assert (key_count(other), read(other, USERS[-1])) == (300, b"unseen")


def test_a_failed_location_is_shown_and_an_emptied_one_is_reset(page, cluster, location):
    page.visit(cluster.nodes[0].url)
    location.fail()
    page.open("/backups", "The archive is unavailable")
    page.see("Archive unavailable", ".finding")
    # No page may say "ok" while there is a finding about backups.
    assert page.run("import('/console/findings.js')"
                    ".then(({backupState}) => backupState('ok'))") == "needs_attention"
    page.portraits("backups-unavailable")
    page.open("/", "Archive unavailable")
    page.click("Test archive access")
    page.wait("!!$('dialog .notice.bad') && $('dialog .primary').disabled")
    page.dismiss()
    location.replace()
    page.open("/backups", "Archiving has stopped")
    page.portraits("backups-diverged")
    page.open("/", "Archive diverged")
    page.wait("$$('.finding .tools > *').map((one) => one.textContent).join()"
              ".includes('See the archive,or,Reset archive')")
    page.act("Reset archive", "Reset the archive", ".finding")
    until(lambda: cluster.get("/v1/archive")["state"] == "ok")
    page.check_policy(page.origins)
