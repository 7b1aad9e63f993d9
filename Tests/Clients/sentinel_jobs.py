"""Celery and RQ, for test_plain_applications.py: python3 sentinel_jobs.py celery|rq produce|work

Both find the primary through the comma-separated SENTINELS, and use its DATABASE. Jobs are numbers.
The files `added` and `done` of the directory RECORDS list those that the queue has acknowledged,
and those that have run.
"""

import logging
import os
import pathlib
import sys
import time

import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

ADDRESSES = os.environ["SENTINELS"].split(",")
DATABASE = int(os.environ["DATABASE"])


def note(file, number):
    with pathlib.Path(os.environ["RECORDS"], file).open("a") as records:
        print(number, file=records)


def job(number):
    note("done", number)


def celery():
    """Returns the functions that add a job, and that work for ever."""
    from celery import Celery

    app = Celery("jobs", broker=";".join(f"sentinel://{each}/{DATABASE}" for each in ADDRESSES))
    app.conf.broker_transport_options = {"master_name": "mymaster"}
    task = app.task(job, name="job")
    return task.delay, lambda: app.worker_main(["worker", "--pool=solo", "--loglevel=warning"])


def rq():
    from rq import Queue, SimpleWorker

    sentinel = redis.Sentinel([address.split(":") for address in ADDRESSES])
    # RQ itself repeats only the command that waits for a job.
    retry = Retry(ConstantBackoff(0.1), 100)
    connection = sentinel.master_for("mymaster", db=DATABASE, retry=retry)
    queue = Queue(connection=connection)
    return (lambda number: queue.enqueue("sentinel_jobs.job", number),
            SimpleWorker([queue], connection=connection).work)


def produce(add):
    for number in range(1, 1_000_000):
        try:
            add(number)
            note("added", number)
        except Exception:
            logging.exception("job %d may be missing", number)
        time.sleep(0.05)


if __name__ == "__main__":
    add, work = {"celery": celery, "rq": rq}[sys.argv[1]]()
    produce(add) if sys.argv[2] == "produce" else work()
