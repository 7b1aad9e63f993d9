"""The exchanges that go-redis 9.22, node-redis 6.2 and ioredis 6.0 depend on, with Sentinel and in
cluster mode.

Debian has no current version of these clients, so the tests send the commands that were recorded
from them, and check the fields and events that they read.
"""

import re

import pytest
import redis

from Tests.System.Clients.test_exchanges_java import KEY, NAME, RESP3Parser, endpoint_of, hand_over
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import SLOTS, Connection, Refusal, slot_of
from Tests.System.Support.servers import DEFAULT_TIMINGS

# Each client sends these commands after `HELLO 3`, at every port.
GO_REDIS = "client setinfo LIB-NAME go-redis(,go1.26.3)", "client setinfo LIB-VER 9.22.0"
NODE_REDIS = "CLIENT SETINFO LIB-VER 6.2.1", "CLIENT SETINFO LIB-NAME node-redis"
IOREDIS = "client SETINFO LIB-VER 6.0.0", "client SETINFO LIB-NAME ioredis"
# The first pattern lacks the plus sign, so node-redis never gets `+switch-master`.
NODE_REDIS_PATTERNS = (b"switch-master", b"[-+]sdown", b"+slave", b"+sentinel", b"[-+]odown",
                       b"+slave-reconf-done")


def connect(handshake, endpoint):
    host, port = endpoint
    connection = Connection(port, host, timeout=30)
    connection.set_parser(RESP3Parser)
    assert connection("HELLO", 3)[b"proto"] == 3
    connection.protocol = 3
    assert connection.pipeline([command.split() for command in handshake]) == [b"OK", b"OK"]
    return connection


def subscribe(connection, command, *channels):
    connection.send_command(command, *channels)
    for count, channel in enumerate(channels, 1):
        assert connection.read_response(push_request=True) == [command, channel, count]


def usable(servers):
    """The endpoints of those entries in a reply of `SENTINEL` that all three clients accept."""
    return {endpoint_of(server[b"ip"], server[b"port"]) for server in servers
            if not re.search(rb"[so]_down|disconnected|failover_in_progress", server[b"flags"])}


def named_primary(handshake, node):
    with connect(handshake, node.sentinel) as sentinel:
        return endpoint_of(*sentinel("sentinel get-master-addr-by-name", NAME))


def databases(**options):
    return Cluster(1, 2, keyspace="databases", has_sentinels=True, **options)


@pytest.fixture
def cluster():
    with databases() as cluster:
        yield cluster


@pytest.mark.parametrize("handshake, question", [
    (GO_REDIS, "sentinel replicas"), (NODE_REDIS, "SENTINEL REPLICAS"),
    (IOREDIS, "sentinel slaves"),
], ids=["go-redis", "node-redis", "ioredis"])
def test_a_reader_finds_the_other_sentinels_and_the_live_replicas(cluster, handshake, question):
    primary, replica, lost = cluster.nodes
    primary.ask("SET", KEY, "value")
    cluster.wait()
    with connect(handshake, primary.sentinel) as sentinel:
        assert usable(sentinel("sentinel sentinels", NAME)) == {replica.sentinel, lost.sentinel}
        assert usable(sentinel(question, NAME)) == {replica.endpoint, lost.endpoint}
        # None of these clients sends `READONLY` first.
        with connect(handshake, replica.endpoint) as reader:
            assert reader("get", KEY) == b"value"
        lost.kill()
        wait_until(lambda: usable(sentinel(question, NAME)) == {replica.endpoint},
                   "the Sentinel flags the dead replica", 60)


def test_go_redis_takes_the_new_primary_from_the_event(cluster):
    first = cluster.nodes[0]
    assert named_primary(GO_REDIS, first) == first.endpoint
    with connect(GO_REDIS, first.sentinel) as subscriber:
        subscribe(subscriber, b"subscribe", b"+switch-master", b"+replica-reconf-done")
        successor = hand_over(cluster)
        kind, channel, text = subscriber.read_response(push_request=True)
    name, _, _, host, port = text.split(b" ")
    assert (kind, channel, name.decode()) == (b"message", b"+switch-master", NAME)
    assert endpoint_of(host, port) == named_primary(GO_REDIS, first) == successor.endpoint


