"""The check of Tests/Clients/lock-and-actors, which installs what it needs."""

import collections
import contextlib
import itertools
import logging
import threading
import time

import dramatiq
import redis
from dramatiq.brokers.redis import RedisBroker

from bench import Trouble, main, wait_until
from work_queue import PAUSE, endure

# The lock stays this long when its release is lost.
LOCK_SECONDS = 2
CONTENDERS = 3
# Jobs whose delivery got no reply return to the queue when their worker has been silent so long.
HEARTBEAT_MS = 2_000
CLIENT_ERRORS = redis.RedisError, redis.exceptions.RedisClusterException, dramatiq.DramatiqError


def client(ports):
    return redis.RedisCluster(
        startup_nodes=[redis.cluster.ClusterNode("127.0.0.1", port) for port in ports],
        dynamic_startup_nodes=False)


class Application:
    """Threads that repeat an action, whatever errors their client gets."""

    def __init__(self, actions):
        self.finished, self.errors, self.is_stopping = [], set(), False
        self.threads = [threading.Thread(target=self.repeat, args=(action,), daemon=True)
                        for action in actions]
        for thread in self.threads:
            thread.start()

    def repeat(self, action):
        while not self.is_stopping:
            time.sleep(PAUSE)
            with contextlib.suppress(*CLIENT_ERRORS):
                action()

    def stop(self):
        self.is_stopping = True
        for thread in self.threads:
            thread.join()


class Actors(Application):
    def __init__(self, ports, tag):
        self.ports, self.namespace = ports, f"{{{tag}}}"
        self.numbers, self.added = itertools.count(1), []
        self.task = self.declare()
        super().__init__([self.produce])
        self.worker = self.start_worker()

    def declare(self):
        broker = RedisBroker(client=client(self.ports), namespace=self.namespace,
                             heartbeat_timeout=HEARTBEAT_MS, maintenance_chance=100_000)
        return dramatiq.actor(lambda job: self.finished.append(job), actor_name="task",
                              broker=broker)

    def start_worker(self):
        worker = dramatiq.Worker(self.declare().broker, worker_timeout=50, worker_threads=2)
        worker.start()
        return worker

    def produce(self):
        job = next(self.numbers)
        self.task.send(job)
        self.added.append(job)

    def faults(self):
        """A new worker takes over the jobs that the first one has fetched without a reply."""
        self.worker.stop()
        worker = self.start_worker()
        with contextlib.suppress(Trouble):
            wait_until(lambda: set(self.added) <= set(self.finished), "all jobs", 30)
        worker.stop()
        return collections.Counter({"added and lost": len(set(self.added) - set(self.finished))})


class Locks(Application):
    def __init__(self, ports, tag):
        locks = [client(ports).lock(f"{{{tag}}}lock", timeout=LOCK_SECONDS)
                 for _ in range(CONTENDERS)]
        super().__init__([lambda lock=lock: self.hold(lock) for lock in locks])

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

    def faults(self):
        holds = sorted(hold for hold in self.finished if hold[0] < hold[1])
        overlaps = sum(later[0] < earlier[1] for earlier, later in itertools.pairwise(holds))
        return collections.Counter({"two holders of a lock": overlaps})


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)  # dramatiq logs each broken connection.
    main("lock-and-actors", lambda *arguments: endure((Actors, Locks), *arguments))
