"""A primary with one replica, and clients that count, for the benchmark `replication`."""

import contextlib
import os
import select
import socket
import time

from Tests.System.Support.cluster import Group
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Node, Peer
from Tests.System.Support.tools import report


class Pair(Group):
    """Two nodes, or two servers of a peer's program; the same commands join them. The first has all
    slots, and the second is empty until `follow`."""

    def __init__(self, peer=None):
        self.peer = peer

    def launch(self):
        log = "yes" if os.environ.get("EMBER_PERSISTENCE") == "everysec" else "no"
        # Like a peer, a node waits for no fsync, and for its replica only after `require_sync`.
        mode = {"durability": "async",
                "persistence": os.environ.get("EMBER_PERSISTENCE", "everysec")}
        self.start_all([Peer(self.peer, appendonly=log) if self.peer else Node(**mode)
                        for _ in range(2)])
        self.primary, self.replica = self.nodes
        self.primary.take_all_slots()
        self.primary_id = self.primary.id
        self.primary.ask("CLUSTER MEET", *self.replica.endpoint)
        wait_until(self.replica.serves, "the second server joins")

    def follow(self):
        """Makes the second server a replica, and returns when it has all keys."""
        self.replica.ask("CLUSTER REPLICATE", self.primary_id)
        wait_until(self.replica.is_linked, "the copy", 300, self)

    def require_sync(self):
        """Makes the primary, which must be a node, wait for its replica."""
        self.primary.call("PATCH", "/v1/cluster/config", {"durability": "sync"})
        self.primary.wait("--healthy")

    def await_stream(self):
        """A peer may hold back the writes for up to a second after a copy."""
        self.primary.ask("SET", "streamed", 1)
        wait_until(lambda: self.replica.ask("DBSIZE") == self.primary.ask("DBSIZE"),
                   "the replica has all keys")


def write(server, clients, pipeline, prefix, seconds, suffix=b"", reply=b"+OK\r\n"):
    """Sets new keys until the time is over or the server ends. A client stops at a refusal.

    Returns the number of acknowledged writes of each client. `suffix` follows each SET. The
    sockets are bare, because one thread must keep the server busy.
    """
    with contextlib.ExitStack() as stack:
        poller = stack.enter_context(select.epoll())
        connections = {}
        for client in range(clients):
            connection = stack.enter_context(socket.create_connection(server.endpoint, 10))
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
