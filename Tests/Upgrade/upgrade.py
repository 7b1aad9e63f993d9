"""Three nodes are upgraded one by one, rolled back, and upgraded again, with leaders of either
version. Each step commits a change and writes a key on every node. Every change of an earlier step
must still be there on every node, and no node may refuse what another one says."""

import binascii
import json
import pathlib
import re
import sys
import tempfile
import urllib.error
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "Benchmarks"))

from bench import Server, Trouble, ask, free_ports, wait_until  # noqa: E402

SLOTS = 16_384
# The feature level of the data types, and the highest one of the new version.
TYPES_LEVEL, LEVEL = 5, 6
LIBRARY = "#!lua name=greeter\nredis.register_function('greet', function() return 'hello' end)"


class Node:
    def __init__(self, name, port, folder):
        self.name, self.port, self.folder = name, port, folder
        self.server = None

    def start(self, program):
        self.stop()
        self.server = Server(
            self.name, [program, "--data-dir", self.folder / self.name, "--port", str(self.port)],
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

    def cluster(self):
        status, document = self.call("GET", "/v1/cluster")
        if status != 200:
            raise OSError(document)  # It is starting.
        return document

    def identity(self):
        document = self.cluster()
        return document.get("node_id") or document["self_id"]  # Its name before 0.4.

    def refused_count(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port + 1_000}/metrics") as page:
            return int(re.search(rb"^ember_bus_refused_total (\d+)", page.read(), re.M)[1])


class Upgrade:
    def __init__(self, old, new, folder):
        self.old, self.new, self.folder = old, new, folder
        ports = free_ports(4)
        self.nodes = [Node(f"n{i}", port, folder) for i, port in enumerate(ports[:3])]
        self.stranger = Node("stranger", ports[3], folder)
        self.freed = []

    def step(self, what):
        """Waits until all agree, then changes and writes something."""
        print(f"- {what}", flush=True)
        wait_until(self.agree, f"{what}: the nodes do not agree")
        # Joining nodes, and nodes that have just been away, are refused some messages.
        refused = {node: node.refused_count() for node in self.nodes}
        slot = 100 + len(self.freed)
        owner = next(n for n in self.nodes if self.owns(n, slot))
        reply = ask(owner.port, "CLUSTER", "DELSLOTS", str(slot))
        if not reply.startswith(b"+OK"):
            raise Trouble(f"{what}: {reply}")
        self.freed.append(slot)
        wait_until(self.agree, f"{what}: slot {slot} is not free everywhere")
        for node in self.nodes:
            wait_until(lambda: self.serves(node), f"{what}: {node.name} takes no writes")
        for node in self.nodes:
            if count := node.refused_count() - refused[node]:
                raise Trouble(f"{what}: {node.name} has refused {count} messages")
            if "another topology" in node.server.log.read_text(errors="replace"):
                raise Trouble(f"{what}: {node.name} and others see different topologies")

    def owns(self, node, slot):
        owner = node.call("GET", f"/v1/slots/{slot}")[1]
        return owner.get("primary_id", owner.get("node_id")) == node.identity()

    def agree(self):
        seen = [node.cluster() for node in self.nodes]
        return all(
            view["leader_id"] and view["nodes"]["alive"] == 3 and not view["is_stale"]
            and view["slots_assigned"] == SLOTS - len(self.freed)
            and view["revision"] == seen[0]["revision"] for view in seen)

    def serves(self, node):
        """One of a thousand keys is in a slot of this node."""
        return any(ask(node.port, "SET", f"key{i}", "1").startswith(b"+OK") for i in range(1_000))

    def lead(self, node):
        identity = node.identity()
        def leads():
            status, _ = node.call(
                "POST", "/v1/raft/transfer_leadership", {"target_node_id": identity})
            if status == 404:  # A release before 0.4.
                node.call("POST", "/v1/raft/leader_transfers", {"target_id": identity})
            return node.cluster()["leader_id"] == identity
        wait_until(leads, f"{node.name} does not lead")

    def run(self):
        first, second, third = self.nodes
        for node in self.nodes:
            node.start(self.old)
        targets = [{"address": f"127.0.0.1:{node.port}"} for node in self.nodes]
        wait_until(lambda: first.cluster()["node_count"] == 1, "the first node does not start")
        wait_until(
            lambda: first.call("POST", "/v1/cluster/bootstrap?wait=30s", {"nodes": targets})[0]
            < 300, "no cluster is formed")
        self.step("all nodes are old")
        self.lead(first)
        second.start(self.new)
        self.step("one is new, the leader is old")
        self.lead(second)
        self.step("one is new, and leads")
        second.start(self.old)
        self.step("the new one is rolled back")
        for node in (second, third):
            node.start(self.new)
            self.step(f"{node.name} is new")
        self.hold_back(second)
        first.start(self.new)
        self.step("all nodes are new")
        if f"feature level {TYPES_LEVEL}".encode() not in (reply := self.write_hash()):
            raise Trouble(f"a hash is not refused below its level: {reply}")
        self.refuse_hash()
        self.raise_level(TYPES_LEVEL)
        wait_until(lambda: self.write_hash().startswith(b":"), "no hash is taken")
        if f"feature level {LEVEL}".encode() not in (reply := self.load_library()):
            raise Trouble(f"a library is not refused below its level: {reply}")
        self.raise_level(LEVEL)
        wait_until(lambda: b"greeter" in self.load_library(), "no library is taken")
        first.start(self.new)
        self.step("a node has restarted above the first level")
        wait_until(lambda: self.write_hash() == b":0\r\n", "the hash is gone after a restart")
        wait_until(lambda: b"hello" in ask(first.port, "FCALL", "greet", "0"),
                   "the function is gone after a restart")
        self.refuse_old(first)

    def raise_level(self, level):
        status, reply = self.nodes[1].call("PUT", "/v1/cluster/feature_level", {"level": level})
        if status != 200 or reply["level"] != level:
            raise Trouble(f"the level does not rise: {reply}")
        self.step(f"the feature level has risen to {level}")

    def load_library(self):
        return ask(self.nodes[1].port, "FUNCTION", "LOAD", json.dumps(LIBRARY))

    def write_hash(self):
        """The reply of the first node, to a key of its slots."""
        replies = (ask(self.nodes[0].port, "HSET", f"hash{i}", "a", "1") for i in range(1_000))
        return next(reply for reply in replies if not reply.startswith(b"-MOVED"))

    def refuse_hash(self):
        print("- a new node with a hash is refused", flush=True)
        node = Node("with-hash", self.stranger.port, self.folder)
        try:
            node.start(self.new)
            # The first step has taken slot 100 from the cluster.
            wait_until(
                lambda: ask(node.port, "CLUSTER", "ADDSLOTS", "100").startswith(b"+OK"),
                "the new node takes no slot")
            key = next(
                f"k{i}" for i in range(10**6) if binascii.crc_hqx(b"k%d" % i, 0) % SLOTS == 100)
            wait_until(
                lambda: ask(node.port, "HSET", key, "a", "1").startswith(b":"),
                "the new node takes no hash")
            target = {"address": f"127.0.0.1:{node.port}"}
            _, job = self.nodes[1].call("POST", "/v1/nodes?wait=30s", target)
            if "keys other than strings" not in json.dumps(job):
                raise Trouble(f"a node with a hash was not refused: {job}")
        finally:
            node.stop()

    def hold_back(self, node):
        """The old node is named, and the level stays."""
        identity = self.nodes[0].identity()
        _, plan = node.call("PUT", "/v1/cluster/feature_level?dry_run=true", {"level": LEVEL})
        status, _ = node.call("PUT", "/v1/cluster/feature_level", {"level": LEVEL})
        subjects = [blocker["subject"] for blocker in plan["blockers"]]
        if subjects != [f"node:{identity}"] or status != 422:
            raise Trouble(f"the old node does not hold the level back: {plan}, {status}")

    def refuse_old(self, node):
        print("- an old version is refused", flush=True)
        self.stranger.start(self.old)
        wait_until(lambda: self.stranger.cluster()["node_count"] == 1, "the stranger has not started")
        target = {"address": f"127.0.0.1:{self.stranger.port}"}
        _, job = self.nodes[1].call("POST", "/v1/nodes?wait=10s", target)
        # Versions of the first level cannot read how a cluster of level 5 introduces itself.
        if not re.search(f"feature level {LEVEL}|ends the connection", json.dumps(job)):
            raise Trouble(f"an old node was not refused: {job}")
        node.start(self.old)
        node.server.process.wait(timeout=20)
        said = node.server.log.read_text(errors="replace")
        # Versions of the first level do not know the names of later ones.
        if not re.search(r"start (the version that wrote it|ember-node \S+ or later)", said):
            raise Trouble(f"the old version does not say why it cannot start: {said[-500:]}")


def main():
    with tempfile.TemporaryDirectory(prefix="ember-upgrade-") as folder:
        upgrade = Upgrade(*sys.argv[1:3], pathlib.Path(folder))
        try:
            upgrade.run()
            print("nothing was lost")
        except Trouble as trouble:
            for node in upgrade.nodes:
                if node.server:
                    log = node.server.log.read_text(errors="replace")
                    print(f"--- {node.name}\n{log[-1500:]}", file=sys.stderr)
            sys.exit(f"upgrade: {trouble}")
        finally:
            for node in [*upgrade.nodes, upgrade.stranger]:
                node.stop()


main()
