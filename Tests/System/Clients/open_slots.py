"""Sends the same random commands to three primaries of ember-node and to three of redis-server,
while a slot opens and closes, and compares every reply.

usage: python3 -m Tests.System.Clients.open_slots SEED STEPS EMBER_PORT x 3 REDIS_PORT x 3

The bytes of the replies must be equal. Each intended difference is a method of Run that says so,
and checks our side of it."""

import random
import re
import socket
import sys

from Tests.System.Support import processes
from Tests.System.Support.resp import Connection

TAG, SLOT = "{bar}", 5061
KEYS = [TAG + name for name in "abcdef"]


class Recorder(socket.socket):
    received = b""

    def recv(self, *arguments):
        data = super().recv(*arguments)
        self.received += data
        return data


class Node(Connection):
    def __init__(self, port):
        super().__init__(port, decode_responses=True)
        self.id = self("CLUSTER", "MYID")

    def _connect(self):
        self.recorder = Recorder(fileno=super()._connect().detach())
        self.recorder.settimeout(self.socket_timeout)
        return self.recorder

    def raw_reply(self, *words):
        self.recorder.received = b""
        self.attempt(*words)
        return self.recorder.received

    def own_line(self):
        return next(line for line in self("CLUSTER", "NODES").splitlines() if "myself" in line)

    def keys(self):
        return sorted(self("CLUSTER", "GETKEYSINSLOT", SLOT, 100))


class Cluster:
    def __init__(self, ports):
        self.nodes = [Node(int(port)) for port in ports]

    def ask(self, node, *words):
        """Words and replies name nodes as <id N> and <port N>."""
        for number, other in enumerate(self.nodes):
            names = {f"<id {number}>": other.id, f"<port {number}>": other.port}
            words = [names.get(word, word) for word in words]
        return self.neutral(repr(self.nodes[node].raw_reply(*words)))

    def neutral(self, text):
        for number, node in enumerate(self.nodes):
            text = text.replace(node.id, f"<id {number}>")
            text = text.replace(f"127.0.0.1:{node.port}", f"<port {number}>")
        return text

    def agrees(self):
        """Until all servers of Redis know the same epochs, old gossip can take a slot back."""
        def view(node):
            lines = sorted(line.split() for line in node("CLUSTER", "NODES").splitlines())
            epoch = re.search(r"current_epoch:\d+", node("CLUSTER", "INFO"))[0]
            return repr((epoch, [(line[0], line[6], line[8:]) for line in lines]))
        return len({view(node) for node in self.nodes}) == 1

    def marks(self, node):
        return self.neutral(" ".join(re.findall(r"\[.*?\]", self.nodes[node].own_line())))


def wait_until(condition, what):
    processes.wait_until(condition, what, 60, interval=0.005)


def form(redis):
    """The first node gets the slot, as after a bootstrap of ours."""
    first = redis.nodes[0]
    bus = re.search(r"@(\d+)", first.own_line())[1]
    for number, (start, end) in enumerate([(0, 5460), (5461, 10921), (10922, 16383)]):
        node = redis.nodes[number]
        node("CLUSTER", "ADDSLOTSRANGE", start, end)
        node("CLUSTER", "SET-CONFIG-EPOCH", number + 1)
    for node in redis.nodes[1:]:
        node("CLUSTER", "MEET", "127.0.0.1", first.port, bus)
    wait_until(
        lambda: all("cluster_state:ok" in node("CLUSTER", "INFO") for node in redis.nodes),
        "the servers of Redis form a cluster")
    wait_until(redis.agrees, "the servers of Redis agree")


