"""Real nodes for the tests of the console: three shards of two, with tokens, zones and clients."""

import binascii
import json
import math
import pathlib
import random
import secrets
import socket
import subprocess
import threading
import time
import urllib.error
import urllib.request

PORTS = range(16701, 16707)
# The browser takes the processors for seconds. That must cause no election and no failover.
TIMEOUTS = ["--heartbeat-interval-ms", "400", "--election-timeout-ms", "3000",
            "--lease-ms", "10000", "--probe-interval-ms", "1500", "--probe-timeout-ms", "1000"]


def slot_of(key):
    return binascii.crc_hqx(key.encode(), 0) % 16384


def until(condition):
    deadline = time.monotonic() + 60
    while True:
        try:
            if value := condition():
                return value
        except OSError:
            pass
        assert time.monotonic() < deadline, "still false after a minute"
        time.sleep(0.1)


class Cluster:
    def __init__(self, program, folder):
        self.program, self.folder, self.processes = program, pathlib.Path(folder), {}
        self.token = secrets.token_hex(32)
        for name, text in (("token", self.token), ("secret", secrets.token_hex(32))):
            (self.folder / name).touch(0o600)
            (self.folder / name).write_text(text)

    def form(self):
        for port in PORTS:
            self.start(port)
        self.api("/v1/cluster/bootstrap?wait=60s", {
            "nodes": [{"address": f"127.0.0.1:{port}"} for port in PORTS], "replicas_per_shard": 1})
        self.await_health()
        until(lambda: self.write(f"user:{number}" for number in range(40_000)))
        threading.Thread(target=self.keep_busy, daemon=True).start()

    def start(self, port):
        with open(self.folder / f"{port}.log", "a") as log:
            self.processes[port] = subprocess.Popen(
                [self.program, "--data-dir", str(port), "--port", str(port),
                 "--zone", "eu-west-" + "abc"[port % 3], "--cluster-secret-file", "secret",
                 "--bootstrap-token-file", "token", *TIMEOUTS], cwd=self.folder, stderr=log)
        until(lambda: self.api("/v1/cluster", port=port))

    def kill(self, port):
        process = self.processes.pop(port)
        process.kill()
        process.wait()

    def stop(self):
        for port in list(self.processes):
            self.kill(port)

    def url(self, port=PORTS[0]):
        return f"http://127.0.0.1:{port + 1000}"

    def api(self, path, body=None, method=None, port=PORTS[0]):
        request = urllib.request.Request(
            self.url(port) + path, body and json.dumps(body).encode(), method=method,
            headers={"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"})
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for tries_left in reversed(range(20)):
            try:
                with opener.open(request) as reply:
                    return json.loads(reply.read() or "null")
            except urllib.error.HTTPError as error:
                # A busy machine causes elections.
                if error.code not in (503, 504) or tries_left == 0:
                    raise
                time.sleep(0.5)

    def await_health(self):
        until(lambda: self.api("/v1/cluster")["health"] == "healthy"
              and all(shard["in_sync_replica_ids"] for shard in self.shards()))

    def shards(self):
        """In the order of their slots."""
        shards = self.api("/v1/shards")["shards"]
        return sorted(shards, key=lambda shard: shard["slots"][0]["start"])

    def node(self, reference):
        return self.api(f"/v1/nodes/{reference}")

    def make_token(self, name, role):
        self.api(f"/v1/users/{name}", {"role": role}, "PUT")
        return self.api("/v1/tokens", {"name": name, "user": name})["secret"]

    def write(self, keys):
        """Returns whether all keys were set. Some ranges of slots get longer values."""
        slots, replies = {key: slot_of(key) for key in keys}, set()
        for shard in self.shards():
            commands = [("AUTH", "bootstrap", self.token)] + [
                ("SET", key, "x" * int(40 + 500 * math.sin(slot / 1500) ** 8))
                for key, slot in slots.items()
                if any(one["start"] <= slot <= one["end"] for one in shard["slots"])]
            port = self.node(shard["primary_id"])["resp_port"]
            with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
                connection.sendall("".join(
                    f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
                    for words in commands).encode())
                with connection.makefile("rb") as lines:
                    replies.update(lines.readline() for _ in commands)
        return replies == {b"+OK\r\n"}

    def keep_busy(self):
        numbers = random.Random(1)
        while self.processes:
            try:
                self.write(f"user:{numbers.randrange(60_000)}"
                           for _ in range(numbers.randrange(100, 300)))
            except OSError:
                pass
            time.sleep(0.5)
