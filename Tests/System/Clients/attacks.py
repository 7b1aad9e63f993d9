"""What hostile clients without credentials send. No attacker reads a reply.

As a program it holds 1,000 connections with a mix of attacks on a running node, and prints by how
many MB that has grown. It reads that with credentials, while the connections are open.

    python3 -m Tests.System.Clients.attacks resp|http PORT BOOTSTRAP_TOKEN
"""

import contextlib
import re
import resource
import socket
import ssl
import sys
import urllib.request

from Tests.System.Support.processes import HOST
from Tests.System.Support.resp import Connection

CONNECTIONS = 1_000

RESP_ATTACKS = {
    "a million arguments": b"*1000000\r\n" + b"$1\r\nx\r\n" * 20_000,
    "an argument of 500 MB": b"*2\r\n$3\r\nSET\r\n$500000000\r\n" + b"x" * 200_000,
    "PINGs": b"PING\r\n" * 40_000,
    "HELLO with 10,000 options":
        b"*10002\r\n$5\r\nHELLO\r\n$1\r\n3\r\n" + b"$7\r\nSETNAME\r\n" * 10_000,
    "the largest request, without its end":
        b"*3\r\n$16384\r\n" + b"x" * 16_384 + b"\r\n$4000\r\n" + b"x" * 3_999,
    "empty lines": b"\r\n" * 20_000,
    "silence": b"",
    "wrong passwords": b"AUTH intruder wrong\r\n" * 10_000,
    "6 KB of wrong passwords": b"AUTH intruder wrong\r\n" * 290,
}
POST = (b"POST /v1/cluster/restore_users HTTP/1.1\r\n"
        b"Host: 127.0.0.1\r\nContent-Type: application/json\r\n")
HTTP_ATTACKS = {
    "a body of 8 MB": POST + b"Content-Length: 8000000\r\n\r\n" + b"[" * 200_000,
    "a body of 65 KB, without its end": POST + b"Content-Length: 65000\r\n\r\n" + b"[" * 64_000,
    "a chunk of 8 MB": POST + b"Transfer-Encoding: chunked\r\n\r\n7fffff\r\n" + b"[" * 200_000,
    "a header without its end": POST + b"Authorization: Bearer " + b"a" * 12_000,
    "wrong tokens":
        b"GET /v1/nodes HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer guess\r\n\r\n" * 10,
    "reads of the contract": b"GET /openapi.json HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n" * 10,
}
BUS_ATTACKS = {"silence": b"", "half a preface": b"EMBS\x01", "noise": b"\xff" * 200_000}


def handshake_attacks():
    """Bytes that begin a TLS handshake and never end it."""
    written = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), written, False, "a").do_handshake()
    hello = written.read()

    def unfinished(size):
        message = b"\x01" + size.to_bytes(3, "big") + bytes(min(size - 1, 200_000))
        parts = (message[start:start + 16_384] for start in range(0, len(message), 16_384))
        return b"".join(b"\x16\x03\x01" + len(part).to_bytes(2, "big") + part for part in parts)

    return {
        "half a hello": hello[:len(hello) // 2], "a hello, and no more": hello,
        "a hello of 8 KB, without its end": unfinished(8_000),
        "a hello of 16 KB, without its end": unfinished(16_000),
        "a hello of 16 MB": unfinished(16_000_000)}


def attack(stack, port, payloads, sample, tls=None, timeout=50, may_block=False):
    """Opens the connections, which `stack` closes. It calls `sample` now and then.

    With `may_block` all of a payload is sent, and otherwise what the socket takes at once.
    """
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(limit, 65_536), limit))
    for number in range(CONNECTIONS):
        if number % 25 == 0:
            sample()
        # One address gets only a part of the HTTP connections.
        source = f"127.0.0.{2 + number % 4}", 0
        connection = socket.create_connection((HOST, port), timeout, source)
        connection = stack.enter_context(
            tls.wrap_socket(connection, server_hostname=HOST) if tls else connection)
        connection.settimeout(timeout if may_block else 0)
        # The node has closed it, or reads no more.
        with contextlib.suppress(ConnectionError if may_block else OSError):
            (connection.sendall if may_block else connection.send)(payloads[number % len(payloads)])


def growth(sizes):
    """A young node also gives memory back, so growth counts from the lowest sample before."""
    return max(size - min(sizes[:index + 1]) for index, size in enumerate(sizes))


def resident_bytes(protocol, port, token):
    if protocol == "resp":
        with Connection(port, username="bootstrap", password=token) as connection:
            return connection.info("memory")["used_memory_rss"]
    request = urllib.request.Request(f"http://{HOST}:{port}/metrics")
    request.add_header("Authorization", f"Bearer {token}")
    with urllib.request.urlopen(request, timeout=50) as page:
        return float(re.search(rb"^process_resident_memory_bytes (\S+)", page.read(), re.M)[1])


def main(protocol, port, token):
    def sample():
        sizes.append(resident_bytes(protocol, int(port), token))

    sizes, attacks = [], {"resp": RESP_ATTACKS, "http": HTTP_ATTACKS}[protocol]
    with contextlib.ExitStack() as stack:
        attack(stack, int(port), list(attacks.values()), sample, may_block=protocol == "http")
        sample()
    print(int(growth(sizes)) // 1_000_000)


if __name__ == "__main__":
    main(*sys.argv[1:])
