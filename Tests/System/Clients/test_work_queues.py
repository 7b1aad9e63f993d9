"""Queues and locks on three shards of two nodes. In each round their slots migrate, and the source,
the target or the leader is killed meanwhile.

A request without a reply may have been executed or not. So a job is sent once, and the checks ask
only for what a reply has promised.
"""

import contextlib
import functools
import itertools
import logging
import time

import dramatiq
import pytest
import redis
from dramatiq.brokers.redis import RedisBroker

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.migrations import MOVING_SLOTS, rounds
from Tests.System.Support.processes import Repeater, entered, wait_until
from Tests.System.Support.resp import Client, Refusal, tags
from Tests.System.Support.workloads import fill_slots

WORKERS = "first", "second"
# Between two jobs of a queue. The workers are quicker, so they often wait.
PAUSE = 0.02
# What clients get while a slot has no primary, or changes it.
USUAL_ERRORS = "CLUSTERDOWN", "LOADING", "TRYAGAIN", "UNBLOCKED", "MOVED"
# The lock stays this long when its release is lost.
LOCK_SECONDS = 2
CONTENDERS = 3
# Jobs whose delivery got no reply return to the queue when their worker has been silent so long.
HEARTBEAT_MS = 2_000


class Queue:
    """One producer and two workers. Jobs are the numbers from 1, as bytes."""

    def __init__(self, cluster, tag):
        self.nodes = cluster.nodes
        self.tag = tag
        self.numbers = itertools.count(1)
        # The jobs of which a reply has said so.
        self.added, self.taken, self.finished = [], [], []
        self.errors = set()
        actions = [self.produce, *(functools.partial(self.work, name=name) for name in WORKERS)]
        self.threads = [
            Repeater(functools.partial(self.attempt, action, Client(self.nodes, follows=["MOVED"])))
            for action in actions]

    def attempt(self, action, client):
        try:
            action(client)
        except redis.RedisError as error:
            if isinstance(error, Refusal) and error.code not in USUAL_ERRORS:
                self.errors.add(str(error))
            time.sleep(PAUSE)

    def produce(self, client):
        time.sleep(PAUSE)
        job = b"%d" % next(self.numbers)
        self.add(client, job)
        self.added.append(job)

    def check(self):
        waiting, in_work, done = self.contents(Client(self.nodes))
        everywhere = waiting + in_work + done
        assert not set(self.added) - set(everywhere), "added and lost"
        assert len(everywhere) == len(set(everywhere)), "in two states"
        assert len(self.taken) == len(set(self.taken)), "taken twice"
        assert not set(self.taken) & set(waiting), "taken and waiting again"
        assert not set(self.finished) - set(done), "finished and not done"
        assert not self.errors


class ListQueue(Queue):
    def add(self, client, job):
        client("RPUSH", self.tag + "waiting", job)

    def work(self, client, name):
        if job := client("BLMOVE", self.tag + "waiting", self.tag + name, "LEFT", "RIGHT", 1):
            self.taken.append(job)
        while job := client("LMOVE", self.tag + name, self.tag + "done", "LEFT", "RIGHT"):
            self.finished.append(job)

    def contents(self, client):
        waiting, done, *in_work = (
            client("LRANGE", self.tag + name, 0, -1) for name in ("waiting", "done", *WORKERS))
        return waiting, sum(in_work, []), done


class StreamQueue(Queue):
    def __init__(self, cluster, tag):
        super().__init__(cluster, tag)
        self.key = tag + "stream"
        # The ids for which XACK was sent. No other entry may have left the pending ones.
        self.released = set()
        Client(self.nodes)("XGROUP", "CREATE", self.key, "group", 0, "MKSTREAM")

    def add(self, client, job):
        client("XADD", self.key, "*", "job", job)

    def work(self, client, name):
        read = "XREADGROUP", "GROUP", "group", name, "COUNT", 2
        for _, entries in client(*read, "BLOCK", 1_000, "STREAMS", self.key, ">") or []:
            self.taken += [fields[1] for _, fields in entries]
        # These include entries whose delivery got no reply.
        for _, entries in client(*read, "STREAMS", self.key, 0):
            for entry, fields in entries:
                self.released.add(entry)
                if client("XACK", self.key, "group", entry) == 1:
                    self.finished.append(fields[1])

    def contents(self, client):
        def order(entry):
            return [int(part) for part in entry.split(b"-")]

        group = client("XINFO", "GROUPS", self.key)[0]
        last = order(group[group.index(b"last-delivered-id") + 1])
        jobs = {entry: fields[1] for entry, fields in client("XRANGE", self.key, "-", "+")}
        pending = [row[0] for row in client("XPENDING", self.key, "group", "-", "+", 10**9)]
        return ([job for entry, job in jobs.items() if order(entry) > last],
                [jobs.get(entry) for entry in pending],
                [jobs.get(entry) for entry in self.released - set(pending) if order(entry) <= last])


