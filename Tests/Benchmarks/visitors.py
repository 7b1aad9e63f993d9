"""Clients of slots that move, for Tests/Benchmarks/moves."""

import binascii
import functools
import itertools
import socket
import threading
import time

from bench import Trouble


@functools.cache
def tags(count):
    """A hash tag for each of the first slots."""
    found, number = {}, 0
    while len(found) < count:
        slot = binascii.crc_hqx(str(number).encode(), 0) % 16_384
        if slot < count:
            found.setdefault(slot, number)
        number += 1
    return [found[slot] for slot in range(count)]


class Client:
    """Follows redirections."""

    def __init__(self, port):
        self.port = port
        self.connections = {}

    def ask(self, command):
        while True:
            reply = self.ask_once(self.port, command)
            if reply.startswith(b"-MOVED"):
                self.port = int(reply.rpartition(b":")[2])
            elif reply.startswith(b"-ASK"):
                port = int(reply.rpartition(b":")[2])
                self.ask_once(port, "ASKING")
                reply = self.ask_once(port, command)
            if not reply.startswith((b"-MOVED", b"-ASK", b"-TRYAGAIN")):
                return reply

    def ask_once(self, port, command):
        if port not in self.connections:
            connection = socket.create_connection(("127.0.0.1", port), timeout=30)
            self.connections[port] = (connection, connection.makefile("rb"))
        connection, replies = self.connections[port]
        connection.sendall(command.encode() + b"\r\n")
        reply = replies.readline()
        if reply.startswith(b"$") and reply != b"$-1\r\n":
            replies.read(int(reply[1:]) + 2)
        return reply


class Visitor(threading.Thread):
    """Sends a command for a key of each slot, one after the other, until it is stopped."""

    def __init__(self, port, slots, command="SET {} 1", pause=0):
        super().__init__(daemon=True)
        self.client = Client(port)
        self.keys = [f"{{{tag}}}0" for tag in tags(slots)]
        self.command = command
        self.pause = pause
        self.is_stopping = False
        # Of each command, in milliseconds.
        self.waits = []
        self.refusal = None

    def run(self):
        for key in itertools.cycle(self.keys):
            if self.is_stopping or self.refusal:
                return
            start = time.monotonic()
            reply = self.client.ask(self.command.format(key))
            self.waits.append((time.monotonic() - start) * 1e3)
            if reply[:1] not in (b"+", b"$") or reply == b"$-1\r\n":
                self.refusal = reply
            time.sleep(self.pause)

    def stop(self):
        self.is_stopping = True
        self.join()
        if self.refusal:
            raise Trouble(f"a client got {self.refusal}")
