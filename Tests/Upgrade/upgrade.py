"""Three shards with a replica each are upgraded node by node, rolled back, and upgraded again, while
clients write values of every type. Each step moves slots with keys, so entries, streams and copies
pass between the versions in both directions. No acknowledged write may be lost, every replica must
equal its primary, and no node may refuse what another one says."""

import binascii
import itertools
import json
import pathlib
import re
import socket
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "Benchmarks"))

from bench import Server, Trouble, free_ports, pipelines, wait_until  # noqa: E402

SLOTS = 16_384
OLD_LEVEL, NEW_LEVEL = 6, 7
LIBRARY = "#!lua name=greeter\nredis.register_function('greet', function() return 'hello' end)"
# A busy machine must not cause failovers: with async durability they may lose writes.
TIMING = [
    "--election-timeout-ms", "1000", "--lease-ms", "5000", "--probe-interval-ms", "1000",
    "--probe-timeout-ms", "900"]
# Their slots are in all three shards.
TAGS = "abcdef"
# By type: the command that adds the number n to a key, and the one that reads the numbers.
TYPES = {
    "string": ("APPEND {key} {n},", "GET {key}"),
    "hash": ("HSET {key} {n} x", "HKEYS {key}"),
    "expiring-fields": ("HSETEX {key} EX 86400 FIELDS 1 {n} x", "HKEYS {key}"),
    "list": ("RPUSH {key} {n}", "LRANGE {key} 0 -1"),
    "set": ("SADD {key} {n}", "SMEMBERS {key}"),
    "sorted-set": ("ZADD {key} {n} {n}", "ZRANGE {key} 0 -1"),
    "geo": ("GEOADD {key} 13 52 {n}", "ZRANGE {key} 0 -1"),
    "stream": ("XADD {key} * n {n}", "XRANGE {key} - +"),
    "bitmap": ("SETBIT {key} {n} 1", "GET {key}"),
    "hyperloglog": ("PFADD {key} {n}", "PFCOUNT {key}"),
}


def slot_of(tag):
    return binascii.crc_hqx(tag.encode(), 0) % SLOTS


class Refused(Exception):
    """A node has answered with an error."""


class Client:
    """A small cluster client. It follows MOVED, and repeats nothing else."""

    def __init__(self, ports):
        self.ports = itertools.cycle(ports)
        self.owners, self.streams = {}, {}

    def call(self, tag, *words):
        """Raises OSError or Refused."""
        for _ in range(3):
            port = self.owners.pop(tag, None) or next(self.ports)
            try:
                reply = self.ask(port, words)
            except Refused as error:
                if not str(error).startswith("MOVED"):
                    raise
                self.owners[tag] = int(str(error).rpartition(":")[2])
                continue
            self.owners[tag] = port
            return reply
        raise Refused("too many redirections")

    def ask(self, port, words):
        try:
            if port not in self.streams:
                with socket.create_connection(("127.0.0.1", port), timeout=20) as connection:
                    self.streams[port] = connection.makefile("rwb")
            stream = self.streams[port]
            stream.write(next(pipelines([[word.encode() for word in words]])))
            stream.flush()
            return self.read(stream)
        except OSError:
            self.streams.pop(port, None)
            raise

    def read(self, stream):
        line = stream.readline()
        if not line.endswith(b"\r\n"):
            raise OSError("the connection is closed")
        kind, rest = line[:1], line[1:-2]
        if kind == b"-":
            raise Refused(rest.decode())
        if kind == b"*":
            return [self.read(stream) for _ in range(int(rest))]
        if kind == b"$":
            return stream.read(int(rest) + 2)[:-2] if int(rest) >= 0 else b""
        return int(rest) if kind == b":" else rest


