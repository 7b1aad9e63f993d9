"""Pub/Sub beside redis-server in the same run, with messages of 64 bytes.

  fan-out  messages per second to 100 subscribers of one node, from 10 connections at P=16
  links    bytes between 12 nodes for one PUBLISH, with one subscriber on another node
"""

import concurrent.futures
import contextlib
import re
import socket
import time

from Tests.Benchmarks.benchmark import NODE, Benchmark, on_new_servers
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.processes import BUS_OFFSET, entered
from Tests.System.Support.resp import encode, request_rate
from Tests.System.Support.tools import Failure, run

CHANNEL, MESSAGE = "news", "x" * 64
DELIVERY = encode([b"message", CHANNEL.encode(), MESSAGE.encode()])
SUBSCRIBERS, MESSAGES, RATIO_MIN, RATIO_AIM = 100, 160_000, 0.9, 1.5
SHARDS, LINK_MESSAGES, LINK_RATIO_MIN = 6, 8_000, 5


@contextlib.contextmanager
def subscribers(server, count):
    """Bare sockets, because they must read millions of messages a second."""
    with entered(socket.create_connection(server.endpoint, 30) for _ in range(count)) as sockets:
        for connection in sockets:
            connection.sendall(f"SUBSCRIBE {CHANNEL}\r\n".encode())
            if not connection.recv(100).endswith(b":1\r\n"):
                raise Failure(f"{server.name} refuses SUBSCRIBE")
        yield sockets


def deliver(server, sockets, count, **load):
    """Publishes messages, and returns when each subscriber has all of them."""
    missing = dict.fromkeys(sockets, count * len(DELIVERY))
    room = bytearray(1 << 20)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        publisher = pool.submit(
            request_rate, server.port, count, "PUBLISH", CHANNEL, MESSAGE, **load)
        while missing := {each: left for each, left in missing.items() if left > 0}:
            for connection in missing:
                if not (received := connection.recv_into(room)):
                    raise Failure(f"{server.name} has cut off a subscriber")
                missing[connection] -= received
        publisher.result()


def measure_fan_out(options, table):
    def rate(server):
        with subscribers(server, SUBSCRIBERS) as sockets:
            begin = time.monotonic()
            deliver(server, sockets, count, clients=10, pipeline=16)
            return count / (time.monotonic() - begin)

    count = MESSAGES // options.size(1, 20)
    rates = on_new_servers("fan-out", options, rate)
    ours = rates.pop(NODE)
    for name, theirs in rates.items():
        table.compare(f"messages/s to {SUBSCRIBERS} subscribers, against {name}", ours, theirs,
                      True, RATIO_MIN, RATIO_AIM)


def bus_bytes(cluster):
    """All that was sent over the TCP connections between the nodes, as the kernel counts it."""
    ends = " or ".join(f"{end} = :{port + BUS_OFFSET}"
                       for port in cluster.ports for end in ("sport", "dport"))
    return sum(map(int, re.findall(r"bytes_sent:(\d+)", run("ss", "-tinH", ends))))


def bytes_per_message(cluster, count):
    """One message is published at a time, so that each travels in a frame of its own."""
    with subscribers(cluster.nodes[1], 1) as sockets:
        before = bus_bytes(cluster)
        deliver(cluster.nodes[0], sockets, count, clients=1)
        return (bus_bytes(cluster) - before) / count


def measure_links(options, table):
    shards, count, results = options.size(SHARDS, 3), LINK_MESSAGES // options.size(1, 20), []
    for cluster in (Cluster(shards, 1, durability="async"),
                    PeerCluster(shards, 1, program=options.redis)):
        with cluster:
            results.append([bytes_per_message(cluster, count) for _ in range(options.rounds)])
    table.compare(f"bytes between {2 * shards} nodes for a PUBLISH", *results, False,
                  LINK_RATIO_MIN)


BENCHMARK = Benchmark({"fan-out": measure_fan_out, "links": measure_links}, rounds=5)
