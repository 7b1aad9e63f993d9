"""`GET /v1/clients` at a node with 10,000 connections.

Each connection has a name of its own, which makes grouping by name the worst case. A paced client
sends a SET every millisecond, first alone, then beside the requests, and then while the API closes
all other connections.
"""

import multiprocessing
import resource
import socket
import time

from Tests.Benchmarks.benchmark import Benchmark, turns
from Tests.System.Support.resp import encode
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import Failure
from Tests.System.Support.workloads import Visitor

CONNECTIONS, PACE_SECONDS = 10_000, 0.001
QUERIES = ("order_by=commands", "order_by=idle&top_count=200", "group_by=host",
           "group_by=host,name,user&order_by=connections&top_count=200")
# The paced client has another address, so that closing this host spares it.
HOST = "127.0.0.2"


def connect(node, number):
    connection = socket.create_connection(node.endpoint, 60, (HOST, 0))
    connection.sendall(encode([b"CLIENT", b"SETNAME", b"application-%d" % number]))
    if (reply := connection.recv(100)) != b"+OK\r\n":
        raise Failure(f"connection {number} is answered with {reply}")
    return connection


def pace(node, is_ready, is_over):
    """The longest wait of the paced client, in milliseconds."""
    with Visitor([node], 1, pause=PACE_SECONDS) as paced:
        time.sleep(0.2)
        skipped = len(paced.waits)
        is_ready.set()
        is_over.wait(120)
    return max(paced.waits[skipped:])


def beside_paced_client(node, work):
    """The result of the work, and the longest wait. The client has a process of its own, so that
    it does not wait for the interpreter."""
    context = multiprocessing.get_context("fork")
    is_ready, is_over, waits = context.Event(), context.Event(), context.Queue()
    process = context.Process(target=lambda: waits.put(pace(node, is_ready, is_over)), daemon=True)
    process.start()
    try:
        if not is_ready.wait(60):
            raise Failure("the paced client has not started")
        result = work()
    finally:
        is_over.set()
    wait = waits.get(timeout=60)
    process.join(60)
    return result, wait


def slowest_reply(node, query, count):
    """Of ten requests, in milliseconds."""
    times = []
    for _ in range(10):
        start = time.monotonic()
        clients = node.get(f"/v1/clients?{query}")
        times.append((time.monotonic() - start) * 1e3)
        if clients["connection_count"] < count:
            raise Failure(f"only {clients['connection_count']} connections are reported")
        time.sleep(0.1)
    return max(times)


def close_all(node, count):
    closed = node.call("POST", "/v1/clients/close", {"host": HOST})
    if closed["closed_count"] + closed["pending_count"] != count:
        raise Failure(f"{count} connections were to be closed: {closed}")


def measure(options, table):
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    count = options.size(CONNECTIONS, 500)
    with Node(persistence="none", max_clients=count + 10) as node:
        node.take_all_slots()
        held = [connect(node, number) for number in range(count)]
        _, alone = beside_paced_client(node, lambda: time.sleep(2))
        table.limit("longest SET without requests", alone, " ms")
        for query in QUERIES:
            replies, waits = zip(*(
                beside_paced_client(node, lambda query=query: slowest_reply(node, query, count))
                for _ in turns(query, options.rounds)))
            table.limit(f"{query}: slowest reply", replies, " ms", bar=1_000)
            table.limit(f"{query}: longest SET", waits, " ms", bar=10)
        _, wait = beside_paced_client(node, lambda: close_all(node, count))
        table.limit(f"closing {count:,} connections: longest SET", wait, " ms")
        for connection in held:
            connection.close()


BENCHMARK = Benchmark({"listing": measure}, rounds=3)