class Run:
    def __init__(self, seed, ours, redis):
        self.chance = random.Random(seed)
        self.ours = ours
        self.redis = redis
        self.owner = 0
        self.target = None
        self.transcript = []
        self.seen = set()

    def fail(self, what):
        sys.exit("\n".join([*self.transcript[-25:], what]))

    def both(self, node, *words):
        ours, theirs = self.ours.ask(node, *words), self.redis.ask(node, *words)
        self.transcript.append(f"{node}: {' '.join(map(str, words))} -> {ours}")
        if ours != theirs:
            self.fail(f"but Redis answers {theirs}")
        self.seen.update(re.findall(r"-(ASK|MOVED|TRYAGAIN|EXECABORT)|(BUSYKEY|NOKEY)", ours))
        return ours

    def only_ours(self, expected, node, *words):
        if (reply := self.ours.ask(node, *words)) != expected:
            self.fail(f"{node}: {words} -> {reply}, not {expected}")

    def some_node(self):
        """Mostly one that has a part in the slot."""
        nodes = [self.owner] * 4 + [self.target] * 4 + [0, 1, 2]
        return self.chance.choice([node for node in nodes if node is not None])

    def command(self):
        one, other = self.chance.choice(KEYS), self.chance.choice(KEYS)
        value = self.chance.randrange(1_000)
        return self.chance.choice([
            ["GET", one], ["GET", one], ["SET", one, value], ["SET", one, value], ["INCR", one],
            ["SET", one, value, "EX", 100_000], ["PERSIST", one], ["DEL", one],
            ["EXISTS", one, other], ["MGET", one, other], ["MSET", one, value, other, value],
            ["DEL", one, other], ["PING"], ["NO-SUCH-COMMAND"]])

    def client(self):
        node = self.some_node()
        if self.chance.random() < 0.6:
            self.both(node, "ASKING")
        for _ in range(self.chance.choice([1, 1, 2])):
            self.both(node, *self.command())

    def transaction(self):
        node = self.some_node()
        if self.chance.random() < 0.3:
            self.both(node, "ASKING")
            self.both(node, "WATCH", self.chance.choice(KEYS))
            self.migrate()
        if self.chance.random() < 0.7:
            self.both(node, "ASKING")
        self.both(node, "MULTI")
        for _ in range(self.chance.choice([1, 2])):
            if "QUEUED" not in self.both(node, *self.command()):
                return self.both(node, "DISCARD")
        self.both(node, "EXEC")

    def migrate(self):
        node = self.chance.choice([self.owner] * 6 + [0, 1, 2])
        others = [other for other in range(3) if other != node]
        receiver = self.chance.choice(others + [self.target] * 6 * (self.target in others))
        options = [word for word in ("COPY", "REPLACE") if self.chance.random() < 0.2]
        keys = self.chance.sample(KEYS, self.chance.choice([1, 1, 2, 4]))
        start = ["MIGRATE", "127.0.0.1", f"<port {receiver}>"]
        if len(keys) == 1:
            return self.both(node, *start, keys[0], 0, 30_000, *options)
        self.both(node, *start, "", 0, 30_000, *options, "KEYS", *keys)

    def compare_nodes(self):
        for node in range(3):
            self.both(node, "CLUSTER", "COUNTKEYSINSLOT", SLOT)
            self.both(node, "DBSIZE")
            found = [(c.marks(node), c.nodes[node].keys()) for c in (self.ours, self.redis)]
            if found[0] != found[1]:
                self.fail(f"node {node} has {found[0]}, and that of Redis {found[1]}")

    def mistake(self):
        other = (self.owner + 1) % 3
        node, *words = self.chance.choice([
            [self.owner, "IMPORTING", f"<id {other}>"], [other, "MIGRATING", f"<id {self.owner}>"],
            [self.owner, "MIGRATING", "nobody"], [other, "IMPORTING", "0" * 40],
            [other, "NODE", "nobody"], [other, "NODE"], [other, "STABLE", "now"]])
        self.both(node, "CLUSTER", "SETSLOT", SLOT, *words)

    def open(self):
        """Difference: one entry opens both ends."""
        self.target = self.chance.choice([node for node in range(3) if node != self.owner])
        steps = [(self.target, "IMPORTING", self.owner), (self.owner, "MIGRATING", self.target)]
        self.chance.shuffle(steps)
        for node, action, other in steps:
            self.both(node, "CLUSTER", "SETSLOT", SLOT, action, f"<id {other}>")
            wait_until(
                lambda: self.ours.marks(self.owner) and self.ours.marks(self.target),
                "both ends are open")

    def finish(self):
        """Differences: NODE is refused on every node while the source has keys."""
        words = ["CLUSTER", "SETSLOT", SLOT, "NODE", f"<id {self.target}>"]
        if keys := self.redis.nodes[self.owner].keys():
            refusal = self.both(self.owner, *words)
            for node in range(3):
                self.only_ours(refusal, node, *words)
            if self.chance.random() < 0.5:
                return
            self.both(
                self.owner, "MIGRATE", "127.0.0.1", f"<port {self.target}>", "", 0, 30_000,
                "REPLACE", "KEYS", *keys)
        for node in [self.target, self.owner, 3 - self.target - self.owner]:
            self.both(node, *words)
        self.owner = self.target
        self.target = None
        wait_until(self.redis.agrees, "the servers of Redis agree")

    def give_up(self):
        """Difference: STABLE brings the keys back, and those of the source count. On Redis the
        operator has to do that."""
        source, target = self.redis.nodes[self.owner], self.redis.nodes[self.target]
        self.both(self.owner, "CLUSTER", "SETSLOT", SLOT, "STABLE")
        for key in target.keys():
            if key in source.keys():
                target.attempt("ASKING")
                target.attempt("DEL", key)
            else:
                target.attempt("MIGRATE", "127.0.0.1", source.port, key, 0, 30_000)
        self.both(self.target, "CLUSTER", "SETSLOT", SLOT, "STABLE")
        wait_until(
            lambda: not self.ours.marks(self.owner) and not self.ours.marks(self.target),
            "the keys are back")
        self.target = None

    def step(self):
        steps = [self.client] * 12 + [self.transaction, self.migrate] * 3 + [self.mistake]
        steps += [self.open] * 4 if self.target is None else [self.finish, self.give_up]
        self.chance.choice(steps)()
        self.compare_nodes()


def main():
    seed, steps = map(int, sys.argv[1:3])
    ours, redis = Cluster(sys.argv[3:6]), Cluster(sys.argv[6:9])
    form(redis)
    run = Run(seed, ours, redis)
    for _ in range(steps):
        run.step()
    print(" ".join(sorted("".join(words) for words in run.seen)))


if __name__ == "__main__":
    main()
