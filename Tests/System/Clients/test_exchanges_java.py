"""The exchanges that Lettuce 7.7 and Jedis 7.5 depend on, with Sentinel and in cluster mode.

Debian has no current version of these clients, so the tests send the commands that were recorded
from them, and check the fields and events that they read.
"""

import re

import pytest
import redis
from redis._parsers import _RESP3Parser

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import entered, free_ports, wait_until
from Tests.System.Support.resp import SLOTS, Connection, Refusal, slot_of
from Tests.System.Support.servers import Node

NAME = "mymaster"
KEY = "written"


class RESP3Parser(_RESP3Parser):
    parse_error = Refusal


def lettuce(endpoint):
    """A connection after the handshake that Lettuce makes at every port."""
    host, port = endpoint
    connection = Connection(port, host, timeout=30)
    connection.set_parser(RESP3Parser)
    hello = connection("HELLO", 3)
    connection.protocol = 3
    assert isinstance(hello[b"id"], int) and isinstance(hello[b"mode"], bytes)
    assert re.fullmatch(rb"\d+\.\d+\.\d+", hello[b"version"])
    assert connection("CLIENT", "SETINFO", "lib-name", "Lettuce") == b"OK"
    # Lettuce ignores an error here, but the connection must stay open.
    connection.attempt("CLIENT MAINT_NOTIFICATIONS on moving-endpoint-type internal-ip")
    return connection


def jedis(endpoint):
    """A connection after the handshake that Jedis makes at every port."""
    host, port = endpoint
    connection = Connection(port, host, timeout=30)
    assert connection.pipeline([["CLIENT", "SETINFO", "LIB-NAME", "jedis"],
                                ["CLIENT", "SETINFO", "LIB-VER", "7.5.3"]]) == [b"OK", b"OK"]
    return connection


def endpoint_of(host, port):
    return host.decode(), int(port)


def hand_over(cluster):
    """Returns the new primary of the key."""
    cluster.emberctl("failover", cluster.primary_of(KEY).address, "--yes")
    cluster.await_health()
    return cluster.primary_of(KEY)


@pytest.fixture
def cluster():
    with Cluster(1, 2, keyspace="databases", has_sentinels=True) as cluster:
        yield cluster


def named_primary(node):
    with lettuce(node.sentinel) as sentinel:
        return endpoint_of(*sentinel("SENTINEL", "get-master-addr-by-name", NAME))


def test_lettuce_is_disconnected_from_a_former_primary_and_finds_the_new_one(cluster):
    """A plain connection subscribes to nothing, and asks again only after it has been closed."""
    first = cluster.nodes[0]
    with lettuce(named_primary(first)) as writer:
        assert writer("SET", KEY, 1) == b"OK"
        hand_over(cluster)
        with pytest.raises(redis.ConnectionError):
            writer.read_response()
    with lettuce(named_primary(first)) as writer:
        assert writer("SET", KEY, 2) == b"OK"


def test_the_handshake_of_lettuce_fails_at_a_node_that_knows_no_primary():
    """After a successful handshake, Lettuce would not try the next Sentinel."""
    with Node(sentinel_port=free_ports(1)[0]) as node, pytest.raises(redis.ConnectionError):
        lettuce(node.sentinel)


def topology(node):
    """The primary and the usable replicas, as Lettuce's `MasterReplica` finds them."""
    with lettuce(node.sentinel) as sentinel:
        primary, replicas = sentinel.pipeline([["SENTINEL", "master", NAME],
                                               ["SENTINEL", "REPLICAS", NAME]])
    usable = {endpoint_of(replica[b"ip"], replica[b"port"]) for replica in replicas
              if not re.search(rb"s_down|o_down|disconnected", replica[b"flags"])}
    return endpoint_of(primary[b"ip"], primary[b"port"]), usable


def test_lettuce_finds_the_replicas_and_reads_from_them(cluster):
    primary, *replicas = cluster.nodes
    primary.ask("SET", KEY, "value")
    cluster.wait()
    for node in cluster.nodes:
        assert topology(node) == (primary.endpoint, {replica.endpoint for replica in replicas})
        with lettuce(node.endpoint) as reader:
            assert reader("CLIENT", "SETNAME", "lettuce#MasterReplicaTopologyRefresh") == b"OK"
            assert reader("PING", "NODES") == b"NODES"
            assert reader("GET", KEY) == b"value"


