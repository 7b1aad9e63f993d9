"""The attacks of Tests/Clients/hostile. Each gets a new node, so that none finds memory that an
earlier one has left. No attacker reads a reply."""

import contextlib
import json
import os
import pathlib
import resource
import socket
import ssl
import sys
import tempfile
import time
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "Benchmarks"))

from bench import (  # noqa: E402
    Server, Trouble, certificate, free_ports, resident_mb, secret_file, wait_until)

CONNECTIONS = 1_000
GROWTH_MB_MAX = 50
# For each step of a client with credentials. Strangers are closed after 10 s, which must not be
# what lets it in.
SERVICE_SECONDS_MAX = 8
# How long memory is watched after the last connection.
HOLD_SECONDS = 1

RESP_ATTACKS = {
    "a million arguments": b"*1000000\r\n" + b"$1\r\nx\r\n" * 20_000,
    "an argument of 500 MB": b"*2\r\n$3\r\nSET\r\n$500000000\r\n" + b"x" * 200_000,
    "PINGs": b"PING\r\n" * 40_000,
    "HELLO with 10,000 options":
        b"*10002\r\n$5\r\nHELLO\r\n$1\r\n3\r\n" + b"$7\r\nSETNAME\r\n" * 10_000,
    "the largest request, without its end":
        b"*3\r\n$16384\r\n" + b"x" * 16_384 + b"\r\n$4000\r\n" + b"x" * 3_999,
    "wrong passwords": b"AUTH stranger wrong\r\n" * 10_000,
    "6 KB of wrong passwords": b"AUTH stranger wrong\r\n" * 290,
}
POST = b"POST /v1/cluster/restore HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
HTTP_ATTACKS = {
    "a body of 8 MB": POST + b"Content-Length: 8000000\r\n\r\n" + b"[" * 200_000,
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


class Node(Server):
    """A closed node with a plain port and a TLS port for each protocol."""

    def __init__(self, program, port, tls_port, files, directory):
        secret, token, cert, key = files
        self.ports = {"resp": port, "resp-tls": tls_port, "http": port + 1_000,
                      "http-tls": tls_port + 1_000, "bus": port + 10_000}
        self.token, self.tls = token.read_text(), ssl.create_default_context(cafile=cert)
        super().__init__(f"node-{port}", [str(word) for word in (
            program, "--data-dir", port, "--port", port, "--tls-port", tls_port,
            "--http-port", port + 1_000, "--http-tls-port", tls_port + 1_000,
            "--cluster-secret-file", secret, "--bootstrap-token-file", token,
            "--tls-cert-file", cert, "--tls-key-file", key)], directory)

    def connect(self, port, has_handshake, source="127.0.0.1"):
        connection = socket.create_connection(
            ("127.0.0.1", self.ports[port]), SERVICE_SECONDS_MAX, (source, 0))
        if has_handshake:
            return self.tls.wrap_socket(connection, server_hostname="127.0.0.1")
        return connection

    def call(self, port, path, body=None):
        scheme = "https" if port == "http-tls" else "http"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        request = urllib.request.Request(
            f"{scheme}://127.0.0.1:{self.ports[port]}{path}", body and json.dumps(body).encode(),
            headers)
        with urllib.request.urlopen(request, None, SERVICE_SECONDS_MAX, context=self.tls) as reply:
            return json.load(reply)

    def serves(self):
        """Whether new clients with credentials are served on all four client ports."""
        for port in ("resp", "resp-tls"):
            with self.connect(port, port == "resp-tls") as client, client.makefile("rb") as replies:
                client.sendall(f"AUTH bootstrap {self.token}\r\nSET key value\r\n".encode())
                if [replies.readline(), replies.readline()] != [b"+OK\r\n"] * 2:
                    return False
        return all(self.call(port, "/v1/topology")["nodes"] for port in ("http", "http-tls"))

    def descriptor_count(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))


def attack(node, port, has_handshake, payload, stack):
    """Opens the connections. Returns the growth in MB, and how many the node has held at most."""
    sizes, counts = [], []

    def sample():
        node.check()
        sizes.append(resident_mb(node.process.pid))
        counts.append(node.descriptor_count())

    for number in range(CONNECTIONS):
        if number % 25 == 0:
            sample()
        # One address gets only a part of the HTTP connections.
        connection = stack.enter_context(
            node.connect(port, has_handshake, f"127.0.0.{2 + number % 4}"))
        connection.setblocking(False)
        with contextlib.suppress(OSError):  # The node has closed it, or reads no more.
            connection.send(payload)
    for _ in range(10):
        time.sleep(HOLD_SECONDS / 10)
        sample()
    if not node.serves():
        raise Trouble("a client with credentials is refused")
    sample()
    # A young node also gives memory back, so growth counts from the lowest sample before.
    return max(size - min(sizes[:i + 1]) for i, size in enumerate(sizes)), max(counts) - counts[0]


def trial(program, files, port, has_handshake, payload):
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        ports = free_ports(4)

        def start(plain, tls):
            node = stack.enter_context(Node(program, plain, tls, files, directory))
            wait_until(lambda: node.call("http", "/readyz"), "a node starts", server=node)
            return node

        node = start(*ports[:2])
        node.call("http", "/v1/cluster/bootstrap?wait=5s",
                  {"nodes": [{"address": f"127.0.0.1:{ports[0]}"}]})
        wait_until(node.serves, "the node serves", server=node)
        if port == "bus":
            start(*ports[2:])
        result = attack(node, port, has_handshake, payload, stack)
        if port == "bus":
            join = node.call("http", "/v1/nodes?wait=5s", {"address": f"127.0.0.1:{ports[2]}"})
            if join["state"] != "succeeded":
                raise Trouble(f"another node does not join: {join['blockers']}")
        return result


def main():
    program, *ports = sys.argv[1:]
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(limit, 65_536), limit))
    attacks = {"resp": RESP_ATTACKS, "http": HTTP_ATTACKS, "bus": BUS_ATTACKS}
    failures = 0
    with tempfile.TemporaryDirectory(prefix="ember-hostile-") as name:
        folder = pathlib.Path(name)
        files = secret_file(folder / "secret"), secret_file(folder / "token"), *certificate(folder)
        for port in ports or ["resp", "resp-tls", "http", "http-tls", "bus"]:
            protocol, _, tls = port.partition("-")
            cases = [(bool(tls), *case) for case in attacks[protocol].items()]
            cases += [(False, *case) for case in handshake_attacks().items() if tls]
            for has_handshake, what, payload in cases:
                try:
                    growth, held = trial(program, files, port, has_handshake, payload)
                    is_met, text = growth <= GROWTH_MB_MAX, f"{growth:5.1f} MB more, {held:4} held"
                except (Trouble, OSError) as error:
                    is_met, text = False, repr(error)
                failures += not is_met
                print(f"{port:9} {what:38} {text}  {'PASS' if is_met else 'FAIL'}", flush=True)
    if failures:
        sys.exit(f"hostile: {failures} attacks were not withstood")


main()
