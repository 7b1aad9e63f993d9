"""The console of a real cluster, in headless Chromium. The tests share both, in this order."""

import json
import os
import re
import time
from pathlib import Path

import pytest

from Tests.System.Browser import large_cluster
from Tests.System.Browser.browser import Browser
from Tests.System.Browser.cluster import BusyCluster, until
from Tests.System.Support.processes import end
from Tests.System.Support.resp import slot_of
from Tests.System.Support.tools import product, require, run

pytestmark = [pytest.mark.ci, pytest.mark.sequential, pytest.mark.timeout(600)]
WIDE, NARROW = (1440, 1000), (390, 844)
ATTACK = "<img/src=x/onerror=document.title='run'>"


class Console(Browser):
    def __init__(self, token, *arguments):
        super().__init__(*arguments)
        self.token = token
        self.origins = []

    def visit(self, origin):
        self.origins.append(origin)
        self.call("Page.navigate", url=origin + "/")

    def log_in(self, token):
        self.wait("!!$('[name=token]')")
        self.type("[name=token]", token)
        self.click("Log in")

    def open(self, path, text=""):
        self.run(f"location.hash = {json.dumps(path)};"
                 "new Promise((done) => setTimeout(() => requestAnimationFrame(done), 50))")
        self.see(text)

    def see(self, text, within="main"):
        self.wait(f"$('{within}')?.innerText.includes({json.dumps(text)})")

    def click(self, label, within="body"):
        self.wait(f"const button = $$('{within} button:enabled')"
                  f".find((one) => one.textContent === {json.dumps(label)});"
                  "button?.click(); !!button")

    def dismiss(self):
        self.press("Escape")
        self.wait("!$('dialog')")

    def act(self, label, plan, within="body", confirmation=None, **values):
        """Makes a change in its dialog. Both commands there must have the plan that it shows."""
        self.click(label, within)
        for name, value in values.items():
            self.type(f"dialog [name={name}]", value)
        self.see(plan, "dialog .plan")
        self.wait("!$('dialog .primary').disabled")
        emberctl, curl = self.run("$$('dialog pre').map((one) => one.textContent)")
        assert self.token not in emberctl + curl
        dry_run = self.shell(f"{curl} --fail-with-body --url-query dry_run=true")
        steps = dry_run["steps"]
        assert len(steps) == self.run("$$('dialog .steps li').length"), curl
        ending = "; test $? != 0" if dry_run["blockers"] else ""
        assert self.shell(f"{emberctl} --dry-run -o json{ending}")["steps"] == steps, emberctl
        self.screenshot("dialog-" + label.lower().replace(" ", "-"))
        self.click(confirmation or label, "dialog")
        self.wait("!$('dialog')")

    def shell(self, command):
        path = f"{product('emberctl').parent}:{os.environ['PATH']}"
        return json.loads(run("bash", "-c", command, EMBER_TOKEN=self.token, PATH=path))

    def painted(self, slot, paths=".fill"):
        """The classes of the paths of the picture that cover the slot."""
        return self.run(
            f"const point = new DOMPoint({slot // 64 + 0.5}, {slot % 64 + 0.5});"
            f"$$('.slot-map {paths}').filter((path) => path.isPointInFill(point))"
            ".map((path) => path.classList[1])")

    def portraits(self, name):
        """The page must fit a telephone. Takes screenshots in light, dark and narrow."""
        self.screenshot(name)
        self.prefer("dark")
        self.screenshot(f"{name}-dark")
        self.prefer("light")
        self.size(*NARROW)
        assert self.run("document.documentElement.scrollWidth <= innerWidth"), name
        assert self.run("$$('.stacked .table').every((one) => one.scrollWidth <= one.clientWidth)")
        self.screenshot(f"{name}-narrow")
        self.size(*WIDE)
        text = self.run("document.body.innerText")
        assert not re.search(r"undefined|NaN|\bnull\b|\bfalse\b|\[object", text), text


