"""A reply or a message waits for the writes that it depends on, and for no others."""

import contextlib

import pytest
import redis

from Tests.System.Support.machines import FaultyCluster
from Tests.System.Support.processes import entered, wait_until

# A reply that does not wait arrives well within so many seconds.
QUIET = 0.3
PAY = "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'news', 'paid')"


def sent(stack, node, *words):
    """A new connection on which the command is sent."""
    connection = stack.enter_context(node.connect())
    connection.send_command(*words)
    return connection


def subscribed(stack, node, channel):
    connection = sent(stack, node, "SUBSCRIBE", channel)
    assert connection.read_response() == [b"subscribe", channel.encode(), 1]
    return connection


def await_calls(node, command, count):
    """Replies may be held, so only the statistics show that a command was executed."""
    wait_until(lambda: f"calls={count}," in node.info("commandstats").get(f"cmdstat_{command}", ""),
               f"{count} calls of {command}")


@pytest.mark.parametrize("keyspace", ["slots", "databases"])
@pytest.mark.parametrize("replicas", [0, 2], ids=["own disk", "disks of the replicas"])
def test_only_what_depends_on_a_held_write_waits(replicas, keyspace):
    with FaultyCluster(1, replicas, keyspace=keyspace) as cluster, contextlib.ExitStack() as stack:
        primary = cluster.primary_of("{a}calm")
        primary.ask("SET", "{a}old", 1)
        primary.ask("CONFIG", "SET", "notify-keyspace-events", "Eg")
        news = subscribed(stack, primary, "news")
        events = subscribed(stack, primary, "__keyevent@0__:del")
        worker = sent(stack, primary, "BLPOP", "{a}jobs", 0)
        wait_until(lambda: primary.info("clients")["blocked_clients"] == 1, "a blocked client")
        slow = [node for node in cluster.nodes if node is not primary] or [primary]
        with entered(node.faults.hanging_fsync() for node in slow):
            held = {}
            for words, reply in [(("DEL", "{a}old"), 1), (("RPUSH", "{a}jobs", "x"), 1),
                                 (("EVAL", PAY, 1, "{a}new"), None)]:
                held[sent(stack, primary, *words)] = reply
                await_calls(primary, words[0].lower(), 1)
            for words, reply in [(("GET", "{a}new"), b"1"), (("GET", "{a}old"), None),
                                 (("SETNX", "{a}new", 2), 0), (("WATCH", "{a}new"), b"OK")]:
                held[sent(stack, primary, *words)] = reply
            held[worker] = [b"{a}jobs", b"x"]
            held[news] = [b"message", b"news", b"paid"]
            held[events] = [b"message", b"__keyevent@0__:del", b"{a}old"]

            assert primary.ask("MGET", "{a}calm", "{a}absent") == [b"1", None]
            assert primary.ask("PING") == b"PONG"
            assert not worker.can_read(QUIET)
            assert [reply for connection, reply in held.items() if connection.can_read()] == []
        assert [connection.read_response() for connection in held] == list(held.values())


def test_nobody_hears_of_a_write_that_no_replica_has():
    with FaultyCluster(1, 1) as cluster, contextlib.ExitStack() as stack:
        cluster.configure(sync_without_replicas="refuse")
        [(primary, replica)] = cluster.replicas().items()
        primary.ask("SET", "{a}calm", 1)
        news = subscribed(stack, primary, "news")
        with replica.suspended():
            with pytest.raises(redis.ConnectionError):
                primary.ask("EVAL", PAY, 1, "{a}new")
            assert primary.attempt("SET", "{a}calm", 2).code == "NOREPLICAS"
            with pytest.raises(redis.ConnectionError):
                primary.ask("GET", "{a}new")
            assert primary.ask("GET", "{a}calm") == b"1"
        cluster.primary_of("{a}calm")
        assert primary.ask("GET", "{a}new") == b"1"
        primary.ask("PUBLISH", "news", "later")
        assert news.read_response() == [b"message", b"news", b"later"]


def test_a_successor_without_a_replica_shows_the_keys_that_it_has_taken_over():
    with FaultyCluster(3, 1) as cluster:
        cluster.configure(sync_without_replicas="refuse")
        primary = cluster.primary_of("key")
        replica = cluster.replicas()[primary]
        with primary.killed():
            wait_until(lambda: replica.attempt("GET", "key") == b"1", "the successor's reply", 60)
            assert replica.attempt("SET", "key", 2).code == "NOREPLICAS"