class Load(threading.Thread):
    """Adds rising numbers to a key of each type and tag, and keeps those that were acknowledged."""

    def __init__(self, ports):
        super().__init__(daemon=True)
        self.ports = ports
        self.acknowledged = {(kind, tag): [] for kind in TYPES for tag in TAGS}
        self.failure_count = 0
        self.is_over = False

    def run(self):
        client = Client(self.ports)
        for number in range(1, 100_000):
            for (kind, tag), numbers in self.acknowledged.items():
                if self.is_over:
                    return
                try:
                    client.call(tag, *self.command(kind, tag, 0, number))
                    numbers.append(number)
                except (OSError, Refused):
                    self.failure_count += 1
                    time.sleep(0.01)

    @staticmethod
    def command(kind, tag, which, number=0):
        return TYPES[kind][which].format(key=f"{{{tag}}}{kind}", n=number).split()

    def wait_for_progress(self, what):
        counts = {key: len(numbers) for key, numbers in self.acknowledged.items()}
        wait_until(
            lambda: all(len(self.acknowledged[key]) > count for key, count in counts.items()),
            f"{what}: some keys take no writes")

    def check(self, what):
        client = Client(self.ports)
        for (kind, tag), numbers in self.acknowledged.items():
            expected = set(numbers[:])
            lost = self.lost(kind, expected, client.call(tag, *self.command(kind, tag, 1)))
            if lost:
                raise Trouble(f"{what}: {{{tag}}}{kind} has lost {sorted(lost)[:10]}")

    @staticmethod
    def lost(kind, expected, value):
        if kind == "hyperloglog":
            return set() if value >= 0.95 * len(expected) else expected
        if kind == "bitmap":
            return {n for n in expected if n // 8 >= len(value) or not value[n // 8] << n % 8 & 128}
        if kind == "string":
            value = value.split(b",")[:-1]
        if kind == "stream":
            value = [fields[1] for _, fields in value]
        return expected - set(map(int, value))


class Node:
    def __init__(self, name, port, folder):
        self.name, self.port, self.folder = name, port, folder
        self.server = None

    def start(self, program):
        self.stop()
        self.server = Server(
            self.name,
            [program, "--data-dir", self.folder / self.name, "--port", str(self.port), *TIMING],
            self.folder)

    def stop(self):
        if self.server:
            self.server.__exit__(None, None, None)
        self.server = None

    def call(self, method, path, body=None):
        """The status and the document."""
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.port + 1_000}{path}", method=method,
            data=None if body is None else json.dumps(body).encode(),
            headers={"Content-Type": "application/json"} if body is not None else {})
        try:
            with urllib.request.urlopen(request, timeout=70) as reply:
                return reply.status, json.load(reply)
        except urllib.error.HTTPError as error:
            return error.code, json.loads(error.read() or b"{}")

    def get(self, path):
        status, document = self.call("GET", path)
        if status != 200:
            raise OSError(document)  # It is starting.
        return document

    def identity(self):
        return self.get("/v1/cluster")["node_id"]

    def page(self, path):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port + 1_000}{path}") as page:
            return page.read()

    def refused_count(self):
        return int(re.search(rb"^ember_bus_refused_total (\d+)", self.page("/metrics"), re.M)[1])

    def log(self):
        return self.server.log.read_text(errors="replace")