@pytest.fixture(scope="module")
def cluster():
    require("chromium", "curl")
    with BusyCluster() as cluster:
        yield cluster


@pytest.fixture(scope="module")
def page(cluster, tmp_path_factory, pytestconfig):
    profile = tmp_path_factory.mktemp("profile")
    with Console(cluster.nodes[0].token, profile, pytestconfig.option.screenshots) as page:
        page.size(*WIDE)
        yield page


def test_login_and_roles(page, cluster):
    page.visit(cluster.nodes[0].url)
    page.log_in("wrong")
    page.wait("!!$('[role=alert]')")
    page.portraits("login")
    page.log_in(cluster.make_token("app", "none"))
    page.see("app has no role")

    page.log_in(cluster.make_token("watcher", "viewer"))
    page.see("Healthy")
    assert "Move slots" not in page.run("$('main').innerText")
    assert "Audit" not in page.run("$('nav').innerText")
    for path in ("/keys", "/backups", "/functions/queue", "/slots/5"):
        page.open(path, "Only an admin")
    cluster.call("DELETE", "/v1/tokens/watcher")

    page.log_in(cluster.make_token("ops", "operator"))
    page.see("Move slots")
    assert page.run("location.hash") == "#/slots/5"
    page.click("Log out")
    assert page.run("sessionStorage.length + localStorage.length + document.cookie.length") == 0

    page.log_in(cluster.make_token("ada", "admin"))
    page.see("Audit", "nav")
    page.call("Page.reload")
    page.see("Live", "header")


def test_overview(page, cluster):
    page.open("/", "Healthy")
    page.see(cluster.node(cluster.get("/v1/cluster")["leader_id"])["address"], ".verdict")
    page.wait("$$('.lag').length === 3 && $$('.member .tag').length === 6")
    # Nothing has failed yet, and redirects are no errors.
    page.wait("$$('.reading strong').map((one) => Math.sign(parseFloat(one.textContent)))"
              ".join().startsWith('1,1,0,1,1')")
    usage = next(one["usage"] for one in cluster.get("/v1/nodes/stats")["nodes"]
                 if one["node_id"] == cluster.shards()[0]["primary_id"])
    percent = 100 * usage["memory_bytes"] / usage["memory_limit_bytes"]
    assert abs(page.run("Number($('td [role=progressbar]').ariaValueNow)") - percent) < 3
    page.see("of 32 MiB", "tbody tr")
    for shard in cluster.shards():
        color = page.run(f"$('td [href$=\"{shard['id']}\"] .swatch').classList[1]")
        for slot in shard["slots"][0].values():
            assert page.painted(slot) == [color], (slot, shard)
    page.portraits("overview")
    # A node knows the traffic of a slot only after its second sample.
    until(lambda: any(cluster.get("/v1/slots/weights?measure=traffic")["weights"]))
    for measure in ("keys", "memory", "traffic"):
        page.click(measure.capitalize(), ".choice")
        page.wait(f"$('[name={measure}]').ariaPressed === 'true' && !!$('.scale')")
        assert page.run(
            "const slot = $('.legend a').hash.split('/').pop();"
            "$$('.fill').findLast((path) => path.getAttribute('d'))"
            ".isPointInFill(new DOMPoint((slot >> 6) + 0.5, slot % 64 + 0.5))")
        assert measure in page.run("location.hash")
        assert any(one["url"].endswith(f"measure={measure}") for one in page.requests())
        page.portraits(measure)


def test_charts(page, cluster):
    assert page.run("import('/console/charts.js').then(({quantileOf}) => [0.25, 0.75, 1]"
                    ".map((share) => quantileOf([2, 0, 2], share)))") == [512, 3072, 4096]
    page.open("/", "min ago")
    with pytest.raises(Exception, match="unknown command"):
        cluster.nodes[1].ask("NONSENSE")
    page.see("Errors per second", ".chart.bad")
    assert page.run("$$('.chart .line').every((line) => line.getBBox().y > 0)")


