"""Clients that know no cluster find the primary of the keyspace databases: by the Sentinel ports,
and through deploy/haproxy. With `-s` it prints how long they cannot write.
"""

import contextlib
import functools
import re
import socket
import time

import pytest
import redis

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import (
    HTTP_OFFSET, Process, Repeater, entered, free_ports, paused_together, wait_until)
from Tests.System.Support.resp import Connection, SentinelClient, TLSConnection
from Tests.System.Support.servers import DEFAULT_TIMINGS, Node, credentials, with_tls, with_token
from Tests.System.Support.tools import REPOSITORY
from Tests.System.Support.workloads import Writer

NAME = "mymaster"


def databases(**settings):
    return Cluster(1, 2, keyspace="databases", has_sentinels=True, **settings)


def await_sentinels(cluster, **options):
    """Returns redis-py's `Sentinel` when each node counts the two others."""
    sentinel = redis.Sentinel(cluster.sentinels(), min_other_sentinels=2, **options)
    cluster.wait()
    assert all(len(one.sentinel_sentinels(NAME)) == 2 for one in sentinel.sentinels)
    return sentinel


@pytest.fixture(scope="module")
def shared_cluster():
    with databases() as cluster:
        await_sentinels(cluster)
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    shared_cluster.await_health()
    return shared_cluster


@pytest.fixture
def timed_cluster():
    """For the tests that print the length of an outage."""
    with databases(timeouts=DEFAULT_TIMINGS) as cluster:
        yield cluster


@pytest.fixture
def cluster_with_spare():
    """Its nodes are the primary, the replica and the spare. `key` has a value."""
    with Cluster(1, 1, ports=free_ports(3), keyspace="databases", has_sentinels=True,
                 has_spec=True) as cluster:
        cluster.nodes[0].ask("SET", "key", "value")
        cluster.wait()
        yield cluster


class Counter(Writer):
    """Increments a key through any client."""

    def __init__(self, servers, key, client):
        super().__init__(servers, key)
        self.client = client

    def command(self):
        return "INCR", self.key


def survive_handover_and_kill(cluster, counter):
    """No acknowledged increment is lost. One without a reply may count, at each change."""
    with counter:
        counter.await_writes(10)
        former = counter.owner
        with Connection(former.sentinel[1]) as sentinel:
            assert sentinel("SENTINEL", "FAILOVER", NAME) == b"OK"
        print(f"handover: {counter.outage(former):.0f} ms")
        cluster.await_health()
        with (lost := counter.owner).killed():
            print(f"kill -9: {counter.outage(lost):.0f} ms")
            counter.await_writes(10)
        cluster.await_health()
    assert 0 <= int(counter.owner.ask("GET", counter.key)) - counter.writes <= 2


@pytest.mark.parametrize("protocol", [2, 3])
def test_redis_py_follows_a_handover_and_a_kill(timed_cluster, protocol):
    cluster = timed_cluster
    client = SentinelClient(cluster.nodes, cluster.sentinels(), 5, min_other_sentinels=2,
                            protocol=protocol, sentinel_kwargs={"protocol": protocol})
    survive_handover_and_kill(cluster, Counter(cluster.nodes, f"count{protocol}", client))


