"""`/docs` of a real cluster, in headless Chromium. The tests share both, in this order."""

import json
import time

import pytest

from Tests.System.Browser.browser import Browser
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.tools import require, run

pytestmark = [pytest.mark.sequential, pytest.mark.timeout(600)]


class Reference(Browser):
    def open(self, name):
        self.run(f"$('main').replaceChildren(); location.hash = '{name}';"
                 "dispatchEvent(new Event('hashchange'))")
        self.wait(f"$('h1') && location.hash.slice(1) === '{name}'")
        # The browser's own event follows, and draws the page again.
        self.run("new Promise(setTimeout)")

    def send(self):
        self.run("$('.primary').click()")
        self.wait("$('.output .status') && $('.primary').textContent !== 'Stop'")
        return self.run("$('.output').innerText")


@pytest.fixture(scope="module")
def node():
    require("chromium", "curl")
    with Cluster() as cluster:
        yield cluster.nodes[0]


@pytest.fixture(scope="module")
def browser(node, tmp_path_factory, pytestconfig):
    with Reference(tmp_path_factory.mktemp("profile"), pytestconfig.option.screenshots) as browser:
        browser.size(1500, 950)
        browser.call("Page.navigate", url=node.url + "/docs")
        browser.wait("!!$('h1')")
        yield browser


def test_pages(browser, node):
    contract = node.get("/openapi.json")
    names = [operation["operationId"] for item in contract["paths"].values()
             for operation in item.values() if "operationId" in operation]
    assert browser.run("document.querySelectorAll('nav a').length") == len(names)
    assert browser.run("$('nav a').hash") == "#getCluster"
    assert browser.run("$('.index a').hash") == "#listFindings"
    browser.screenshot("docs-overview")
    for name in names + [f"schema/{name}" for name in contract["components"]["schemas"]]:
        browser.open(name)
        browser.run("for (let depth = 0; depth < 4; depth++)"
                    "for (const one of document.querySelectorAll('details:not([open])'))"
                    "{ one.open = true; one.dispatchEvent(new Event('toggle')) }")
        text = browser.run("$('main').textContent")
        assert name.split("/")[-1] in text, name
        assert "undefined" not in text and "[object" not in text, name


def test_search(browser):
    browser.type("#search", "replicas_per_shard")
    links = browser.run("[...document.querySelectorAll('nav a')].map((link) => link.hash)")
    assert "#bootstrapCluster" in links and "#schema/BootstrapRequest" in links, links
    assert "#listNodes" not in links
    browser.type("#search", "")
    browser.open("bootstrapCluster")
    browser.screenshot("operation")


def test_changes(browser, node):
    """A change is a dry run at first. Its curl command works, and its reply is only text."""
    attack = "it's <img src=x onerror=\"document.title='run'\">"
    end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600))
    browser.open("setPause")
    browser.type("textarea", json.dumps({"reason": attack, "expires_at": end}, indent=2))
    assert '"dry_run"' in browser.send() and node.get("/v1/cluster")["pauses"] == []
    browser.run("$('[name=dry_run]').click()")
    command = browser.run("$('.command').textContent")
    run("bash", "-c", command)
    assert node.get("/v1/cluster")["pauses"][0]["reason"] == attack, command
    browser.open("listFindings")
    assert "<img src=x" in browser.send() and not browser.run("!!$('main img')")
    browser.run("$('#theme').click()")
    browser.screenshot("reply")
    browser.open("deletePause")
    browser.run("$('[name=dry_run]').click()")
    browser.send()
    assert node.get("/v1/cluster")["pauses"] == []


def test_stream(browser):
    browser.open("watchEvents")
    browser.run("$('.primary').click()")
    browser.wait("$('.output').innerText.includes('stream_started')")
    browser.run("$('.primary').click()")
    browser.wait("$('.output').innerText.includes('Stopped')")


def test_token(browser):
    browser.open("getCluster")
    browser.type("#token", "secret-1")
    browser.send()
    request = browser.seen("Network.requestWillBeSent")[-1]["request"]
    assert request["headers"]["Authorization"] == "Bearer secret-1", request
    kept = browser.run("$('.command').textContent + JSON.stringify([localStorage, sessionStorage])")
    assert "$EMBER_TOKEN" in kept and "secret-1" not in kept
    browser.run("sessionStorage.token = 'of-the-console'")
    browser.call("Page.reload")
    browser.wait("$('h1') && $('#token').value === 'of-the-console'")
    browser.run("sessionStorage.clear()")
    browser.type("#token", "")


def test_phone(browser):
    browser.size(390, 844)
    browser.open("startMigration")
    assert browser.run("document.documentElement.scrollWidth <= innerWidth")
    browser.screenshot("phone")


def test_policy(browser, node):
    browser.check_policy([node.url])