def test_zones(page, cluster):
    page.open("/zones", "6 hosts")
    shown = page.run("$$('.tile').map((one) => [one.closest('.card'), one.closest('.host'), one]"
                     ".map((part) => part.querySelector('h2, h3, a').textContent)"
                     ".concat(one.matches('.serving')))")
    assert sorted(shown) == sorted(
        [node["zone"], node["host_label"], node["address"], node["role"] == "primary"]
        for node in cluster.get("/v1/nodes")["nodes"])
    page.portraits("zones")


def test_pages(page, cluster):
    shard = cluster.shards()[1]
    for name, path, text in (
            ("nodes", "/nodes", "Raft leader"), ("shards", "/shards", "eu-west-a"),
            ("node", f"/nodes/{shard['primary_id']}", "leader known"),
            ("shard", f"/shards/{shard['id']}", "takes over"),
            ("operations", "/operations", "Bootstrap"), ("events", "/events", "has joined"),
            ("users", "/users", "watcher"), ("no-archive", "/backups", "--archive-url"),
            ("audit", "/audit", "POST /v1/tokens"),
            ("unknown", "/nodes/../users", "Node not found")):
        page.open(path, text)
        page.portraits(name)


def test_settings(page, cluster):
    def config():
        return cluster.get("/v1/cluster/config")

    def change(name, label, plan, **values):
        page.act(label, plan, f'tr:has([title="{label} {name}"])', **values)

    page.open("/settings", "No cluster-wide parameters")
    change("max_lag_ms", "Change", "max_lag_ms from 10000 to 20000", value="20000")
    page.see("20000")
    change("automatic_failover", "Change", "from true to false", value="false")
    assert (config()["max_lag_ms"], config()["automatic_failover"]) == (20000, False)
    cluster.call("PATCH", "/v1/cluster/config", {"automatic_failover": True})

    page.click("Set a parameter")
    page.type("dialog [name=parameter]", "port")
    page.see("unsupported parameter 'port'", "dialog")
    page.dismiss()
    page.click("Set a parameter")
    page.type("dialog [name=parameter]", "maxmemory")
    page.type("dialog [name=value]", "1kb")
    page.see("would refuse writes", "dialog")
    page.click("Override: stops writes", "dialog")
    page.see("--override stops_writes", "dialog")
    page.dismiss()
    page.act("Set a parameter", "from unset to 1gb", parameter="maxmemory", value="1gb")
    page.see("1 GiB")
    page.act("Set a parameter", "to Ex", parameter="notify-keyspace-events", value="Ex")
    change("notify-keyspace-events", "Change", 'to ""', value="")
    page.see('""')
    assert config()["parameters"] == {"maxmemory": str(2**30), "notify-keyspace-events": ""}
    page.portraits("settings")
    page.size(*NARROW)
    assert page.run("$$('.table').every((one) => one.scrollWidth <= one.clientWidth)")
    page.size(*WIDE)
    for name in config()["parameters"]:
        change(name, "Unset", "to unset")
    page.see("No cluster-wide parameters")


def test_functions(page, cluster):
    page.open("/functions", "No libraries")
    code = ("#!lua name=queue\nredis.register_function{\n  function_name = 'peek',\n"
            f"  callback = function() return 1 end,\n  description = [[{ATTACK}]],\n"
            "  flags = {'no-writes'}}\n")
    cluster.call("PUT", "/v1/function_libraries/queue", {"code": code})
    for text in ("peek", "no-writes", ATTACK):
        page.see(text)
    page.portraits("functions")
    page.run("$('td a').click()")
    assert page.wait("$('main pre')?.textContent") == code
    page.portraits("library")
    page.act("Delete library", "Delete the library queue")
    page.see("There is no library")