def cluster_client(cluster):
    seeds = [redis.cluster.ClusterNode(*node.endpoint) for node in cluster.nodes]
    return redis.RedisCluster(startup_nodes=seeds, dynamic_startup_nodes=False)


def persistent(action, *arguments):
    """A thread that repeats the action, whatever errors its library raises."""
    def step():
        with contextlib.suppress(redis.RedisError, redis.exceptions.RedisClusterException,
                                 dramatiq.DramatiqError):
            action(*arguments)

    return Repeater(step, PAUSE)


class Actors:
    """A queue of dramatiq."""

    def __init__(self, cluster, tag):
        self.cluster = cluster
        self.tag = tag
        self.numbers = itertools.count(1)
        self.added, self.finished = [], []
        self.threads = [persistent(self.produce, self.declare()), self.worker()]

    def declare(self):
        broker = RedisBroker(client=cluster_client(self.cluster), namespace=self.tag,
                             heartbeat_timeout=HEARTBEAT_MS, maintenance_chance=100_000)
        return dramatiq.actor(lambda job: self.finished.append(job), actor_name="task",
                              broker=broker)

    @contextlib.contextmanager
    def worker(self):
        worker = dramatiq.Worker(self.declare().broker, worker_timeout=50, worker_threads=2)
        worker.start()
        try:
            yield
        finally:
            worker.stop()

    def produce(self, task):
        job = next(self.numbers)
        task.send(job)
        self.added.append(job)

    def check(self):
        """A new worker takes over the jobs that the first one has fetched without a reply."""
        with self.worker():
            wait_until(lambda: set(self.added) <= set(self.finished), "all acknowledged jobs", 30)


class Locks:
    """Threads that contend for a lock of redis-py."""

    def __init__(self, cluster, tag):
        self.finished = []
        self.threads = [
            persistent(self.hold, cluster_client(cluster).lock(tag + "lock", timeout=LOCK_SECONDS))
            for _ in range(CONTENDERS)]

    def hold(self, lock):
        """Notes the time in which the lock certainly belongs to this thread."""
        expiry = time.monotonic() + LOCK_SECONDS
        if not lock.acquire(blocking=False):
            return
        begin = time.monotonic()
        # Some holds are long enough to span a failover.
        time.sleep(1 if len(self.finished) % 5 == 0 else PAUSE)
        self.finished.append((begin, min(time.monotonic(), expiry)))
        lock.release()

    def check(self):
        holds = sorted(hold for hold in self.finished if hold[0] < hold[1])
        assert not [(one, later) for one, later in itertools.pairwise(holds) if later[0] < one[1]]


def wait_for_work(users):
    counts = [len(user.finished) for user in users]
    wait_until(lambda: all(len(user.finished) > count for user, count in zip(users, counts)),
               "a finished job of each", 60)


def endure(kinds, count):
    """Takes three of each kind through the rounds, and then checks them."""
    with Cluster(replicas=1) as cluster:
        fill_slots(cluster, MOVING_SLOTS)
        users = [kind(cluster, tag) for tag in tags(MOVING_SLOTS)[::MOVING_SLOTS // 2 - 1]
                 for kind in kinds]
        with entered(thread for user in users for thread in user.threads):
            for current in rounds(cluster, count):
                wait_for_work(users)
                current.disturb()
            wait_for_work(users)
        for user in users:
            user.check()


def test_queues_of_lists_and_streams_lose_and_double_nothing(size):
    endure([ListQueue, StreamQueue], size(100, 1))


@pytest.mark.program("lock_and_actors")
def test_dramatiq_loses_no_job_and_a_lock_has_one_holder(size, caplog):
    caplog.set_level(logging.CRITICAL + 1)  # dramatiq logs each broken connection.
    endure([Actors, Locks], size(50, 1))
