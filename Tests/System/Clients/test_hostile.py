"""1,000 hostile connections without credentials, on each port of a node, plain and with TLS. The
node must not end, grow by more than 50 MB, or stop serving others.

With `-s` it prints how many of them the node had open at once. It closes some attackers at once,
and all Redis clients without a login after 10 s. So use an idle machine, which opens all in time.
"""

import contextlib
import os
import time

import pytest

from Tests.System.Clients import attacks
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import BUS_OFFSET, HOST, HTTP_OFFSET, free_ports
from Tests.System.Support.resp import TLSConnection
from Tests.System.Support.servers import Node, credentials, with_tls, with_token

GROWTH_MB_MAX = 50
# For each step of a client with credentials. Attackers are closed after 10 s, which must not be
# what lets it in.
SERVICE_SECONDS_MAX = 8
# How long memory is watched after the last connection.
HOLD_SECONDS = 1

PAYLOADS = {"resp": attacks.RESP_ATTACKS, "http": attacks.HTTP_ATTACKS, "bus": attacks.BUS_ATTACKS}
CASES = [pytest.param(port, port.endswith("tls"), payload, id=f"{port}: {what}")
         for port in ("resp", "resp-tls", "http", "http-tls", "bus")
         for what, payload in PAYLOADS[port.removesuffix("-tls")].items()]
CASES += [pytest.param(port, False, payload, id=f"{port}: {what}")
          for port in ("resp-tls", "http-tls")
          for what, payload in attacks.handshake_attacks().items()]


class Target(Cluster):
    """Closed nodes with a plain port and a TLS port for each protocol."""

    def make_node(self, port):
        [tls_port] = free_ports(1)
        return Node(port=port, tls_port=tls_port, http_port=port + HTTP_OFFSET,
                    http_tls_port=tls_port + HTTP_OFFSET, **with_token(), **with_tls())


def ports_of(node):
    return {"resp": node.port, "resp-tls": node.settings["tls_port"], "bus": node.port + BUS_OFFSET,
            "http": node.settings["http_port"], "http-tls": node.settings["http_tls_port"]}


def serves(node):
    """Whether new clients with credentials are served on all four client ports."""
    ports = ports_of(node)
    secured = TLSConnection(ports["resp-tls"], timeout=SERVICE_SECONDS_MAX, **node.login,
                            ssl_ca_certs=credentials() / "ca.crt")
    with node.connect(SERVICE_SECONDS_MAX) as plain, secured:
        replies = [connection("SET", "key", "value") for connection in (plain, secured)]
    return replies == [b"OK"] * 2 and all(
        node.call("GET", "/v1/topology", url=url, timeout=SERVICE_SECONDS_MAX)["nodes"]
        for url in (node.url, f"https://{HOST}:{ports['http-tls']}"))


@pytest.mark.parametrize("port, has_handshake, payload", CASES)
def test_a_node_withstands(port, has_handshake, payload):
    """Each attack gets a new node, so that none finds memory that an earlier one has left."""
    def sample():
        node.check()
        # Pages of the program's files come and go, whatever an attacker does.
        sizes.append(node.resident_mb("RssAnon"))
        descriptors.append(len(os.listdir(node.proc / "fd")))

    sizes, descriptors = [], []
    with Target(1) as cluster, contextlib.ExitStack() as connections:
        [node] = cluster.nodes
        assert serves(node)
        newcomers = cluster.add_blank(1) if port == "bus" else []
        attacks.attack(connections, ports_of(node)[port], [payload], sample,
                       node.tls if has_handshake else None, SERVICE_SECONDS_MAX)
        for _ in range(10):
            time.sleep(HOLD_SECONDS / 10)
            sample()
        assert serves(node)
        sample()
        for newcomer in newcomers:
            job = cluster.post("/v1/nodes?wait=5s", {"address": newcomer.address})
            assert job["state"] == "succeeded", job
    print(f"{attacks.growth(sizes):.1f} MB more, {max(descriptors) - descriptors[0]} held")
    assert attacks.growth(sizes) <= GROWTH_MB_MAX
