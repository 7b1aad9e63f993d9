"""What some clients cost the others, with Valkey as the control, or Redis where Valkey is missing.

storm        3,000 clients connect at once over TLS, with an RSA-2048 certificate. Each gives an
             attempt one second up to its first reply, and tries again after 50 ms.
pipeline     One client pipelines SET as fast as it can: at a lone server without persistence, and
             at a primary with a replica and the append-only log.
large-value  By how much one value of 25 or 70 MiB raises the peak memory of a primary and its
             replica, with the append-only log.

Beside the storm and the pipeline, a paced client sends a SET every 2 ms.
"""

import collections
import concurrent.futures
import contextlib
import multiprocessing
import resource
import select
import selectors
import socket
import ssl
import statistics
import time

from Tests.Benchmarks.benchmark import Benchmark, in_turn, peers
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import free_ports, wait_until
from Tests.System.Support.resp import encode
from Tests.System.Support.servers import HTTP_OFFSET, Node, Peer, credentials
from Tests.System.Support.tools import Failure
from Tests.System.Support.workloads import Visitor

# None stands for a node. The other subject is the program of the control.
OURS = None
CLIENTS, TIMEOUT_SECONDS, RETRY_SECONDS, STORM_SECONDS_MAX = 3_000, 1, 0.05, 120
PACE_SECONDS = 0.002
# The commands that write the large value. Only the first goes to a replica as it came.
LARGE_WRITES = {
    "SET": lambda value: [("SET", "k", value)],
    "SET with EX": lambda value: [("SET", "k", value, "EX", 3_600)],
    "XADD": lambda value: [("XADD", "k", "*", "field", value)],
    "HSET in MULTI": lambda value: [("MULTI",), ("HSET", "k", "field", value),
                                    ("EXPIRE", "k", 3_600), ("EXEC",)]}
# The second size also starts a rewrite of the append-only log.
LARGE_MEBIBYTES = 25, 70


def control():
    return next(iter(peers().values()))


@contextlib.contextmanager
def lone_server(program, **settings):
    """It has all slots and no persistence."""
    server = Peer(program, **settings) if program else Node(persistence="none", **settings)
    if program is OURS and "tls_port" in settings:
        server.settings |= {"http_port": server.port + HTTP_OFFSET, "http_tls_port": 0}
    with server:
        server.take_all_slots()
        yield [server]


@contextlib.contextmanager
def shard(program):
    """A primary and its replica. Both write the append-only log."""
    if program is OURS:
        with Cluster(1, 1, durability="async") as cluster:
            yield cluster.nodes
        return
    settings = {"cluster_enabled": "no", "appendonly": "yes"}
    with Peer(program, **settings) as primary, Peer(program, **settings) as replica:
        replica.ask("REPLICAOF", *primary.endpoint)
        wait_until(replica.is_linked, "the replica follows", 60)
        yield [primary, replica]


def beside_paced_client(server, load, *arguments):
    """The result of the load, and the paced client's median and 99th percentile in milliseconds.
    The load has a process of its own, so that the client does not wait for the interpreter."""
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
        running = pool.submit(load, *arguments)
        with Visitor([server], 1, pause=PACE_SECONDS) as paced:
            result = running.result()
    return result, statistics.median(paced.waits), statistics.quantiles(paced.waits, n=100)[98]


def by_column(results):
    """For each value of a measurement: its rounds at the node, and those at the control."""
    return zip(zip(*results[OURS]), zip(*results[control()]))


class Storm:
    """Clients that connect until each has had one reply. They stay connected."""

    def __init__(self, endpoint):
        self.endpoint = endpoint
        # Checking the certificate would only take the processor from the server.
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.context.check_hostname = False
        self.context.verify_mode = ssl.CERT_NONE
        self.selector = selectors.DefaultSelector()
        # Both are in the order of their times.
        self.deadlines, self.retries = collections.deque(), collections.deque()
        self.connected = set()
        self.attempts = 0

    def run(self, count):
        """The seconds until all are in, and the attempts of one client."""
        start = time.monotonic()
        self.retries += [start] * count
        while len(self.connected) < count:
            if (now := time.monotonic()) > start + STORM_SECONDS_MAX:
                raise Failure(f"only {len(self.connected)} of {count} clients are in")
            while self.retries and self.retries[0] <= now:
                self.retries.popleft()
                self.connect()
            for key, _ in self.selector.select(0.005):
                self.advance(key.fileobj, key.data)
            while self.deadlines and self.deadlines[0][0] <= now:
                self.give_up(self.deadlines.popleft()[1])
        return time.monotonic() - start, self.attempts / count

    def connect(self):
        self.attempts += 1
        client = self.context.wrap_socket(socket.socket(), do_handshake_on_connect=False)
        client.setblocking(False)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client.connect_ex(self.endpoint)
        self.selector.register(client, selectors.EVENT_WRITE, self.shake_hands)
        self.deadlines.append((time.monotonic() + TIMEOUT_SECONDS, client))

    def advance(self, client, step):
        try:
            step(client)
        except ssl.SSLWantReadError:
            pass
        except OSError:
            self.give_up(client)

    def shake_hands(self, client):
        self.selector.modify(client, selectors.EVENT_READ, self.shake_hands)
        client.do_handshake()
        client.send(b"PING\r\n")
        self.selector.modify(client, selectors.EVENT_READ, self.read_reply)

    def read_reply(self, client):
        if client.recv(100) != b"+PONG\r\n":
            raise ConnectionError
        self.selector.unregister(client)
        self.connected.add(client)

    def give_up(self, client):
        if client not in self.connected and client.fileno() >= 0:
            self.selector.unregister(client)
            client.close()
            self.retries.append(time.monotonic() + RETRY_SECONDS)


