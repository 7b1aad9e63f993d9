"""Drives one tab of headless Chromium, over the DevTools protocol on a pair of pipes."""

import base64
import json
import os
import pathlib
import subprocess
import time

from Tests.System.Support.tools import require

KEY_CODES = {"Enter": 13, "Escape": 27, "ArrowRight": 39, "ArrowDown": 40}


class Browser:
    def __init__(self, profile, screenshots=None):
        require("chromium")
        # Chromium reads from descriptor 3 and writes to 4.
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", "chromium",
             "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server",
             # Chromium would ignore a test that opens more than 200 pages in ten seconds.
             "--disable-ipc-flooding-protection",
             "--hide-scrollbars", "--remote-debugging-pipe", f"--user-data-dir={profile}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.buffer = b""
        self.number = 0
        self.session = {}
        self.events = []
        self.screenshots = screenshots
        self.target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **self.target)
        for domain in ("Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait()

    def call(self, method, **params):
        self.number += 1
        request = {"id": self.number, "method": method, "params": params, **self.session}
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        while True:
            while b"\0" not in self.buffer:
                chunk = os.read(self.process.stdout.fileno(), 1 << 20)
                assert chunk, "Chromium has ended"
                self.buffer += chunk
            text, self.buffer = self.buffer.split(b"\0", 1)
            message = json.loads(text)
            if message.get("id") == self.number:
                assert "result" in message, message
                return message["result"]
            self.events.append(message)

    def run(self, script):
        """The script has `$` for the first element of a selector, and `$$` for all."""
        script = ("{ const $ = (one) => document.querySelector(one),"
                  f" $$ = (all) => [...document.querySelectorAll(all)]; {script} }}")
        reply = self.call("Runtime.evaluate", expression=script, returnByValue=True,
                          awaitPromise=True)
        assert "exceptionDetails" not in reply, reply
        return reply["result"].get("value")

    def wait(self, script):
        deadline = time.monotonic() + 60
        while not (value := self.run(script)):
            assert time.monotonic() < deadline, (
                script, self.run("document.body.innerText"), self.seen("Runtime.exceptionThrown"))
            time.sleep(0.1)
        return value

    def type(self, selector, text):
        self.run(f"const input = $({json.dumps(selector)}); input.value = {json.dumps(text)};"
                 "input.dispatchEvent(new Event('input', {bubbles: true}))")

    def press(self, *keys):
        for key in keys:
            text = {"Enter": "\r"}.get(key, "" if key in KEY_CODES else key)
            for kind in ("keyDown", "keyUp"):
                self.call("Input.dispatchKeyEvent", type=kind, key=key, text=text,
                          windowsVirtualKeyCode=KEY_CODES.get(key, 0))

    def size(self, width, height):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height,
                  deviceScaleFactor=1, mobile=False)

    def prefer(self, scheme):
        self.call("Emulation.setEmulatedMedia",
                  features=[{"name": "prefers-color-scheme", "value": scheme}])

    def screenshot(self, name):
        if self.screenshots:
            data = self.call("Page.captureScreenshot")["data"]
            pathlib.Path(self.screenshots, f"{name}.png").write_bytes(base64.b64decode(data))

    def seen(self, method):
        return [event["params"] for event in self.events if event.get("method") == method]

    def requests(self):
        self.run("0")
        return [one["request"] for one in self.seen("Network.requestWillBeSent")]

    def check_policy(self, origins):
        """No request went elsewhere, no script failed, and the policy has blocked nothing."""
        # The browser's own icon in a field for a date is data, and comes from no host.
        allowed = ("data:image/svg+xml;", *(f"{one}/" for one in origins))
        for request in self.requests():
            assert request["url"].startswith(allowed), request
        assert self.seen("Runtime.exceptionThrown") == [], self.seen("Runtime.exceptionThrown")
        for entry in (one["entry"] for one in self.seen("Log.entryAdded")):
            assert entry["source"] == "network" or entry["level"] == "verbose", entry
        assert self.run("try { $('main').innerHTML = '<b>x</b>'; false } catch { true }")