class Pusher(Counter):
    """Pushes each number once, and keeps those that were acknowledged."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.pause_after_write = 0
        self.count, self.kept = 0, set()

    def command(self):
        self.count += 1
        return "LPUSH", self.key, self.count

    def note_success(self):
        self.kept.add(self.count)


def test_a_handover_answers_every_pop_that_it_has_executed(cluster, size):
    pushing, *popping = (SentinelClient(cluster.nodes, cluster.sentinels(), 5) for _ in range(4))
    popped = set()

    def pop(client):
        with contextlib.suppress(redis.RedisError):
            if reply := client("BRPOP", "jobs", 1):
                popped.add(int(reply[1]))

    shard, = cluster.list("/v1/shards", "shards")
    with entered(Repeater(functools.partial(pop, client)) for client in popping):
        with Pusher(cluster.nodes, "jobs", pushing) as pusher:
            for _ in range(size(30, 2)):
                pusher.await_writes(50)
                cluster.operate("/v1/failovers", {"shard_id": shard["id"]})
                cluster.await_health()
        wait_until(lambda: pusher.kept <= popped, "every number arrives")


class Neighbour(Counter):
    """Runs on the host of a node, so it is cut off together with that node."""

    def __init__(self, host, *arguments):
        super().__init__(*arguments)
        self.host = host

    def run(self):
        with self.host.visited():
            super().run()


@pytest.mark.parametrize("durability", ["async", "sync"])
def test_a_primary_that_is_cut_off_takes_no_write_beside_its_successor(durability, size):
    with Cluster(1, 2, keyspace="databases", has_sentinels=True, has_hosts=True,
                 durability=durability, timeouts=DEFAULT_TIMINGS) as cluster:
        def counter(key):
            return cluster.nodes, key, SentinelClient(cluster.nodes, cluster.sentinels(), 0.2,
                                                      socket_connect_timeout=0.2)

        for number in range(size(5, 1)):
            lost = cluster.primary_of("key")
            with (Counter(*counter(f"outside{number}")) as outside,
                  Neighbour(lost.host, *counter(f"inside{number}")) as inside):
                outside.await_writes(10)
                inside.await_writes(10)
                with lost.host.cut_off():
                    print(f"cut off: {outside.outage(lost):.0f} ms")
                    outside.await_writes(200)
                    assert inside.owner is lost
                # The client that was cut off finds the successor, too.
                inside.outage(lost)
            assert inside.last[lost].sent < outside.first[outside.owner].acknowledged
            if durability == "sync":
                for one in (inside, outside):
                    assert int(outside.owner.ask("GET", one.key)) >= one.writes
            cluster.await_health()
            cluster.acknowledge_failovers()


def test_subscribers_of_each_node_hear_of_the_new_primary(cluster):
    sentinel = redis.Sentinel(cluster.sentinels())
    old = sentinel.discover_master(NAME)
    with entered(Connection(port, timeout=20) for _, port in cluster.sentinels()) as subscribers:
        for subscriber in subscribers:
            subscriber("SUBSCRIBE", "+switch-master")
        sentinel.sentinels[0].sentinel_failover(NAME)
        for subscriber, asked in zip(subscribers, sentinel.sentinels):
            payload = subscriber.read_response()[2].decode()
            new = asked.sentinel_master(NAME)
            assert new["port"] != old[1]
            assert payload == f"{NAME} {old[0]} {old[1]} {new['ip']} {new['port']}"


def test_redis_py_reads_from_the_replicas_that_are_in_sync(cluster):
    sentinel = redis.Sentinel(cluster.sentinels())
    sentinel.master_for(NAME, db=3).set("read", "me")
    assert sentinel.slave_for(NAME, db=3).get("read") == b"me"
    first, second = sentinel.discover_slaves(NAME)
    with cluster.at("{}:{}".format(*first)).killed():
        wait_until(lambda: sentinel.discover_slaves(NAME) == [second], "one replica is left")
    cluster.await_health()
    assert len(sentinel.discover_slaves(NAME)) == 2


def test_redis_py_finds_the_primary_with_tls_and_the_user_of_the_manual():
    page = (REPOSITORY / "deploy/docs/sentinel.md").read_text()
    rules = re.search(r"`(~\* [^`]*\+@handshake[^`]*)`", page)[1].split()
    options = {"ssl": True, "ssl_ca_certs": credentials() / "ca.crt", "username": "app",
               "password": "s3cret-word"}
    with databases(**with_token(), **with_tls()) as cluster:
        cluster.nodes[0].ask("ACL", "SETUSER", "app", "on", ">s3cret-word", *rules)
        sentinel = await_sentinels(cluster, sentinel_kwargs=options, **options)
        primary = sentinel.master_for(NAME)
        assert primary.set("k", "v") and primary.role()[0] == b"master"
        with sentinel.sentinels[0].pubsub() as subscriber:
            subscriber.subscribe("+switch-master")
            assert subscriber.get_message(timeout=20)["type"] == "subscribe"
        with pytest.raises(redis.exceptions.NoPermissionError):
            sentinel.sentinels[0].sentinel_failover(NAME)


def assert_closes(connection):
    """The node closes the connection without a further reply. A timeout is another error."""
    with pytest.raises(redis.ConnectionError):
        connection.read_response()


def replace_replica(cluster):
    """The replica and the spare of `cluster_with_spare` exchange their roles."""
    _, replica, spare = cluster.nodes
    cluster.emberctl("node", "set", replica.address, "--leaving", "--yes")
    wait_until(lambda: spare.is_linked() and not replica.is_linked(), "the roles change", 60)
    cluster.wait()


def test_a_replica_that_becomes_a_spare_closes_its_readers(cluster_with_spare):
    _, replica, spare = cluster_with_spare.nodes
    with replica.connect(10) as reader:
        assert reader("GET", "key") == b"value"
        replace_replica(cluster_with_spare)
        assert_closes(reader)
    with replica.connect(10) as late_reader:
        assert late_reader.attempt("GET", "key").code == "READONLY"
        assert_closes(late_reader)
    assert redis.Sentinel(cluster_with_spare.sentinels()).discover_slaves(NAME) == [spare.endpoint]


@pytest.mark.parametrize("commands", [
    [["SET", "key", 2]], [["BLPOP", "list", 1]], [["MULTI"], ["SET", "key", 2]],
    [["EVAL", "return redis.call('SET', KEYS[1], 2)", 1, "key"]],
], ids=lambda commands: commands[0][0])
def test_a_former_primary_closes_a_late_writer_and_keeps_a_reader(cluster, commands):
    former = cluster.primary_of("key")
    cluster.emberctl("failover", former.address, "--yes")
    cluster.await_health()
    with former.connect(10) as writer, former.connect(10) as reader:
        assert reader("GET", "key") == b"1"
        replies = [writer.attempt(*words) for words in commands]
        assert replies[-1].code == "READONLY"
        assert_closes(writer)
        assert reader("GET", "key") == b"1"


def sentinel_reply(node):
    """The bytes that a new client gets when it asks for the primary; empty if it is closed."""
    with socket.create_connection(node.sentinel, timeout=20) as connection:
        with contextlib.suppress(ConnectionError):
            connection.sendall(f"SENTINEL GET-MASTER-ADDR-BY-NAME {NAME}\r\n".encode())
            return connection.recv(1_024)
    return b""


def names(node, primary):
    return sentinel_reply(node).endswith(b"\n%d\r\n" % primary.port)


def subscribed(node):
    host, port = node.sentinel
    subscriber = Connection(port, host, timeout=30)
    subscriber("SUBSCRIBE", "+switch-master")
    return subscriber


def test_a_lone_node_closes_sentinel_clients_until_it_forms_a_cluster():
    with Node(sentinel_port=free_ports(1)[0]) as node:
        assert sentinel_reply(node) == b""
        node.take_all_databases()
        assert names(node, node)


def test_a_removed_node_closes_sentinel_clients(cluster_with_spare):
    primary, replica, spare = cluster_with_spare.nodes
    with subscribed(spare) as subscriber:
        cluster_with_spare.emberctl("node", "remove", spare.address, "--yes")
        assert_closes(subscriber)
    assert sentinel_reply(spare) == b""
    assert names(replica, primary)


def test_a_node_closes_sentinel_clients_while_it_is_cut_off():
    with databases(has_hosts=True) as cluster:
        primary, replica, lost = cluster.nodes
        with (subscribed(lost) as subscriber, lost.host.cut_from(primary.host),
              lost.host.cut_from(replica.host)):
            assert_closes(subscriber)
            assert sentinel_reply(lost) == b""
            assert names(replica, primary)
        wait_until(lambda: names(lost, primary), "the node answers again", 60)


def test_an_election_closes_no_sentinel_client(cluster):
    leader = cluster.leader()
    if cluster.primary_of("key") is leader:
        cluster.emberctl("failover", leader.address, "--yes")
        cluster.await_health()
    primary, former_id = cluster.primary_of("key"), leader.get("/v1/cluster")["leader_id"]
    assert cluster.leader() is leader
    others = [node for node in cluster.nodes if node is not leader]

    def has_new_leader():
        assert all(names(node, primary) for node in others)
        return all(node.get("/v1/cluster")["leader_id"] not in (None, former_id) for node in others)

    with entered(map(subscribed, others)) as subscribers:
        with leader.killed():
            wait_until(has_new_leader, "a new leader", interval=0)
        leader.await_start()
        assert all(subscriber("PING") == [b"pong", b""] for subscriber in subscribers)


class Proxy(Process):
    """HAProxy with the shipped file and the ports of these nodes. It is used like a `Client`."""

    def __init__(self, nodes):
        super().__init__("haproxy", "haproxy", "-db", "-f", "haproxy.cfg")
        self.nodes = nodes
        self.authority = nodes[0].tls and credentials() / "ca.crt"
        self.port, self.read_port = free_ports(2)
        self.connection = self.connect(self.port)
        ports = {"7009": self.read_port, "7010": self.port}
        for number, node in enumerate(nodes, 1):
            ports |= {f"700{number}": node.port, f"800{number}": node.port + HTTP_OFFSET}
        text = (REPOSITORY / "deploy/haproxy/haproxy.cfg").read_text()
        text = re.sub("|".join(ports), lambda found: str(ports[found[0]]), text)
        if self.authority:
            options = f"check-ssl verify required ca-file {self.authority}"
            text = text.replace("default-server", f"default-server {options}", 1)
        (self.directory / "haproxy.cfg").write_text(text)

    def connect(self, port):
        if self.authority:
            return TLSConnection(port, timeout=5, ssl_ca_certs=self.authority)
        return Connection(port, timeout=5)

    def await_checks(self, *states):
        """Returns the seconds that it has waited for these lines of the log."""
        began = time.monotonic()
        wait_until(lambda: all(state in self.log_text() for state in states),
                   f"HAProxy reports {states}", process=self, interval=0.01)
        return time.monotonic() - began

    def __call__(self, *words):
        try:
            reply, info = self.connection.pipeline([words, ["INFO", "server"]])
        except redis.RedisError:
            self.connection.disconnect()
            raise
        port = int(re.search(rb"tcp_port:(\d+)", info)[1])
        self.server = next(node for node in self.nodes if node.port == port)
        return reply


def test_haproxy_follows_a_handover_and_a_kill(timed_cluster):
    cluster = timed_cluster
    with Proxy(cluster.nodes) as proxy:
        survive_handover_and_kill(cluster, Counter(cluster.nodes, "proxied", proxy))
        assert "config :" not in proxy.log_text()


def test_haproxy_sends_reads_to_the_replica_and_not_to_the_spare(cluster_with_spare):
    def assert_reads_reach(node):
        for _ in range(12):
            with Connection(proxy.read_port) as reader:
                assert reader("GET", "key") == b"value"
                assert reader.info("server")["tcp_port"] == node.port

    _, replica, spare = cluster_with_spare.nodes
    # The manual warns of a check for this role.
    assert spare.info("replication")["role"] == "slave"
    with Proxy(cluster_with_spare.nodes) as proxy:
        proxy.await_checks("replicas/node1 is DOWN", "replicas/node3 is DOWN")
        assert_reads_reach(replica)
        replace_replica(cluster_with_spare)
        proxy.await_checks("replicas/node2 is DOWN", "replicas/node3 is UP")
        assert_reads_reach(spare)


@pytest.fixture(params=["plain", "tls"])
def transport(request):
    return with_tls() if request.param == "tls" else {}


@contextlib.contextmanager
def proxied(**settings):
    """A cluster, and a proxy that has found its primary, which is the first node."""
    with databases(**settings) as cluster, Proxy(cluster.nodes) as proxy:
        proxy.await_checks("primary/node2 is DOWN", "primary/node3 is DOWN",
                           "replicas/node1 is DOWN")
        yield cluster, proxy


def test_haproxy_keeps_its_clients_while_their_nodes_stall(transport):
    """The lease is long here, so that only the proxy could end a connection."""
    with (proxied(**transport) as (cluster, proxy), proxy.connect(proxy.read_port) as reader,
          Counter(cluster.nodes, "proxied", proxy) as counter):
        reader_id = reader("CLIENT", "ID")
        for nodes in [cluster.nodes[:1], cluster.nodes[1:]] * 2:
            counter.await_writes(20)
            with paused_together(nodes):
                time.sleep(1.5)
        counter.await_writes(20)
        assert counter.refusals == set()
        assert reader("CLIENT", "ID") == reader_id


def test_haproxy_lets_clients_read_and_delete_on_a_full_primary(transport):
    with proxied(**transport) as (cluster, proxy), proxy.connect(proxy.port) as client:
        client("SET", "key", "value")
        cluster.nodes[0].ask("CONFIG", "SET", "maxmemory", 1)
        # The checks of these seconds would have ended the connection if they had failed.
        assert client("BLPOP", "nothing", 3) is None
        assert (client("GET", "key"), client("DEL", "key")) == (b"value", 1)


def test_haproxy_drops_its_clients_at_once_if_the_primary_refuses_its_check(transport):
    with proxied(**transport) as (cluster, proxy), proxy.connect(proxy.port) as client:
        primary, *replicas = cluster.nodes
        client("PING")
        replicas[0].kill()
        refused = proxy.await_checks("replicas/node2 is DOWN, reason: Layer4 connection")
        cluster.emberctl("failover", primary.address, "--yes")
        demoted = proxy.await_checks("primary/node1 is DOWN, reason: Layer7 wrong status")
        with pytest.raises(redis.ConnectionError):
            client.read_response()
        print(f"503: {demoted * 1e3:.0f} ms, refused connection: {refused * 1e3:.0f} ms")
        assert max(demoted, refused) < 1


def test_haproxy_leaves_a_frozen_primary_soon_after_the_failover(transport):
    with (proxied(timeouts=DEFAULT_TIMINGS, **transport) as (cluster, proxy),
          Counter(cluster.nodes, "proxied", proxy) as counter):
        counter.await_writes(10)
        with (frozen := counter.owner).suspended():
            milliseconds = counter.outage(frozen)
            print(f"frozen primary: {milliseconds:.0f} ms")
            assert milliseconds < 4_000
            for _ in range(4):
                with proxy.connect(proxy.port) as client:
                    assert client.info("server")["tcp_port"] == counter.owner.port
