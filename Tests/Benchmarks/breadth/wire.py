"""A client that is quick enough to keep a server busy, because it parses no reply while it runs."""

import io
import socket

from Tests.System.Support.resp import encode
from Tests.System.Support.tools import Failure

# Its reply ends the replies to a pipeline, also on a connection that has subscribed.
MARKER = encode([b"PING", b"end-of-pipeline"])
MARKER_REPLY = b"$15\r\nend-of-pipeline\r\n"
TIMEOUT_SECONDS = 20
ROOM = memoryview(bytearray(1 << 20))


class Wire:
    def __init__(self, endpoint, tls=None):
        self.socket = socket.create_connection(endpoint, TIMEOUT_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=endpoint[0])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def send(self, requests):
        self.socket.sendall(requests)

    def read(self):
        if not (count := self.socket.recv_into(ROOM)):
            raise Failure("the server has closed the connection")
        return ROOM[:count]

    def receive_bytes(self, count):
        replies = bytearray()
        while len(replies) < count:
            replies += self.read()
        return replies

    def receive(self, ending):
        """Reads until `ending` has come. Pushed messages may follow it."""
        replies, latest = bytearray(), b""
        while replies.rfind(ending, -len(latest) - len(ending)) < 0:
            latest = self.read()
            replies += latest
        return replies

    def exchange(self, requests=b""):
        """All replies up to those to these requests."""
        self.send(requests + MARKER)
        replies = self.receive(MARKER_REPLY)
        del replies[replies.rfind(MARKER_REPLY):]
        return replies

    def ask(self, request):
        """The reply to one request. It must be so short that it arrives in one piece."""
        self.send(request)
        return self.receive(b"\r\n")


def checked(replies):
    """Returns the replies, or raises the first error among them."""
    if replies.startswith(b"-") or b"\r\n-" in replies:
        stream = io.BytesIO(replies)
        for line in stream:
            if line.startswith(b"-"):
                raise Failure(f"the reply is {line.strip().decode(errors='replace')[:200]}")
            if line.startswith((b"$", b"=")) and (length := int(line[1:])) >= 0:
                stream.seek(length + 2, io.SEEK_CUR)
    return replies