def test_node_redis_gets_an_event_after_a_stopped_primary_is_replaced():
    """Its connection to the primary stays open, so only an event makes node-redis ask again."""
    with databases(timeouts=DEFAULT_TIMINGS) as cluster:
        primary = cluster.primary_of(KEY)
        witness = next(node for node in cluster.nodes if node is not primary)

        def successors_after_event():
            assert subscriber.read_response(push_request=True)[0] == b"pmessage"
            with connect(NODE_REDIS, witness.sentinel) as sentinel:
                return usable([sentinel("SENTINEL MASTER", NAME)]) - {primary.endpoint}

        with connect(NODE_REDIS, witness.sentinel) as subscriber:
            subscribe(subscriber, b"psubscribe", *NODE_REDIS_PATTERNS)
            assert subscriber("PING") == b"PONG"
            with primary.suspended():
                wait_until(successors_after_event, "an event after the failover", 30)


def test_a_refusal_of_maintenance_notifications_leaves_the_connection_open(cluster):
    """node-redis asks for them at every port, and go-redis does so in cluster mode."""
    node = cluster.nodes[0]
    for endpoint in node.sentinel, node.endpoint:
        with connect(NODE_REDIS, endpoint) as client:
            reply = client.attempt("CLIENT MAINT_NOTIFICATIONS ON moving-endpoint-type external-ip")
            assert isinstance(reply, Refusal) and reply.code == "ERR"
            assert client("PING") == b"PONG"


def test_ioredis_is_disconnected_from_a_former_primary_and_checks_the_roles(cluster):
    """ioredis subscribes to nothing by default, and asks again only after it has been closed."""
    first = cluster.nodes[0]
    with connect(IOREDIS, named_primary(IOREDIS, first)) as writer:
        assert writer("set", KEY, 1) == b"OK"
        successor = hand_over(cluster)
        with pytest.raises(redis.ConnectionError):
            writer.read_response()
    assert named_primary(IOREDIS, first) == successor.endpoint
    for node in cluster.nodes:
        with connect(IOREDIS, node.endpoint) as connection:
            info = connection.info()
        assert (info["role"], info["loading"]) == ("master" if node is successor else "slave", 0)


def test_go_redis_can_parse_the_table_of_commands():
    """In cluster mode it reads the table to route commands. One malformed row fails all of it."""
    with Cluster(1) as cluster, connect(GO_REDIS, cluster.nodes[0].endpoint) as connection:
        rows = {row[0]: row for row in connection("command")}
    for name, arity, flags, first, last, step, categories, tips, _, _ in rows.values():
        assert all(isinstance(number, int) for number in (arity, first, last, step)), name
        assert all(isinstance(word, bytes) for word in (*flags, *categories, *tips)), name
    assert b"readonly" in rows[b"get"][2] and b"readonly" not in rows[b"set"][2]
    assert rows[b"set"][3:6] == [1, 1, 1]


def slot_map(connection):
    """Reads `CLUSTER SLOTS` as strictly as go-redis, which wants the metadata as a map of texts."""
    owners = {}
    for first, last, *members in connection("cluster slots"):
        for _, port, node_id, metadata in members:
            assert isinstance(port, int) and isinstance(node_id, bytes)
            assert all(isinstance(value, bytes) for value in metadata.values())
        owners |= dict.fromkeys(range(first, last + 1), endpoint_of(*members[0][:2]))
    return owners


def test_redirections_and_slot_maps_agree_after_a_handover_and_a_slot_move():
    """All three read `CLUSTER SLOTS`. ioredis does so in RESP2, and checks `cluster_state` too."""
    slot = slot_of(KEY)

    def assert_all_name(owner):
        for node in cluster.nodes:
            with connect(IOREDIS, node.endpoint) as connection:
                assert connection.info(command="cluster INFO")["cluster_state"] == "ok"
                owners = slot_map(connection)
                assert len(owners) == SLOTS and owners[slot] == owner.endpoint
                if node is owner:
                    assert connection("set", KEY, 1) == b"OK"
                else:
                    assert str(connection.attempt("set", KEY, 1)) == f"MOVED {slot} {owner.address}"
            with node.connect() as refresher:
                assert refresher("client setname ioredis-cluster(refresher)") == b"OK"
                assert [endpoint_of(*primary[:2])
                        for first, last, primary, *_ in refresher("cluster SLOTS")
                        if first <= slot <= last] == [owner.endpoint]

    with Cluster(2, 1, zone="a") as cluster:
        successor = hand_over(cluster)
        assert_all_name(successor)
        target, = (node for node in cluster.primaries() if node is not successor)
        cluster.finish(cluster.begin_migration([slot], target.shard_id))
        cluster.wait()
        assert_all_name(target)
