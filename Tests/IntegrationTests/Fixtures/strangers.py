"""Holds 1,000 hostile connections to an HTTP port, and prints by how many MB the node has grown.

Usage: strangers.py PORT TOKEN. The metrics are read with the token while the connections are open.
"""

import contextlib
import http.client
import re
import resource
import socket
import sys

port, token = int(sys.argv[1]), sys.argv[2]
POST = b"POST /v1/cluster/restore HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
ATTACKS = [
    POST + b"Content-Length: 8000000\r\n\r\n" + b"[" * 200_000,
    POST + b"Content-Length: 65000\r\n\r\n" + b"[" * 64_000,
    POST + b"Transfer-Encoding: chunked\r\n\r\n7fffff\r\n" + b"[" * 200_000,
    POST + b"Authorization: Bearer " + b"a" * 12_000,
    b"GET /v1/topology HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer guess\r\n\r\n" * 10,
]


def resident_bytes():
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=50)
    connection.request("GET", "/metrics", headers={"Authorization": f"Bearer {token}"})
    page = connection.getresponse().read().decode()
    return float(re.search(r"^process_resident_memory_bytes (\S+)", page, re.M)[1])


limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (min(4096, limit), limit))
before = resident_bytes()
held = []
for number in range(1000):
    source = (f"127.0.0.{2 + number % 4}", 0)
    held.append(socket.create_connection(("127.0.0.1", port), 50, source))
    # The node closes a connection whose body it does not want.
    with contextlib.suppress(ConnectionError):
        held[-1].sendall(ATTACKS[number % len(ATTACKS)])
print(int(resident_bytes() - before) // 1_000_000)
