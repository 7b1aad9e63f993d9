"""Drives /docs in Chromium: docs.py URL PROFILE [SCREENSHOTS]. `Tests/Browser/docs` runs it."""

import base64
import json
import os
import pathlib
import signal
import subprocess
import sys
import time
import urllib.request


class Browser:
    """One tab, over the DevTools protocol on a pair of pipes."""

    def __init__(self, profile):
        # Chromium reads from descriptor 3 and writes to 4.
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", "chromium",
             "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server",
             "--remote-debugging-pipe", f"--user-data-dir={profile}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.buffer, self.number, self.session, self.events = b"", 0, {}, []
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)
        for domain in ("Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")

    def call(self, method, **params):
        self.number += 1
        request = {"id": self.number, "method": method, "params": params, **self.session}
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        while True:
            while b"\0" not in self.buffer:
                chunk = self.process.stdout.read(1 << 20)
                assert chunk, "Chromium has ended"
                self.buffer += chunk
            text, self.buffer = self.buffer.split(b"\0", 1)
            message = json.loads(text)
            if message.get("id") == self.number:
                assert "result" in message, message
                return message["result"]
            self.events.append(message)

    def run(self, script):
        script = f"{{ const $ = (one) => document.querySelector(one); {script} }}"
        reply = self.call("Runtime.evaluate", expression=script, returnByValue=True)
        assert "exceptionDetails" not in reply, reply
        return reply["result"].get("value")

    def wait(self, script):
        deadline = time.monotonic() + 20
        while not self.run(script):
            assert time.monotonic() < deadline, f"{script}\n{self.run('document.body.innerText')}"
            time.sleep(0.02)

    def type(self, selector, text):
        self.run(f"const input = $({json.dumps(selector)}); input.value = {json.dumps(text)};"
                 "input.dispatchEvent(new Event('input', {bubbles: true}))")

    def open(self, name):
        self.run(f"$('main').replaceChildren(); location.hash = '{name}';"
                 "dispatchEvent(new Event('hashchange'))")
        self.wait(f"$('h1') && location.hash.slice(1) === '{name}'")
        # The browser's own event follows, and draws the page again.
        self.call("Runtime.evaluate", expression="new Promise(setTimeout)", awaitPromise=True)

    def send(self):
        self.run("$('.primary').click()")
        self.wait("$('.output .status') && $('.primary').textContent !== 'Stop'")
        return self.run("$('.output').innerText")

    def size(self, width, height):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height,
                  deviceScaleFactor=1, mobile=False)

    def screenshot(self, name):
        if len(sys.argv) > 3:
            data = self.call("Page.captureScreenshot")["data"]
            pathlib.Path(sys.argv[3], f"{name}.png").write_bytes(base64.b64decode(data))

    def seen(self, method):
        return [event["params"] for event in self.events if event.get("method") == method]


def get(path):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url + path) as reply:
        return json.load(reply)


def check_pages(browser):
    contract = get("/openapi.json")
    names = [operation["operationId"] for item in contract["paths"].values()
             for operation in item.values() if "operationId" in operation]
    assert browser.run("document.querySelectorAll('nav a').length") == len(names)
    browser.screenshot("overview")
    for name in names + [f"schema/{name}" for name in contract["components"]["schemas"]]:
        browser.open(name)
        browser.run("for (let depth = 0; depth < 4; depth++)"
                    "for (const one of document.querySelectorAll('details:not([open])'))"
                    "{ one.open = true; one.dispatchEvent(new Event('toggle')) }")
        text = browser.run("$('main').textContent")
        assert name.split("/")[-1] in text, name
        assert "undefined" not in text and "[object" not in text, name


def check_search(browser):
    browser.type("#search", "replicas_per_shard")
    links = browser.run("[...document.querySelectorAll('nav a')].map((link) => link.hash)")
    assert "#bootstrapCluster" in links and "#schema/ClusterManifest" in links, links
    assert "#listNodes" not in links
    browser.type("#search", "")
    browser.open("bootstrapCluster")
    browser.screenshot("operation")


def check_changes(browser):
    """A change is a dry run at first. Its curl command works, and its reply is only text."""
    attack = "it's <img src=x onerror=\"document.title='run'\">"
    end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600))
    browser.open("pauseAutomation")
    browser.type("textarea", json.dumps({"reason": attack, "expires_at": end}, indent=2))
    assert '"plan"' in browser.send() and get("/v1/cluster")["pauses"] == []
    browser.run("$('[name=dry_run]').click()")
    command = browser.run("$('.command').textContent")
    subprocess.run(["bash", "-c", command], check=True, stdout=subprocess.DEVNULL,
                   env={**os.environ, "no_proxy": "*"})
    assert get("/v1/cluster")["pauses"][0]["reason"] == attack, command
    browser.open("listProblems")
    assert "<img src=x" in browser.send() and not browser.run("!!$('main img')")
    browser.run("$('#theme').click()")
    browser.screenshot("reply")
    browser.open("resumeAutomation")
    browser.run("$('[name=dry_run]').click()")
    browser.send()
    assert get("/v1/cluster")["pauses"] == []


def check_stream(browser):
    browser.open("watchEvents")
    browser.run("$('.primary').click()")
    browser.wait("$('.output').innerText.includes('stream_started')")
    browser.run("$('.primary').click()")
    browser.wait("$('.output').innerText.includes('Stopped')")


def check_token(browser):
    browser.open("getCluster")
    browser.type("#token", "secret-1")
    browser.send()
    request = browser.seen("Network.requestWillBeSent")[-1]["request"]
    assert request["headers"]["Authorization"] == "Bearer secret-1", request
    kept = browser.run("$('.command').textContent + JSON.stringify([localStorage, sessionStorage])")
    assert "$EMBER_TOKEN" in kept and "secret-1" not in kept
    browser.type("#token", "")


def check_phone(browser):
    browser.size(390, 844)
    browser.open("startMigration")
    assert browser.run("document.documentElement.scrollWidth <= innerWidth")
    browser.screenshot("phone")


def check_policy(browser):
    for request in browser.seen("Network.requestWillBeSent"):
        assert request["request"]["url"].startswith(url + "/"), request
    assert browser.seen("Runtime.exceptionThrown") == []
    for entry in (one["entry"] for one in browser.seen("Log.entryAdded")):
        assert entry["source"] in ("network", "recommendation"), entry
    assert browser.run("try { $('main').innerHTML = '<b>x</b>'; false } catch { true }")


url = sys.argv[1]
signal.alarm(600)
browser = Browser(sys.argv[2])
try:
    browser.size(1500, 950)
    browser.call("Page.navigate", url=url + "/docs")
    browser.wait("!!$('h1')")
    for check in (check_pages, check_search, check_changes, check_stream, check_token, check_phone,
                  check_policy):
        check(browser)
        print("ok", check.__name__.removeprefix("check_"))
finally:
    browser.process.terminate()
    browser.process.wait()