def test_keys(page, cluster):
    cluster.write(f"page:{number}" for number in range(150))
    page.open("/keys?pattern=page:*", "page:")
    assert page.run("$$('tbody tr').length") == 100
    page.portraits("keys")
    page.run("$('.pager a').click()")
    page.wait("$$('tbody tr').length === 50")
    page.open("/keys?pattern=page:*&type=hash", "No key matches")
    page.open("/keys?view=hot", "user:")
    page.portraits("keys-hot")
    cluster.write(["pa*:1"])
    page.open("/keys?view=memory", "An analysis finds")
    page.click("Analyze keys")
    page.click("Analyze keys", "dialog")
    page.see("succeeded")
    page.see("Memory by prefix")
    page.open("/keys?view=memory", "page:")
    page.portraits("keys-memory")
    page.click("By length")
    page.wait("$('[name=longest]').ariaPressed === 'true'")
    page.see("539 bytes")
    # The link of a prefix finds its keys, also if the prefix looks like a pattern.
    page.run("$$('td a').find((link) => link.textContent === 'pa*:').click()")
    page.see("pa*:1")
    assert page.run("$$('tbody tr').length") == 1


def test_keyboard(page, cluster):
    page.press("g", "n")
    page.see("Nodes", "h1")
    page.press("j", "j", "Enter")
    page.see(cluster.nodes[1].address, "h1")
    page.press("/", *"user:7")
    page.screenshot("search")
    page.press("Enter")
    page.see(f"Slot {slot_of('user:7')}", "h1")
    page.press("g", "o")
    page.wait("$('.slot-map')?.focus(); document.activeElement.matches('.slot-map')")
    page.press("ArrowDown", "ArrowDown", "ArrowRight", "Enter")
    page.see("Slot 65", "h1")
    background = "getComputedStyle(document.body).backgroundColor"
    light = page.run(background)
    page.press("t")
    assert page.run(background) != light
    page.run("localStorage.clear(); document.documentElement.dataset.theme = 'system'")


def test_updates_disturb_nothing(page, cluster):
    page.size(1440, 500)
    page.open("/", "Healthy")
    page.press("f", *"eu-west")
    page.run("scrollBy(0, 100)")
    state = "[document.activeElement.className, $('.filter').value, scrollY, `${getSelection()}`]"

    def survives_an_update():
        before = page.run(state)
        line = page.run("$('.chart .line').getAttribute('d')")
        page.wait(f"$('.chart .line').getAttribute('d') !== '{line}'")
        assert page.run(state) == before
        return before

    assert survives_an_update()[:2] == ["filter", "eu-west"] and page.run("scrollY") > 0
    page.run("getSelection().selectAllChildren($('td a'))")
    assert cluster.shards()[0]["id"][:8] in survives_an_update()[3]
    page.run("getSelection().empty()")
    page.size(*WIDE)


def test_move(page, cluster):
    source, _, target = cluster.shards()
    page.open("/", "Healthy")
    before, after = page.painted(0), page.painted(16383)
    page.click("Move slots")
    page.type("[name=target]", target["id"])
    page.type("[name=slots]", "0-99999")
    page.wait("!!$('.plan .bad') && $('dialog .primary').disabled")
    page.dismiss()
    # A plan is not applied to a cluster that has changed since.
    page.click("Move slots")
    page.type("[name=target]", target["id"])
    page.type("[name=slots]", "0-9")
    page.see("Move 10 slots", ".steps")
    zone = cluster.node("self")["zone"]
    for label in ("elsewhere", zone):
        cluster.call("PATCH", "/v1/nodes/self", {"zone": label})
    page.click("Move slots", "dialog")
    page.see("so nothing was done", "dialog")
    page.dismiss()
    page.act("Move slots", "Move 3,000 slots", slots="1000-3999", target=target["id"],
             rate="100KiB", reason="größer")
    page.see("running", ".title")
    operation = page.run("location.hash")[1:]
    assert cluster.get("/v1/audit?kind=change")["records"][0]["reason"] == "größer"

    page.open("/", "to move")
    until(lambda: page.painted(1000) == after)
    # It must still run when a slow browser pauses it.
    cluster.call("PATCH", f"/v1{operation}", {"bytes_per_second": 10_000})
    assert page.painted(3999) == before and page.painted(3999, ".moving > .shade")
    assert page.run("document.getAnimations().some((one) => one.animationName === 'march')")
    page.open(operation, "Moves")
    page.act("Pause", "Pause migration")
    page.see("paused", ".title")
    page.portraits("migration")
    page.open("/", "paused")
    page.portraits("moving")
    page.open(operation, "Moves")
    page.act("Resume", "Resume migration")
    cluster.call("PATCH", f"/v1{operation}", {"bytes_per_second": 0})
    page.see("succeeded", ".title")
    page.open("/", "Healthy")
    until(lambda: page.painted(3999) == after and page.run("!$('.stripes')"))
    assert cluster.get("/v1/slots/3999")["shard_id"] == target["id"] != source["id"]


