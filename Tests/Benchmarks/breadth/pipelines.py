"""The part `pipelines`: GET and SET from 50 clients in pipelines of 16, on two million keys."""

from Tests.Benchmarks.benchmark import lone_servers, peers
from Tests.Benchmarks.breadth.clock import timed
from Tests.Benchmarks.breadth.strings import Strings
from Tests.Benchmarks.breadth.wire import Wire
from Tests.System.Support.processes import entered
from Tests.System.Support.tools import Failure

KEYS, CLIENTS, DEPTH = 2_000_000, 50, 16
# Each client sends so many pipelines in a round.
PIPELINES = 200
RATIO_MIN, RATIO_AIM = 1.3, 2


def play(wires, pipelines, reply_bytes):
    """All clients send, and then all read. A reply of another length, such as a null, fails."""
    for first in range(0, len(pipelines), len(wires)):
        for wire, pipeline in zip(wires, pipelines[first:first + len(wires)]):
            wire.send(pipeline)
        for wire in wires:
            replies = wire.receive_bytes(DEPTH * reply_bytes)
            if len(replies) != DEPTH * reply_bytes or replies.startswith((b"-", b"$-")):
                raise Failure(f"the replies are {bytes(replies[:100])}")


def compare(title, request, reply_bytes, keys, servers, options, ranking):
    count = CLIENTS * options.size(PIPELINES, 2)

    def prepare():
        return [b"".join(request % keys.random.randrange(keys.count) for _ in range(DEPTH))
                for _ in range(count)]

    def cost(server, pipelines):
        with entered(Wire(server.endpoint) for _ in range(CLIENTS)) as wires:
            return timed(server, lambda: play(wires, pipelines, reply_bytes))[0] / count / DEPTH

    ranking.compare(title, servers, cost, prepare, bar=RATIO_MIN, aim=RATIO_AIM)


def measure(options, ranking):
    keys = Strings(options.size(KEYS, 10_000), options.seed)
    value = keys.value()
    rows = {"GET": (keys.request(b"GET"), len(b"$%d\r\n%s\r\n" % (len(value), value))),
            "SET": (keys.request(b"SET", value), len(b"+OK\r\n"))}
    rows = {f"pipelines: {name}, {keys.count:,} keys": row for name, row in rows.items()}
    if not ranking.wants(*rows):
        return
    with lone_servers(*peers().values()) as servers:
        keys.load(servers)
        for title, (request, reply_bytes) in rows.items():
            compare(title, request, reply_bytes, keys, servers, options, ranking)
