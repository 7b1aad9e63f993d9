"""The measurements of Tests/Benchmarks/messages, which installs what they need."""

import concurrent.futures
import contextlib
import re
import socket
import time

from bench import Cluster, Trouble, free_ports, main, run, wait_until
from datatypes import servers
from failovers import RedisCluster

CHANNEL, MESSAGE = "news", "x" * 64
DELIVERY = f"*3\r\n$7\r\nmessage\r\n$4\r\n{CHANNEL}\r\n$64\r\n{MESSAGE}\r\n"
SUBSCRIBERS, MESSAGES, RATIO_MIN, RATIO_AIM = 100, 160_000, 0.9, 1.5
NODES, LINK_MESSAGES, LINK_RATIO_MIN = 12, 8_000, 5


@contextlib.contextmanager
def subscribers(port, count):
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(socket.create_connection(("127.0.0.1", port), 30))
                       for _ in range(count)]
        for connection in connections:
            connection.sendall(f"SUBSCRIBE {CHANNEL}\r\n".encode())
            if not connection.recv(100).endswith(b":1\r\n"):
                raise Trouble(f"port {port} refuses SUBSCRIBE")
        yield connections


def deliver(port, connections, count, *options):
    """Publishes messages, and returns when each subscriber has all of them."""
    missing = dict.fromkeys(connections, count * len(DELIVERY))
    room = bytearray(1 << 20)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        publisher = pool.submit(run, "redis-benchmark", "-h", "127.0.0.1", "-p", port, "-n", count,
                                "-q", *options, "PUBLISH", CHANNEL, MESSAGE)
        while missing := {each: left for each, left in missing.items() if left > 0}:
            for connection in missing:
                if not (received := connection.recv_into(room)):
                    raise Trouble(f"port {port} has cut off a subscriber")
                missing[connection] -= received
        publisher.result()


def measure_fan_out(arguments, table, directory):
    rates = {}
    for turn in range(arguments.rounds):
        with servers(arguments.program, directory) as started:
            for server, port in started[::1 if turn % 2 == 0 else -1]:
                with subscribers(port, SUBSCRIBERS) as connections:
                    begin = time.monotonic()
                    deliver(port, connections, MESSAGES, "-c", 10, "-P", 16)
                    rates.setdefault(server.name, []).append(MESSAGES / (time.monotonic() - begin))
    ours = rates.pop("ember-node")
    for name, theirs in rates.items():
        table.compare(f"messages/s to {SUBSCRIBERS} subscribers, against {name}", ours, theirs,
                      True, RATIO_MIN, RATIO_AIM)


def bus_bytes(ports):
    """All that was sent over the TCP connections between the nodes, as the kernel counts it."""
    ends = " or ".join(f"{end} = :{port + 10_000}" for port in ports for end in ("sport", "dport"))
    return sum(map(int, re.findall(r"bytes_sent:(\d+)", run("ss", "-tinH", ends))))


def bytes_per_message(ports):
    """One message is published at a time, so that each travels in a frame of its own."""
    with subscribers(ports[1], 1) as connections:
        before = bus_bytes(ports)
        deliver(ports[0], connections, LINK_MESSAGES, "-c", 1)
        return (bus_bytes(ports) - before) / LINK_MESSAGES


def measure_links(arguments, table, directory):
    with Cluster(arguments.program, directory, NODES // 2, 1) as cluster:
        ours = [bytes_per_message(cluster.ports) for _ in range(arguments.rounds)]
    with RedisCluster(directory, ports=free_ports(NODES)) as cluster:
        wait_until(cluster.is_whole, "redis-servers with replicas", 60)
        theirs = [bytes_per_message(cluster.ports) for _ in range(arguments.rounds)]
    table.compare(f"bytes between {NODES} nodes for a PUBLISH", ours, theirs, False, LINK_RATIO_MIN)


def measure(arguments, table, directory):
    for part, measure_part in {"fan-out": measure_fan_out, "links": measure_links}.items():
        if part in arguments.parts or not arguments.parts:
            measure_part(arguments, table, directory)


if __name__ == "__main__":
    main("messages", measure)