def test_rebalance_and_cancel(page, cluster):
    page.click("Rebalance")
    page.see("Move", ".steps")
    cluster.call("PATCH", "/v1/nodes/self", {"promotion_rule": "prefer"})
    page.click("Rebalance", "dialog")
    page.see("This is the new plan", "dialog")
    assert cluster.get("/v1/rebalances")["operations"] == []
    page.click("Close")
    page.wait("!$('dialog')")

    page.act("Rebalance", "Move", rate="100KiB")
    page.see("running", ".title")
    cluster.call("PATCH", "/v1" + page.run("location.hash")[1:], {"bytes_per_second": 10_000})
    page.act("Cancel operation", "Cancel operation")
    page.see("cancelled", ".title")
    page.open("/shards")
    page.act("Rebalance", "Move")
    page.see("succeeded", ".title")
    assert {shard["slot_count"] for shard in cluster.shards()} == {5461, 5462}


def test_cut_over(page, cluster):
    order = {"slots": ["0"], "target_shard_id": cluster.shards()[1]["id"],
             "options": {"cutover": "manual"}}
    page.open("/operations/" + cluster.post("/v1/migrations", order)["id"], "running")
    page.act("Cut over", "")
    page.see("succeeded", ".title")


def test_deletion_by_pattern(page, cluster):
    cluster.write(["doomed:1", "doomed:2", "doomed:" + ATTACK])
    page.open("/keys")
    page.click("Delete keys")
    page.type("dialog [name=pattern]", "*")
    page.see("contains only wildcards", "dialog")
    page.type("dialog [name=pattern]", "doomed:*")
    page.see("Found 3 keys", "dialog")
    page.see(ATTACK, "dialog")
    emberctl = page.run("$('dialog pre').textContent")
    assert page.shell(f"{emberctl} --dry-run -o json")["matches"]["keys_matched"] == 3, emberctl
    page.screenshot("dialog-delete-keys")
    page.run("$('dialog [name=pattern]').focus()")
    page.press("Enter")
    assert page.run("!$('dialog .danger').disabled"), "Enter has confirmed a deletion"
    page.click("Delete keys", "dialog")
    page.see("succeeded", ".title")
    page.see("doomed:1")
    page.screenshot("key-operation")
    assert cluster.get("/v1/key_operations")["operations"][0]["key_operation"]["keys_changed"] == 3


def test_expiry_by_pattern(page, cluster):
    cluster.write(["-brief:1", "-brief:2"])
    page.open("/keys?pattern=-brief:*", "-brief:2")
    page.click("Expire keys")
    page.type("dialog [name=ttl]", "12h")
    page.type("dialog [name=rate]", "1000")
    page.see("Found 2 keys", "dialog")
    emberctl = page.run("$('dialog pre').textContent")
    assert page.shell(f"{emberctl} --dry-run -o json")["matches"]["keys_matched"] == 2, emberctl
    page.screenshot("dialog-expire-keys")
    page.click("Expire keys", "dialog")
    page.see("Expire keys", "h1")
    operation = page.run("location.hash").split("/")[-1]
    assert cluster.get(f"/v1/operations/{operation}")["key_operation"]["keys_per_second"] == 1000
    path = f"/v1/operations/{operation}"
    # It must still run when a slow browser pauses it.
    cluster.call("PATCH", path, {"keys_per_second": 10})
    page.act("Pause", "Pause key operation")
    page.see("paused", ".title")
    page.portraits("key-operation-paused")
    page.act("Resume", "Resume key operation")
    cluster.call("PATCH", path, {"keys_per_second": 0})
    page.see("succeeded", ".title")
    page.open("/operations?kind=key_operation", "2 keys changed")
    page.see("-brief:*")
    page.portraits("key-operations")
    page.open("/keys?pattern=-brief:*", "12 h")