class Upgrade:
    def __init__(self, old, new, folder):
        self.old, self.new = old, new
        *ports, spare = free_ports(7)
        self.nodes = [Node(f"n{i}", port, folder) for i, port in enumerate(ports)]
        self.stranger = Node("stranger", spare, folder)
        self.load = Load(ports)
        self.tags = itertools.cycle(TAGS)

    def run(self):
        first, second, *others = self.nodes
        self.form()
        self.step("all nodes are old")
        self.lead(first)
        self.install(self.new, second)
        self.step("one is new, the leader is old")
        self.lead(second)
        self.promote(second)
        self.step("one is new, leads, and is a primary")
        self.install(self.old, second)
        self.step("the new one is rolled back")
        for node in (second, *others):
            self.install(self.new, node)
            self.step(f"{node.name} is new")
        self.hold_back(second)
        self.install(self.new, first)
        self.step("all nodes are new")
        self.raise_level()
        self.step(f"the feature level has risen to {NEW_LEVEL}")
        self.install(self.new, *self.nodes)
        self.step("all nodes have restarted")
        if Client([first.port]).call("", "FCALL", "greet", "0") != b"hello":
            raise Trouble("the function is gone")
        self.load.is_over = True
        self.refuse_old(first)

    def form(self):
        for node in self.nodes:
            node.start(self.old)
        for node in self.nodes:
            wait_until(lambda: node.get("/v1/cluster")["leader_id"], f"{node.name} does not start")
        manifest = {
            "nodes": [{"address": f"127.0.0.1:{node.port}"} for node in self.nodes],
            "replicas_per_shard": 1}
        self.operate("/v1/cluster/bootstrap", manifest)
        self.wait_until_ready("the cluster is formed")
        Client([self.nodes[0].port]).call("", "FUNCTION", "LOAD", LIBRARY)
        self.load.start()

    def install(self, program, *nodes):
        for node in nodes:
            node.start(program)
            self.wait_until_ready(f"{node.name} has restarted")

    def step(self, what):
        """Moves a slot with keys, and then checks all keys."""
        print(f"- {what}", flush=True)
        # Nodes that have just been away are refused some messages.
        refused = {node: node.refused_count() for node in self.nodes}
        self.load.wait_for_progress(what)
        asked, slot = self.nodes[0], slot_of(next(self.tags))
        shards = [shard["id"] for shard in asked.get("/v1/shards")["shards"]]
        target = shards[shards.index(asked.get(f"/v1/slots/{slot}")["shard_id"]) - 1]
        self.operate("/v1/migrations", {"slots": [str(slot)], "target_shard_id": target})
        self.wait_until_ready(what)
        self.load.wait_for_progress(what)
        self.load.check(what)
        for shard in shards:
            _, comparison = asked.call("POST", f"/v1/shards/{shard}/verify")
            if not comparison.get("is_equal"):
                raise Trouble(f"{what}: a replica differs from its primary: {comparison}")
        for node in self.nodes:
            if count := node.refused_count() - refused[node]:
                raise Trouble(f"{what}: {node.name} has refused {count} messages")
            if "another topology" in node.log():
                raise Trouble(f"{what}: {node.name} and others see different topologies")

    def operate(self, path, body):
        _, operation = self.nodes[0].call("POST", f"{path}?wait=60s", body)
        if operation.get("state") != "succeeded":
            raise Trouble(f"{path} has not succeeded: {operation}")

    def wait_until_ready(self, what):
        def are_ready():
            seen = [node.get("/v1/cluster") for node in self.nodes if node.page("/readyz")]
            return all(
                view["nodes"]["alive"] == len(self.nodes) and view["slots_assigned"] == SLOTS
                and view["revision"] == seen[0]["revision"] for view in seen)
        wait_until(are_ready, f"{what}: the nodes are not ready", seconds=60)

    def lead(self, node):
        identity = node.identity()
        def leads():
            node.call("PUT", f"/v1/nodes/{identity}/voting", {"voting": "voter"})
            node.call("POST", "/v1/raft/transfer_leadership", {"target_node_id": identity})
            return node.get("/v1/cluster")["leader_id"] == identity
        wait_until(leads, f"{node.name} does not lead", seconds=60)

    def promote(self, node):
        own = node.get("/v1/nodes/self")
        if own["role"] != "primary":
            self.operate("/v1/failovers", {"shard_id": own["shard_id"]})

    def hold_back(self, node):
        """The old node is named, and the level stays."""
        path, body = "/v1/cluster/feature_level", {"level": NEW_LEVEL}
        _, plan = node.call("PUT", path + "?dry_run=true", body)
        status, _ = node.call("PUT", path, body)
        subjects = [blocker["subject"] for blocker in plan["blockers"]]
        if subjects != [f"node:{self.nodes[0].identity()}"] or status != 422:
            raise Trouble(f"the old node does not hold the level back: {plan}, {status}")

    def raise_level(self):
        node, path = self.nodes[1], "/v1/cluster/feature_level"
        if (level := node.get(path)["level"]) != OLD_LEVEL:
            raise Trouble(f"the level is {level} before it is raised")
        status, reply = node.call("PUT", path, {"level": NEW_LEVEL})
        if status != 200 or reply["level"] != NEW_LEVEL:
            raise Trouble(f"the level does not rise: {reply}")

    def refuse_old(self, node):
        print("- the old version is refused", flush=True)
        self.stranger.start(self.old)
        wait_until(lambda: self.stranger.get("/v1/cluster")["leader_id"], "no stranger starts")
        target = {"address": f"127.0.0.1:{self.stranger.port}"}
        _, job = self.nodes[1].call("POST", "/v1/nodes?wait=10s", target)
        if f"feature level {NEW_LEVEL}" not in json.dumps(job):
            raise Trouble(f"an old node was not refused: {job}")
        node.start(self.old)
        node.server.process.wait(timeout=20)
        if not re.search(r"start ember-node \S+ or later", node.log()):
            raise Trouble(f"the old version does not say why it cannot start: {node.log()[-500:]}")


def main():
    with tempfile.TemporaryDirectory(prefix="ember-upgrade-") as folder:
        upgrade = Upgrade(*sys.argv[1:3], pathlib.Path(folder))
        try:
            upgrade.run()
            count = sum(map(len, upgrade.load.acknowledged.values()))
            print(f"none of {count} writes was lost; {upgrade.load.failure_count} had failed")
        except (Trouble, Refused, OSError) as trouble:
            for node in upgrade.nodes:
                if node.server:
                    print(f"--- {node.name}\n{node.log()[-1500:]}", file=sys.stderr)
            sys.exit(f"upgrade: {trouble}")
        finally:
            upgrade.load.is_over = True
            for node in [*upgrade.nodes, upgrade.stranger]:
                node.stop()


main()
