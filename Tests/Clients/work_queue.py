"""The check of Tests/Clients/work-queue, which installs what it needs.

A request without a reply may have been executed or not. So a job is sent once, and the checks ask
only for what a reply has promised.
"""

import collections
import itertools
import random
import threading
import time

from bench import Cluster, main, report, run, wait_until
from failovers import SHARDS, await_health
from fuzz_commands import Connection
from moves import fill
from steps import DELAYS, SLOTS, VICTIMS, disturb, migrate, wait_for_end
from visitors import tags

WORKERS = "first", "second"
# Between two jobs of a queue. The workers are quicker, so they often wait.
PAUSE = 0.02
# What clients get while a slot has no primary, or changes it.
USUAL_ERRORS = b"-CLUSTERDOWN", b"-LOADING", b"-TRYAGAIN", b"-UNBLOCKED"


class NoReply(Exception):
    pass


class Client:
    """Follows redirections, and searches for another node after a failure."""

    def __init__(self, ports, errors):
        self.ports, self.errors = ports, errors
        self.port, self.connection = ports[0], None

    def ask(self, *words):
        try:
            self.connection = self.connection or Connection(self.port, 30)
            reply = self.connection.ask(*words)
        except OSError:
            reply = b"-CLUSTERDOWN"
        if not isinstance(reply, bytes) or not reply.startswith(b"-"):
            return reply
        if self.connection:
            self.connection.close()
        self.connection = None
        if reply.startswith(b"-MOVED"):
            # A redirected request was not executed, so it may be sent again.
            self.port = int(reply.rpartition(b":")[2])
            time.sleep(0.002)
            return self.ask(*words)
        if not reply.startswith(USUAL_ERRORS):
            self.errors.add(reply)
        self.port = random.choice(self.ports)
        raise NoReply


class Queue:
    """One producer and two workers. Jobs are the numbers from 1, as bytes."""

    def __init__(self, ports, tag):
        self.ports, self.tag, self.errors = ports, f"{{{tag}}}", set()
        self.numbers = itertools.count(1)
        # The jobs of which a reply has said so.
        self.added, self.taken, self.finished = [], [], []
        self.is_stopping = False
        self.prepare(Client(ports, self.errors))
        self.threads = [threading.Thread(target=self.repeat, args=each, daemon=True)
                        for each in [(self.produce,), *((self.work, name) for name in WORKERS)]]
        for thread in self.threads:
            thread.start()

    def prepare(self, client):
        pass

    def repeat(self, action, *arguments):
        client = Client(self.ports, self.errors)
        while not self.is_stopping:
            try:
                action(client, *arguments)
            except (NoReply, RecursionError):
                time.sleep(0.02)

    def produce(self, client):
        time.sleep(PAUSE)
        job = b"%d" % next(self.numbers)
        self.add(client, job)
        self.added.append(job)

    def stop(self):
        self.is_stopping = True
        for thread in self.threads:
            thread.join()

    def faults(self):
        waiting, in_work, done = self.places(Client(self.ports, self.errors))
        everywhere = waiting + in_work + done
        return collections.Counter({
            "added and lost": len(set(self.added) - set(everywhere)),
            "in two places": len(everywhere) - len(set(everywhere)),
            "taken twice": len(self.taken) - len(set(self.taken)),
            "taken and waiting again": len(set(self.taken) & set(waiting)),
            "finished and not done": len(set(self.finished) - set(done)),
            "unusual errors": len(self.errors)})


class ListQueue(Queue):
    def add(self, client, job):
        client.ask("RPUSH", self.tag + "waiting", job)

    def work(self, client, name):
        if job := client.ask("BLMOVE", self.tag + "waiting", self.tag + name, "LEFT", "RIGHT", 1):
            self.taken.append(job)
        while job := client.ask("LMOVE", self.tag + name, self.tag + "done", "LEFT", "RIGHT"):
            self.finished.append(job)

    def places(self, client):
        waiting, done, *in_work = (
            client.ask("LRANGE", self.tag + name, 0, -1) for name in ("waiting", "done", *WORKERS))
        return waiting, sum(in_work, []), done