def test_search_over_empty_pages(page, cluster):
    """A page of the API visits 100,000 keys, and so many come before the last slot."""
    last = next(key for number in range(10**6) if slot_of(key := f"last:{number}") == 16383)
    cluster.write([last, *(f"filler:{number}" for number in range(70_000))])
    assert cluster.get("/v1/keys?pattern=last:*")["keys"] == []
    page.open("/keys?pattern=last:*", last)
    assert page.run("!$('.pager')")
    page.open("/keys?pattern=absent:*", "No key matches")
    page.open("/keys?pattern=filler:*", "filler:")
    page.click("Count keys")
    page.see("Found", "dialog")
    page.click("Count keys", "dialog")
    page.see("Found 70,000 keys")
    cluster.operate("/v1/key_operations", {"action": "delete", "pattern": "filler:*"})


def test_handovers(page, cluster):
    shard = cluster.shards()[1]
    page.open(f"/shards/{shard['id']}")
    page.act("Fail over", "Fail over")
    page.see("Nothing was lost")
    page.open("/operations", "Planned failover")
    page.see("ada (REST API, 127.0.0.1)", "tbody tr")
    page.see("a user requested the failover", "tbody tr")
    assert cluster.shards()[1]["primary_id"] == shard["replica_ids"][0]
    cluster.await_health()
    page.open(f"/nodes/{shard['replica_ids'][0]}")
    page.act("Drain", "Fail over")
    page.see("succeeded", ".title")
    assert cluster.shards()[1]["primary_id"] == shard["primary_id"]
    cluster.await_health()


def test_spare(page, cluster):
    [node] = cluster.add_blank(1)
    page.open("/nodes")
    page.act("Add node", "Add node", address=node.address)
    page.see("succeeded", ".title")
    page.open("/", "1 spare")
    page.see("3 of 3", ".verdict")
    assert page.run("$$('.stacked tbody tr').length") == 3
    page.run("$('.spares a').click()")
    page.see("spare", ".title")
    page.act("Remove node", "Remove node")
    page.see("Node not found")
    end([cluster.nodes.pop()])


def test_remedy(page, cluster):
    replica = cluster.shards()[0]["replica_ids"][0]
    cluster.call("PATCH", f"/v1/nodes/{replica}", {"promotion_rule": "must_not"})
    page.open("/", "No promotable replica")
    page.act("Change node", "Update node", ".finding")
    assert cluster.node(replica)["promotion_rule"] == "neutral"


def test_spec(page, cluster):
    _, chosen, shard = cluster.shards()
    successor = cluster.node(shard["replica_ids"][0])
    zones = {f"eu-west-{letter}" for letter in "abc"} - {cluster.node(shard["primary_id"])["zone"]}
    page.open("/spec", "has no spec")
    page.act("Set a spec", "Store the spec", shape="advise", primaries="advise",
             **{"replicas-per-shard": "1", "preferred-zones": ", ".join(zones)})
    page.see(f"over to {successor['address']}", ".steps")
    page.see("differs", "tbody tr:nth-child(4)")
    page.see(f"The primary of {chosen['id'][:8]}")
    page.portraits("spec")
    page.open("/", "Steps advised")
    page.act("Apply plan", "Fail shard", ".finding")
    page.see("succeeded", ".title")
    assert cluster.shards()[2]["primary_id"] == successor["id"]

    # The form keeps what somebody else has changed since it was opened.
    page.open("/spec", "There is nothing to do")
    page.click("Change spec")
    cluster.call("PUT", "/v1/cluster/spec", cluster.get("/v1/cluster/spec") | {"hold_ms": 7_000})
    page.type("dialog [name=shards]", "4")
    page.see("--shards 4", "dialog")
    page.click("Change spec", "dialog")
    page.see("needs 2 more nodes")
    assert cluster.get("/v1/cluster/spec")["hold_ms"] == 7_000
    cluster.call("DELETE", "/v1/cluster/spec")
    page.see("has no spec")
    cluster.await_health()


