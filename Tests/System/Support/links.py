"""A slow network between a client and one server, without namespaces."""

import contextlib
import math
import queue
import socket
import socketserver
import threading
import time

from Tests.System.Support.processes import HOST


class DelayedLink(socketserver.ThreadingTCPServer):
    """Stands for a distant server. Requests arrive `delay` seconds late, but do not wait for each
    other. Each connection carries at most `reply_rate` bytes of replies per second."""

    daemon_threads = True

    def __init__(self, server, delay=0, reply_rate=math.inf):
        super().__init__((HOST, 0), None)
        self.endpoint = server.endpoint
        self.delay = delay
        self.reply_rate = reply_rate
        self.address = f"{HOST}:{self.server_address[1]}"

    def __enter__(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def finish_request(self, request, client_address):
        with socket.create_connection(self.endpoint) as server:
            replies = (server, request, 0, self.reply_rate)
            threading.Thread(target=self.relay, args=replies, daemon=True).start()
            self.relay(request, server, self.delay, math.inf)

    def relay(self, source, target, delay, rate):
        arrived = queue.SimpleQueue()

        def receive():
            with contextlib.suppress(OSError):
                while data := source.recv(1 << 18):
                    arrived.put((time.monotonic() + delay, data))
            arrived.put(None)

        threading.Thread(target=receive, daemon=True).start()
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for due, data in iter(arrived.get, None):
                time.sleep(max(0, due - time.monotonic()) + len(data) / rate)
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)
