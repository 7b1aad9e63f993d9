"""The console's page about latency, while a cluster has culprits. The tests build on each other."""

import contextlib
import json

import pytest

from Tests.System.Browser.cluster import BusyCluster, until
from Tests.System.Browser.test_console import ATTACK, WIDE, Console
from Tests.System.Support.culprits import huge_reads, named_socket, slow_script, tags_at
from Tests.System.Support.processes import entered
from Tests.System.Support.tools import require

pytestmark = [pytest.mark.ci, pytest.mark.sequential, pytest.mark.timeout(600)]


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
        page.visit(cluster.nodes[0].url)
        page.log_in(page.token)
        yield page
        page.check_policy(page.origins)


def card_text(title):
    return (f"$$('.card').find((one) => one.querySelector('h2')?.textContent === "
            f"{json.dumps(title)})?.innerText")


def see_in(page, title, *texts):
    for text in texts:
        page.wait(f"{card_text(title)}?.includes({json.dumps(text)})")


@contextlib.contextmanager
def logged_in_as(page, cluster, role):
    page.click("Log out")
    page.log_in(cluster.make_token(role, role))
    yield
    page.click("Log out")
    page.log_in(page.token)


def test_the_finding_leads_to_the_culprit(page, cluster):
    node = cluster.primaries()[1]
    [tag] = tags_at(cluster, node, 1)
    page.open("/latency", "Slowest nodes")
    page.portraits("latency-idle")
    cluster.configure(slow_latency_ms=100)
    with slow_script(node, tag, ATTACK, milliseconds=400) as script:
        page.open("/", "Node slow")
        page.see("Degraded")
        page.wait("/^\\d{3} ms$|^[\\d.]+ s$/.test($$('.reading strong')[1].textContent)")
        page.portraits("overview-slow")
        page.run("$$('.finding a').find((link) => link.text === 'Find the cause').click()")
        page.see(node.address, ".verdict")
        page.see(script.names[0], ".verdict")
        see_in(page, "Clients", ATTACK)
        see_in(page, "Slow and large commands", script.names[0], f"{{{tag}}}:report", ATTACK)
        assert page.run("!$('main img') && document.title !== 'run'")
        page.portraits("latency")

        with logged_in_as(page, cluster, "operator"):
            see_in(page, "Slow and large commands", "hidden, in slot", ATTACK)
            assert ":report" not in page.run("$('main').innerText")
        with logged_in_as(page, cluster, "viewer"):
            page.see("EVAL", ".verdict")
            page.see("Only an operator")
            assert ATTACK not in page.run("$('main').innerText")

        page.open(f"/latency?node={node.id}")
        see_in(page, "Clients", ATTACK)
        page.act("Disconnect", "Close 1 connection", "tr:has(strong)")
        page.wait("!$('tr:has(strong) button')")
    # On a busy machine, the nodes may stay slow without the script.
    cluster.configure(slow_latency_ms=0)
    page.see("No latency threshold")


def test_keys_by_bytes(page, cluster):
    node = cluster.primaries()[2]
    [tag] = tags_at(cluster, node, 1)
    with huge_reads(node, tag, fields=50_000):
        page.open("/latency?by=bytes")
        page.wait(f"{card_text('Keys by bytes')}?.split('\\n').slice(0, 4).join()"
                  ".includes(':products')")
        see_in(page, "Slow and large commands", "hgetall", "catalog")
        page.size(WIDE[0], 1_700)
        page.portraits("latency-keys")


def test_a_silent_node_is_named(page, cluster):
    replica = next(node for node in cluster.replicas().values() if node is not cluster.nodes[0])
    page.open("/latency", "Slowest nodes")
    with replica.suspended():
        page.see(f"{replica.address} latency")
        see_in(page, "Slowest nodes", cluster.nodes[0].address)
        page.portraits("latency-silent")
    cluster.wait()


def test_refused_connections_lead_to_the_leak(page, cluster):
    node = cluster.primaries()[1]
    with entered(named_socket(node, "leaky") for _ in range(60)) as leaked:
        cluster.call("PATCH", "/v1/cluster/config", {"parameters": {"maxclients": "50"}})
        page.open("/", "Clients rejected")
        page.run("$$('.finding a').find((link) => link.text === 'See the clients').click()")
        see_in(page, "Clients", "leaky")
        page.portraits("latency-leak")
        page.click("Nothing", ".choice")
        page.act("Disconnect", "Close 1 connection", "tr:has(strong):has(code)")
        page.click("Name", ".choice")
        page.act("Disconnect", "Close 59 connections", "tr:has(strong):not(:has(code))")
        assert all(connection.recv(1) == b"" for connection in leaked)
    until(lambda: node.ask("PING"))