class StreamQueue(Queue):
    def prepare(self, client):
        self.key = self.tag + "stream"
        # The ids for which XACK was sent. No other entry may have left the pending ones.
        self.released = set()
        client.ask("XGROUP", "CREATE", self.key, "group", 0, "MKSTREAM")

    def add(self, client, job):
        client.ask("XADD", self.key, "*", "job", job)

    def work(self, client, name):
        read = "XREADGROUP", "GROUP", "group", name, "COUNT", 2
        for _, entries in client.ask(*read, "BLOCK", 1_000, "STREAMS", self.key, ">"):
            self.taken += [fields[1] for _, fields in entries]
        # These include entries whose delivery got no reply.
        for _, entries in client.ask(*read, "STREAMS", self.key, 0):
            for entry, fields in entries:
                self.released.add(entry)
                if client.ask("XACK", self.key, "group", entry) == 1:
                    self.finished.append(fields[1])

    def places(self, client):
        def order(entry):
            return [int(part) for part in entry.split(b"-")]

        group = client.ask("XINFO", "GROUPS", self.key)[0]
        last = order(group[group.index(b"last-delivered-id") + 1])
        jobs = {entry: fields[1] for entry, fields in client.ask("XRANGE", self.key, "-", "+")}
        pending = [row[0] for row in client.ask("XPENDING", self.key, "group", "-", "+", 10**9)]
        return ([job for entry, job in jobs.items() if order(entry) > last],
                [jobs.get(entry) for entry in pending],
                [jobs.get(entry) for entry in self.released - set(pending) if order(entry) <= last])


def wait_for_work(queues):
    counts = [len(queue.finished) for queue in queues]
    wait_until(lambda: all(len(queue.finished) > count for queue, count in zip(queues, counts)),
               "a finished job in each queue", 60)


def disturb_rounds(rounds, cluster, queues):
    shards = [run("redis-cli", "-p", port, "CLUSTER", "MYSHARDID").strip()
              for port in cluster.ports[:2]]
    steps = itertools.cycle(itertools.product(DELAYS, VICTIMS))
    for turn, (phase, victim) in zip(range(rounds), steps):
        source, target = shards[::1 if turn % 2 == 0 else -1]
        _, moment = disturb(cluster, source, target, phase, victim)
        await_health(cluster)
        # What was cancelled moves now.
        wait_for_end(cluster, migrate(cluster, range(SLOTS), target))
        wait_for_work(queues)
        report(f"round {turn + 1} of {rounds}: {victim} killed {moment}")


def endure(kinds, arguments, table, directory):
    """Runs three clients of each kind through all rounds, and then counts their faults."""
    with Cluster(arguments.program, directory, SHARDS, 1) as cluster:
        cluster.patch("/v1/cluster/config",
                      {"durability": "sync", "sync_without_replicas": "degrade"})
        await_health(cluster)
        fill(cluster.base_port, SLOTS)
        queues = [kind(cluster.ports, tag) for tag in tags(SLOTS)[::SLOTS // 2 - 1]
                  for kind in kinds]
        try:
            wait_for_work(queues)
            disturb_rounds(arguments.rounds, cluster, queues)
        finally:
            for queue in queues:
                queue.is_stopping = True
            for queue in queues:
                queue.stop()
                for error in queue.errors:
                    report(f"a client got {error}")
        faults = collections.Counter()
        for queue in queues:
            faults.update(queue.faults())
    report(f"{sum(len(queue.finished) for queue in queues):,} jobs were finished")
    table.forbid(faults)


if __name__ == "__main__":
    main("work-queue", lambda *arguments: endure((ListQueue, StreamQueue), *arguments))
