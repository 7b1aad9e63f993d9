"""redis-cli with `--cluster`, redis-py, valkey-glide and Prometheus use a cluster with TLS. Each
has only the rights that deploy/docs/acl.md and monitoring.md give it.
"""

import asyncio
import urllib.error

import glide
import pytest
import redis

from Tests.System.Clients.prometheus import Prometheus
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.servers import credentials, with_tls, with_token
from Tests.System.Support.tools import run

pytestmark = pytest.mark.sequential
RULES = {
    "shop": "~shop:* %R~catalog:* +@read +@write +@transaction -@dangerous +@handshake",
    "tool": "role=operator ~* +@handshake +cluster +migrate +dbsize +multi +exec"}
VALUES = {f"shop:{number}": str(number).encode() for number in range(500)}


def cli(node, user, *words):
    password = node.token if user == "bootstrap" else f"{user}-password"
    login = ["--user", user, "--pass", password] if user else []
    return run("redis-cli", "--tls", "--cacert", credentials() / "ca.crt", "-p", node.port,
               *login, *words)


@pytest.fixture(scope="module")
def cluster():
    with Cluster(6, is_formed=False, **with_token(), **with_tls()) as cluster:
        yield cluster


@pytest.fixture
def node(cluster):
    return cluster.nodes[0]


def try_redis_py(node, protocol, is_writing):
    client = redis.RedisCluster(
        *node.endpoint, username="shop", password="shop-password", protocol=protocol, ssl=True,
        ssl_ca_certs=credentials() / "ca.crt", client_name="shop")
    assert (len(client.get_primaries()), len(client.get_replicas())) == (3, 3)
    if is_writing:
        client.mset_nonatomic(VALUES)
    assert client.mget_nonatomic(list(VALUES)) == list(VALUES.values())
    transaction = client.pipeline(transaction=True)
    assert transaction.set("shop:{n}", 1).incr("shop:{n}").execute() == [b"OK", 2]
    assert client.get("catalog:1") is None
    with pytest.raises(redis.exceptions.NoPermissionError):
        client.set("catalog:1", "free")


async def try_glide(node):
    glide.Logger.set_logger_config(glide.LogLevel.ERROR)
    tls = glide.TlsAdvancedConfiguration(root_pem_cacerts=(credentials() / "ca.crt").read_bytes())
    client = await glide.GlideClusterClient.create(glide.GlideClusterClientConfiguration(
        [glide.NodeAddress(*node.endpoint)], use_tls=True, request_timeout=10_000,
        credentials=glide.ServerCredentials("shop-password", "shop"),
        advanced_config=glide.AdvancedGlideClusterClientConfiguration(
            connection_timeout=10_000, tls_config=tls)))
    assert await client.mget(list(VALUES)) == list(VALUES.values())
    transaction = glide.ClusterBatch(is_atomic=True).set("shop:{n}", "1").incr("shop:{n}")
    assert await client.exec(transaction, raise_on_error=True) == ["OK", 2]
    with pytest.raises(glide.RequestError, match="permissions"):
        await client.set("catalog:1", "free")
    await client.close()


def try_libraries(node, is_writing):
    for protocol in (2, 3):
        try_redis_py(node, protocol, is_writing)
    asyncio.run(try_glide(node))


def test_redis_cli_creates_the_cluster_and_its_users(cluster, node):
    assert "All 16384 slots covered" in cli(
        node, "bootstrap", "--cluster", "create", *(each.address for each in cluster.nodes),
        "--cluster-replicas", 1, "--cluster-yes")
    cluster.await_health()
    for user, rules in RULES.items():
        assert "OK" in cli(node, "bootstrap", "acl", "setuser", user, "on", f">{user}-password",
                           *rules.split())
    cluster.wait()


def test_redis_cli_has_the_rights_of_its_user(node):
    for letter in "abcdef":
        assert "OK" in cli(node, "shop", "-c", "set", f"shop:{letter}", letter)
    assert "NOPERM" in cli(node, "shop", "-c", "set", "catalog:1", "free")
    assert "NOPERM" in cli(node, "shop", "-c", "flushall")
    assert "NOAUTH" in cli(node, None, "get", "shop:a")


def test_libraries_write(node):
    try_libraries(node, is_writing=True)


def test_redis_cli_reshards(cluster, node):
    source, target = (cli(each, "tool", "cluster", "myid").strip() for each in cluster.nodes[:2])
    keys = int(cli(node, "tool", "dbsize"))
    assert "Moving slot 99 " in cli(
        node, "tool", "--cluster", "reshard", node.address, "--cluster-yes",
        "--cluster-from", source, "--cluster-to", target, "--cluster-slots", 100)
    assert int(cli(node, "tool", "dbsize")) < keys
    cluster.wait()
    assert "All 16384 slots covered" in cli(node, "tool", "--cluster", "check", node.address)


def test_libraries_read_after_the_reshard(node):
    try_libraries(node, is_writing=False)


def test_prometheus_needs_only_a_viewer(cluster, node):
    with Prometheus([node], cluster.make_token("prometheus", "viewer")) as prometheus:
        prometheus.await_result("sum(up) == 6")
        prometheus.await_result("sum(ember_keyspace_hits_total) >= 2000")
    with pytest.raises(urllib.error.HTTPError, match="401"):
        node.opener.open(node.url + "/metrics")
