"""Celery and RQ, for test_plain_applications.py: python3 sentinel_jobs.py celery|rq produce|work

Both find the primary through the comma-separated SENTINELS, and use its DATABASE. Jobs are numbers.
The files `added` and `done` of the directory RECORDS list those that the queue has acknowledged,
and those that have run. The settings are those of deploy/docs/sentinel.md.
"""

import logging
import os
import pathlib
import sys
import time

import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry
from redis.sentinel import SentinelManagedConnection

ADDRESSES = os.environ["SENTINELS"].split(",")
DATABASE = int(os.environ["DATABASE"])
RETRY = Retry(ConstantBackoff(0.02), 250)


class Following(SentinelManagedConnection):
    """Asks the sentinels again before it repeats a command."""

    def send_packed_command(self, *arguments, **options):
        self.connect()
        super().send_packed_command(*arguments, **options)


def note(file, number):
    with pathlib.Path(os.environ["RECORDS"], file).open("a") as records:
        print(number, file=records)


def job(number):
    note("done", number)


def celery():
    """Returns the functions that add a job, and that work for ever."""
    from celery import Celery
    from kombu.transport.redis import QoS

    record = QoS.append
    QoS.append = lambda *arguments: RETRY.call_with_retry(lambda: record(*arguments), print)
    app = Celery("jobs", broker=";".join(f"sentinel://{each}/{DATABASE}" for each in ADDRESSES))
    app.conf.broker_transport_options = {"master_name": "mymaster", "visibility_timeout": 5,
                                         "unacked_restore_throttle": 1}
    task = app.task(job, name="job")
    return task.delay, lambda: app.worker_main(["worker", "--pool=solo", "--loglevel=warning"])


def rq():
    from rq import Queue, Retry, SimpleWorker

    sentinel = redis.Sentinel([address.split(":") for address in ADDRESSES])
    connection = sentinel.master_for("mymaster", db=DATABASE, retry=RETRY,
                                     connection_class=Following)
    queue = Queue(connection=connection)
    return (lambda number: queue.enqueue("sentinel_jobs.job", number, retry=Retry(max=3)),
            SimpleWorker([queue], connection=connection, maintenance_interval=5).work)


def await_run(number):
    """Waits up to a second, so that the queue of a slow worker stays short."""
    done = pathlib.Path(os.environ["RECORDS"], "done")
    for _ in range(20):
        time.sleep(0.05)
        if done.exists() and str(number) in done.read_text().split():
            return


def produce(add):
    for number in range(1, 1_000_000):
        try:
            add(number)
            note("added", number)
        except Exception:
            logging.exception("job %d may be missing", number)
        await_run(number)


if __name__ == "__main__":
    add, work = {"celery": celery, "rq": rq}[sys.argv[1]]()
    produce(add) if sys.argv[2] == "produce" else work()