def test_maintenances(page, cluster):
    def statuses():
        windows = cluster.get("/v1/maintenance_windows")["maintenance_windows"]
        return [one["state"] for one in windows]

    shard = cluster.shards()[1]
    replica = cluster.node(shard["replica_ids"][0])
    page.open(f"/nodes/{replica['id']}")
    page.act("Safe to stop?", "Stopping is safe",
             confirmation="Request maintenance window", end="owner")
    page.see("granted", ".title")
    page.open("/maintenance", "You can stop 1 node")
    host = cluster.node(shard["primary_id"])["host_label"]
    page.act("Request maintenance window", "Stopping is not safe now", scope=f"host:{host}")
    page.see("waiting", ".title")
    waiting, granted = cluster.get("/v1/maintenance_windows")["maintenance_windows"]
    message = json.dumps(waiting["blockers"][0]["message"])
    page.open("/maintenance", page.run(
        f"import('/console/widgets.js').then(({{withAddresses}}) => withAddresses({message}))"))
    page.portraits("maintenances")
    page.click("Renew", "tbody tr:first-child")
    renewed = page.shell(page.wait("$('dialog pre')?.textContent") + " -o json")
    page.click("Renew", "dialog")
    page.wait("!$('dialog')")
    window = cluster.get(f"/v1/maintenance_windows/{granted['id']}")
    assert window["expires_at"] > renewed["expires_at"]
    page.act("End", "", "tbody tr:nth-child(2)")
    assert statuses() == ["cancelled", "granted"]
    page.act("End", "", "tbody tr:first-child")
    page.see("No maintenance window is open")
    assert statuses() == ["cancelled", "ended"]

    cluster.configure(sync_without_replicas="refuse")
    page.click("Request maintenance window")
    page.type("dialog [name=scope]", f"zone:{replica['zone']}")
    page.see("Stopping is not safe now", "dialog")
    page.click("Request maintenance window", "dialog")
    page.see("Waiting would not help", "dialog")
    assert page.run("$('dialog .primary').disabled")
    page.screenshot("dialog-unsafe")
    page.click("Override: stops writes", "dialog")
    page.see("--override stops_writes", "dialog")
    page.dismiss()
    cluster.configure(sync_without_replicas="auto")


def test_hostile_text(page, cluster):
    node = cluster.node("self")
    cluster.call("PATCH", "/v1/nodes/self", {"zone": ATTACK})
    cluster.write([ATTACK])
    page.open("/", "Healthy")
    page.act("Pause failover", "Pause automatic", reason=ATTACK)
    for path in ("/", "/nodes", "/zones", f"/nodes/{node['id']}", f"/shards/{node['shard_id']}",
                 "/audit", f"/slots/{slot_of(ATTACK)}", f"/key?name={ATTACK}"):
        page.open(path, ATTACK)
        assert page.run("!$('main img') && document.title !== 'run'"), path
    page.see("string, ")
    page.portraits("slot")
    cluster.call("PATCH", "/v1/nodes/self", {"zone": node["zone"]})


