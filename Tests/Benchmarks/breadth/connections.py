"""The part `connections`: what a connection costs from its start to its end, and TLS."""

import functools
import random
import ssl

import redis

from Tests.Benchmarks.benchmark import peers
from Tests.Benchmarks.breadth.clock import timed
from Tests.Benchmarks.breadth.inputs import HUGE, SMALL, text
from Tests.Benchmarks.breadth.wire import Wire, checked
from Tests.System.Support.processes import HTTP_OFFSET, entered, free_ports
from Tests.System.Support.resp import encode
from Tests.System.Support.servers import Node, Peer, credentials, with_tls


@functools.cache
def tls():
    return ssl.create_default_context(cafile=credentials() / "ca.crt")


def plain(server):
    return Wire(server.endpoint)


def secure(server):
    return Wire((server.endpoint[0], server.settings["tls_port"]), tls())


def visit(connect, request, server, count):
    for _ in range(count):
        with connect(server) as wire:
            checked(wire.ask(request))


def use_library(client, server, count):
    """The client sends its own handshake, which for a cluster includes the slots and COMMAND."""
    for _ in range(count):
        with client(*server.endpoint) as connection:
            connection.get("small")


def repeat_over_tls(requests, server, count):
    with secure(server) as wire:
        for _ in range(count):
            checked(wire.exchange(requests))


def rows(values):
    """By title: a function of the server and a count, and the count."""
    read, write = encode([b"GET", b"small"]), encode([b"SET", b"small", values[b"small"]])
    return {
        "connect, PING, close": (functools.partial(visit, plain, encode([b"PING"])), 300),
        "connect, QUIT": (functools.partial(visit, plain, encode([b"QUIT"])), 300),
        "connect with TLS, PING, close": (functools.partial(visit, secure, encode([b"PING"])), 50),
        "redis-py connects, GET": (functools.partial(use_library, redis.Redis), 100),
        "redis-py connects to a cluster, GET":
            (functools.partial(use_library, redis.RedisCluster), 10),
        "TLS, 16 × GET": (functools.partial(repeat_over_tls, 16 * read), 1_000),
        "TLS, 16 × SET": (functools.partial(repeat_over_tls, 16 * write), 1_000),
        "TLS, GET of 100 kB":
            (functools.partial(repeat_over_tls, encode([b"GET", b"large"])), 200),
        "TLS, SET of 100 kB":
            (functools.partial(repeat_over_tls, encode([b"SET", b"large", values[b"large"]])), 200),
    }


def servers_with_tls():
    """They keep their plain ports."""
    node = Node(persistence="none")
    servers = [node, *map(Peer, peers().values())]
    for server, port in zip(servers, free_ports(len(servers))):
        server.settings |= with_tls() | {"tls_port": port, "tls_auth_clients": "no"}
    node.settings |= {"http_port": node.port + HTTP_OFFSET, "http_tls_port": 0}
    return entered(servers)


def measure(options, ranking):
    source = random.Random(f"{options.seed} connections")
    values = {key: text(source, source.randint(*shape.string_bytes))
              for key, shape in ((b"small", SMALL), (b"large", HUGE[0]))}
    chosen = {f"connections: {title}": row for title, row in rows(values).items()}
    if not ranking.wants(*chosen):
        return
    with servers_with_tls() as servers:
        for server in servers:
            server.take_all_slots()
            for key, value in values.items():
                server.ask("SET", key, value)
        for title, (work, count) in chosen.items():
            count = options.size(count, 2)
            ranking.compare(title, servers, lambda server, _: timed(
                server, lambda: work(server, count))[0] / count)
