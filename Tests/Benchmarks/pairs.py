"""A primary with one replica, and clients that count, for Tests/Benchmarks/replication.

Nodes and peers are joined by the same commands.
"""

import contextlib
import os
import pathlib
import select
import socket
import tempfile
import time

from bench import Cluster, Server, Trouble, ask, free_ports, report, run, wait_until
from doors import prepare


class Pair:
    """Two servers in one cluster. The first has all slots; the second is empty until `follow`."""

    def __init__(self, program, is_peer, directory):
        self.program, self.is_peer, self.directory = program, is_peer, directory
        self.primary, self.replica = self.ports = free_ports(2)
        self.endpoints = [("127.0.0.1", port) for port in self.ports]

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.servers = [self.start(stack, port) for port in self.ports]
            prepare(self.servers[0], self.primary, has_user=False)
            self.primary_id = run("redis-cli", "-p", self.primary, "CLUSTER", "MYID").strip()
            wait_until(lambda: ask(self.replica, "PING") == b"+PONG\r\n", "PONG")
            ask(self.primary, "CLUSTER", "MEET", "127.0.0.1", str(self.replica))
            wait_until(lambda: b"cluster_state:ok" in ask(self.replica, "CLUSTER", "INFO"),
                       "the second server joins")
            self.ending = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.ending.close()

    def start(self, stack, port):
        home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=self.directory)))
        words = [self.program, "--port", str(port), "--bind", "127.0.0.1"]
        if self.is_peer:
            has_log = os.environ.get("EMBER_PERSISTENCE") == "everysec"
            words += ["--cluster-enabled", "yes", "--save", "", "--repl-diskless-sync-delay", "0",
                      "--appendonly", "yes" if has_log else "no"]
        else:
            words += ["--data-dir", "node"]
        return stack.enter_context(Server(f"server-{port}", words, home))

    def follow(self):
        """Makes the second server a replica, and returns when it has all keys."""
        if (reply := ask(self.replica, "CLUSTER", "REPLICATE", self.primary_id)) != b"+OK\r\n":
            raise Trouble(f"CLUSTER REPLICATE is answered with {reply}")
        wait_until(self.is_linked, "the copy", 300, self.servers[1])

    def is_linked(self):
        return b"master_link_status:up" in ask(self.replica, "INFO", "replication")

    def require_sync(self):
        """Makes the primary, which must be a node, wait for its replica."""
        nodes = Cluster(self.program, self.directory, ports=self.ports)
        nodes.patch("/v1/cluster/config", {"durability": "sync"})
        nodes.await_health()
        wait_until(lambda: nodes.list("/v1/shards", "shards")[0]["in_sync_replica_ids"],
                   "a replica in sync")

    def await_stream(self):
        """A peer may hold back the writes for up to a second after a copy."""
        ask(self.primary, "SET", "streamed", "1")
        wait_until(lambda: ask(self.replica, "DBSIZE") == ask(self.primary, "DBSIZE"),
                   "the replica has all keys")


def write(endpoint, clients, pipeline, prefix, seconds, suffix=b"", reply=b"+OK\r\n"):
    """Sets new keys until the time is over or the server ends. A client stops at a refusal.

    Returns the number of acknowledged writes of each client. `suffix` follows each SET.
    """
    with contextlib.ExitStack() as stack:
        poller = stack.enter_context(select.epoll())
        connections = {}
        for client in range(clients):
            connection = stack.enter_context(socket.create_connection(endpoint, 10))
            connection.setblocking(True)
            poller.register(connection, select.EPOLLIN)
            request = b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$3\r\nxxx\r\n%s" % (
                len(key_format(prefix, client) % 0), key_format(prefix, client), suffix)
            connections[connection.fileno()] = client, connection, request
        # In bytes.
        received = [0] * clients
        replies, deadline = reply * pipeline, time.monotonic() + seconds

        def send(client, connection, request):
            first = received[client] // len(reply)
            connection.sendall(b"".join([request % n for n in range(first, first + pipeline)]))

        def receive(client, connection, request):
            """Returns whether the client goes on."""
            data, expected = connection.recv(4_096), replies[received[client] % len(replies):]
            if not expected.startswith(data):
                received[client] += len(os.path.commonprefix([data, expected]))
                report(f"a client stops at {data[-100:]}")
                return False
            received[client] += len(data)
            if data == expected:
                send(client, connection, request)
            return bool(data)

        for each in connections.values():
            send(*each)
        while connections and time.monotonic() < deadline:
            for handle, _ in poller.poll(0.1):
                try:
                    if receive(*connections[handle]):
                        continue
                except ConnectionError:
                    pass
                poller.unregister(handle)
                del connections[handle]
    return [count // len(reply) for count in received]


def key_format(prefix, client):
    """For the number of a write."""
    return b"%s:%d:%%09d" % (prefix.encode(), client)