def reconnect(endpoint, count):
    return Storm(endpoint).run(count)


def storm(options, table):
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    files = credentials("rsa:2048")
    count = options.size(CLIENTS, 300)

    def measure(program):
        port, = free_ports(1)
        settings = {"tls_port": port, "tls_cert_file": files / "node.crt",
                    "tls_key_file": files / "node.key", "tls_auth_clients": "no"}
        with lone_server(program, **settings) as (server,):
            result, *waits = beside_paced_client(
                server, reconnect, (server.endpoint[0], port), count)
        return *result, *waits

    results = in_turn("storm", options.rounds, (OURS, control()), measure)
    rows = ((f"seconds until {count:,} clients are in", 0.4), ("attempts of a client", None),
            ("paced client, median in ms", None), ("paced client, p99 in ms", None))
    for (what, bar), columns in zip(rows, by_column(results)):
        table.compare(f"storm: {what}", *columns, higher_is_better=False, bar=bar)


def pour(endpoint, seconds):
    """Sends SET without waiting for the replies, and returns how many come in a second."""
    requests = b"".join(encode([b"SET", b"key:%d" % key, b"xxx"]) for key in range(100_000))
    rest, received = b"", 0
    with socket.create_connection(endpoint) as connection:
        connection.setblocking(False)
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            readable, writable, _ = select.select([connection], [connection], [], 1)
            if readable:
                if b"-" in (replies := connection.recv(1 << 20)) or not replies:
                    raise Failure(f"SET is answered with {replies[-80:]}")
                received += len(replies)
            if writable:
                rest = rest or memoryview(requests)
                rest = rest[connection.send(rest):]
    return received / len(b"+OK\r\n") / seconds


def pipeline(options, table):
    for name, start in (("lone server", lone_server), ("with a replica", shard)):
        def measure(program, start=start):
            with start(program) as (server, *_):
                return beside_paced_client(server, pour, server.endpoint, options.seconds)

        what = f"pipeline, {name}"
        rates, medians, tails = by_column(in_turn(what, options.rounds, (OURS, control()), measure))
        table.compare(f"{what}: SET per second", *rates, higher_is_better=True)
        table.compare(f"{what}: paced client, median in ms", *medians, higher_is_better=False)
        table.compare(f"{what}: paced client, p99 in ms", *tails, higher_is_better=False, aim=0.5)


def peak_growths(servers, commands, size):
    """By how many times `size` the commands raise the peak memory of a primary and its replica."""
    for server in servers:
        server.reset_peak()
    before = [server.peak_mb() for server in servers]
    with servers[0].connect() as connection:
        for words in commands:
            connection(*words)
        if connection("WAIT", 1, 60_000) != 1:
            raise Failure("the replica has not got the value")
    # A node decides once a second whether it rewrites its log.
    time.sleep(2)
    for server in servers:
        wait_until(lambda: not server.info("persistence")["aof_rewrite_in_progress"],
                   "the end of the rewrite", 60)
    return [(server.peak_mb() - first) * 1e6 / size for server, first in zip(servers, before)]


def large_value(options, table):
    for mebibytes in options.size(LARGE_MEBIBYTES, LARGE_MEBIBYTES[:1]):
        for name, request in LARGE_WRITES.items():
            def measure(program, request=request, size=mebibytes << 20):
                with shard(program) as servers:
                    return peak_growths(servers, request(b"v" * size), size)

            what = f"{name} of {mebibytes} MiB"
            results = in_turn(what, 1, (OURS, control()), measure)
            for role, (ours, theirs) in zip(("primary", "replica"), by_column(results)):
                table.limit(f"{what}: {role}, times the size (control {theirs[0]:.1f})", ours,
                            bar=4)


BENCHMARK = Benchmark({"storm": storm, "pipeline": pipeline, "large-value": large_value},
                      rounds=5, seconds=10)
