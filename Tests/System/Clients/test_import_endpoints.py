"""Imports and exports reach a Redis Cluster where its clients do, and say why they cannot.

EMBER_TEST_SERVERS must name a Valkey and a Redis 8.
"""

import pytest

from Tests.System.Clients.moves import program
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import HOST, free_ports, wait_until
from Tests.System.Support.servers import Peer, Problem, credentials
from Tests.System.Support.tools import Failure, run

# The servers do not listen at this address.
UNREACHABLE = "127.0.0.2"


def tls_peer(certificate="node", directory=None, **settings):
    """Its `port` stays plain, for the test."""
    files = directory or credentials()
    return Peer(tls_port=free_ports(1)[0], tls_ca_cert_file=credentials() / "ca.crt",
                tls_cert_file=files / f"{certificate}.crt",
                tls_key_file=files / f"{certificate}.key", **settings)


def tls_address(peer):
    return f"{HOST}:{peer.settings['tls_port']}"


@pytest.mark.parametrize("endpoint", ["hostname", "unknown-endpoint"])
@pytest.mark.parametrize("name", ["Redis 7", "Redis 8", "Valkey"])
def test_copies_use_the_endpoint_that_clients_get(name, endpoint):
    with Peer(program(name), cluster_announce_ip=UNREACHABLE, cluster_announce_hostname="localhost",
              cluster_preferred_endpoint_type=endpoint) as peer, Cluster(1) as cluster:
        peer.take_all_slots()
        peer.ask("SET", "in", 1)
        cluster.emberctl("import", peer.address, "--cutover", "--yes")
        assert cluster.nodes[0].ask("GET", "in") == b"1"
        peer.ask("CLIENT", "UNPAUSE")
        peer.ask("FLUSHALL")
        cluster.emberctl("export-to", peer.address, "--cutover", "--yes")
        assert peer.ask("GET", "in") == b"1"


def test_a_certificate_may_be_for_the_announced_name(tmp_path):
    """The second node's certificate is neither for its address nor for the host of the request."""
    run(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 9 -subj "
        "/CN=named -keyout named.key -out named.crt -addext basicConstraints=CA:FALSE -addext "
        "subjectAltName=DNS:shard.test".split(),
        "-CA", credentials() / "ca.crt", "-CAkey", credentials() / "ca.key", cwd=tmp_path)

    def member(*files, **settings):
        return tls_peer(*files, tls_cluster="yes", tls_auth_clients="no",
                        cluster_port=free_ports(1)[0], **settings)

    with member() as seed, \
            member("named", tmp_path, cluster_announce_hostname="shard.test") as named, \
            Cluster(1, tls_outgoing_ca_cert_file=credentials() / "ca.crt") as cluster:
        named.take_all_slots()
        named.ask("SET", "in", 1)
        seed.ask("CLUSTER MEET", HOST, named.settings["tls_port"], named.settings["cluster_port"])
        wait_until(lambda: seed.serves() and b"shard.test" in seed.ask("CLUSTER", "NODES"),
                   "the seed knows the name", 60)
        cluster.emberctl("import", tls_address(seed), "--tls", "--cutover", "--yes")
        assert cluster.nodes[0].ask("GET", "in") == b"1"


@pytest.mark.parametrize("protocol", ["TLSv1.2", "TLSv1.3"])
@pytest.mark.parametrize("option", ["--tls-outgoing-ca-cert-file", "--tls-client-cert-file"])
def test_a_tls_error_names_the_option_that_fixes_it(option, protocol):
    knows_ca = option == "--tls-client-cert-file"
    settings = {"tls_outgoing_ca_cert_file": credentials() / "ca.crt"} if knows_ca else {}
    with tls_peer(cluster_enabled="no", tls_protocols=protocol) as peer, \
            Cluster(1, **settings) as cluster:
        for command in ("import", "export-to"):
            with pytest.raises(Failure, match=option) as refusal:
                cluster.emberctl(command, tls_address(peer), "--tls", "--yes")
            assert "hint:" not in str(refusal.value)
        with pytest.raises(Problem, match=option):
            cluster.operate("/v1/imports", {"source": tls_address(peer), "tls": True})