def await_event(subscriber, channel, pattern):
    def is_next():
        *header, text = subscriber.read_response(push_request=True)
        return header == [b"pmessage", b"*", channel.encode()] and re.match(pattern, text.decode())

    wait_until(is_next, f"the event {channel} {pattern}", 30, interval=0)


def test_lettuce_gets_the_events_that_make_it_refresh_its_topology(cluster):
    primary, replica, lost = cluster.nodes
    about_lost = f"slave {lost.address} .* @ {NAME} "
    with lettuce(primary.sentinel) as subscriber:
        subscriber.send_command("PSUBSCRIBE", "*")
        assert subscriber.read_response(push_request=True) == [b"psubscribe", b"*", 1]
        with lost.killed():
            await_event(subscriber, "+sdown", about_lost)
            assert topology(primary) == (primary.endpoint, {replica.endpoint})
        await_event(subscriber, "-sdown", about_lost)
        cluster.await_health()
        assert topology(primary) == (primary.endpoint, {replica.endpoint, lost.endpoint})
        successor = hand_over(cluster)
        await_event(subscriber, "+switch-master", f"{NAME} ")
        assert topology(primary)[0] == successor.endpoint


def test_jedis_takes_the_new_primary_from_the_event_of_each_sentinel(cluster):
    """Jedis does not ask again while its subscriptions last, even if its writes fail."""
    with entered(jedis(node.sentinel) for node in cluster.nodes) as subscribers:
        for subscriber in subscribers:
            named = subscriber("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)
            assert endpoint_of(*named) == cluster.nodes[0].endpoint
            assert subscriber("SUBSCRIBE", "+switch-master")[0] == b"subscribe"
        hand_over(cluster)
        for subscriber in subscribers:
            name, _, _, host, port = subscriber.read_response()[2].split(b" ")
            assert name.decode() == NAME
            with jedis(endpoint_of(host, port)) as writer:
                assert writer("SET", KEY, 1) == b"OK"


def lettuce_slot_map(connection):
    assert connection("CLIENT", "SETNAME", "lettuce#ClusterTopologyRefresh") == b"OK"
    info = connection.info()
    assert info["connected_clients"] > 0 and isinstance(info["master_repl_offset"], int)
    owners, own_ids = {}, []
    for line in connection("CLUSTER", "NODES").splitlines():
        node_id, address, flags, _, ping, pong, epoch, link, *ranges = line.split(b" ")
        assert ping.isdigit() and pong.isdigit() and epoch.isdigit() and link == b"connected"
        assert (b"master" if ranges else b"slave") in flags.split(b",")
        if b"myself" in flags.split(b","):
            own_ids.append(node_id)
        endpoint = endpoint_of(*address.partition(b"@")[0].split(b":"))
        for bounds in (text.split(b"-") for text in ranges):
            owners |= dict.fromkeys(range(int(bounds[0]), int(bounds[-1]) + 1), endpoint)
    assert own_ids == [connection("CLUSTER", "MYID")]
    return owners


def jedis_slot_map(connection):
    return {slot: (host.decode(), port)
            for first, last, (host, port, *_), *_ in connection("CLUSTER", "SLOTS")
            for slot in range(first, last + 1)}


@pytest.mark.parametrize("connect, slot_map", [
    (lettuce, lettuce_slot_map), (jedis, jedis_slot_map),
], ids=["Lettuce", "Jedis"])
def test_redirections_and_slot_maps_agree_after_a_handover_and_a_slot_move(connect, slot_map):
    """Lettuce refuses a redirection to an address outside its map, and Jedis a map with gaps."""
    slot = slot_of(KEY)

    def assert_all_name(owner):
        for node in cluster.nodes:
            with connect(node.endpoint) as connection:
                owners = slot_map(connection)
                assert len(owners) == SLOTS and owners[slot] == owner.endpoint
                if node is owner:
                    assert connection("SET", KEY, 1) == b"OK"
                else:
                    assert str(connection.attempt("SET", KEY, 1)) == f"MOVED {slot} {owner.address}"

    with Cluster(2, 1) as cluster:
        successor = hand_over(cluster)
        assert_all_name(successor)
        target, = (node for node in cluster.primaries() if node is not successor)
        shard_id = cluster.get(f"/v1/nodes/{target.id}")["shard_id"]
        cluster.finish(cluster.begin_migration([slot], shard_id))
        cluster.wait()
        assert_all_name(target)