def test_dead_primary(page, cluster):
    """Failover is still paused, so the outage lasts until the console resumes it."""
    shard, primary = next((shard, node) for shard in cluster.shards()
                          if not (node := cluster.node(shard["primary_id"]))["is_self"])
    page.open("/", "Healthy")
    cluster.at(primary["address"]).kill()
    page.see("Failing", "h1")
    page.see("Slots unserved")
    page.see(f"{primary['address']} is down")
    until(lambda: page.painted(shard["slots"][0]["start"], ".bad > .shade"))
    page.portraits("incident")
    page.open("/?color=keys", "not reported")
    page.act("Resume failover", "Resume automatic", ".finding")
    page.see("Degraded", "h1")
    page.see("failed over at")
    page.wait("$$('.finding.warn strong').map((one) => one.textContent).join() === 'Node down'")
    page.portraits("degraded")

    page.open("/operations?kind=failover", "process ended")
    page.run("$('td a').click()")
    successor = cluster.node(shard["replica_ids"][0])["address"]
    page.see(f"{successor} becomes the primary", ".timeline")
    page.see("promoted")
    page.see("lost", ".notice")
    page.portraits("failover")
    page.act("Acknowledge", "Acknowledge failover")
    page.see("acknowledged", ".title")
    cluster.at(primary["address"]).start()
    page.open("/", "Healthy")


def test_hidden_tab(page, cluster):
    def streams():
        return cluster.nodes[0].metric("ember_http_streams")

    until(lambda: streams() == 1)
    other = page.call("Target.createTarget", url="about:blank")
    page.wait("document.hidden")
    until(lambda: streams() == 0)
    count = len(page.requests())
    time.sleep(6)  # It is longer than every interval of this page.
    assert len(page.requests()) == count
    page.call("Target.closeTarget", **other)
    page.call("Target.activateTarget", **page.target)
    until(lambda: streams() == 1)


def test_lost_node(page, cluster):
    node, *others = cluster.nodes

    def is_reported():
        page.see(f"The node {node.address} is unreachable")
        assert page.run("$$('.verdict button').every((button) => button.disabled)")
        assert page.run("$('.others a').origin") in [other.url for other in others]

    # A stopped process closes no connection.
    with node.suspended():
        is_reported()
        page.portraits("gone")
    page.see("Live", "header")
    with node.killed():
        is_reported()
    page.see("Live", "header")
    page.see("Healthy", "h1")


def test_durations(page):
    table = (Path(__file__).parents[2] / "Tools/durations.txt").read_text(encoding="utf-8")
    rows = [line.split("|") for line in table.splitlines() if not line.startswith("#")]
    wanted = {text: int(row[0]) if row[0].isdigit() else None for row in rows for text in row[1:]}
    values = page.run("import('/console/duration.js').then(({parseDuration}) =>"
                      f"{json.dumps(list(wanted))}.map(parseDuration))")
    assert dict(zip(wanted, values, strict=True)) == wanted


def test_policy(page):
    page.check_policy(page.origins)


def test_500_nodes(page, cluster):
    end(cluster.nodes)
    page.visit(large_cluster.serve())
    page.see("499 of 500")
    page.see("dead", "tbody tr")
    count, start = len(page.requests()), time.monotonic()
    time.sleep(12)
    rate = (len(page.requests()) - count) / (time.monotonic() - start)
    print(f"500 nodes, 50 events a second: {rate:.1f} requests a second")
    assert rate < 5 and page.run("$$('*').length") < 2_000
    page.see("5 min ago", ".chart")
    page.wait("$$('.chart .line').every((line) => line.getBBox().width > 270)")
    rates = page.run("import('/console/model.js').then(({cluster}) => cluster.samples.slice(0, 25)"
                     ".map(({usages}) => [...usages.values()][7].rate))")
    assert rates == pytest.approx([9_000] * 25, rel=0.01)
    assert sum(one["url"].startswith(f"{page.origins[-1]}/v1/nodes/stats?include_history")
               for one in page.requests()) == 1
    page.portraits("large")
    page.open("/zones", "Show all 167 hosts")
    page.see("1 down")
    page.portraits("large-zones")
    page.open("/nodes?sort=-Keys", "1–50 of 500")
    page.see("10.0.1.249:6379", "tbody tr")
    page.type(".filter", "dead")
    page.wait("$$('tbody tr').length === 1")
    assert page.seen("Runtime.exceptionThrown") == []
