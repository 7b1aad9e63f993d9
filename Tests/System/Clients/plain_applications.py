"""The applications in Python of test_plain_applications.py: python3 plain_applications.py NAME URL

None of them knows a cluster. Each gets the URL of a database, and keeps its defaults.
"""

import asyncio
import sys
import time

import redis

SECONDS_MAX = 60


def double(number):
    return 2 * number


# --- queues -----------------------------------------------------------------------------------


def celery(url):
    from celery import Celery, chord
    from celery.contrib.testing.worker import start_worker

    app = Celery("shop", broker=url, backend=url)
    task = app.task(double)

    @app.task
    def total(numbers):
        return sum(numbers)

    with start_worker(app, perform_ping_check=False):
        assert task.apply_async((4,), countdown=0.1).get(SECONDS_MAX) == 8
        assert chord(task.s(number) for number in range(5))(total.s()).get(SECONDS_MAX) == 20


def rq(url):
    from rq import Queue, SimpleWorker

    connection = redis.from_url(url)
    queues = [Queue(name, connection=connection) for name in ("high", "low")]
    first = queues[1].enqueue("math.sqrt", 9)
    second = queues[0].enqueue("math.sqrt", 16, depends_on=first)
    failing = queues[0].enqueue("math.sqrt", -1)
    SimpleWorker(queues, connection=connection).work(burst=True)
    assert [first.return_value(), second.return_value()] == [3, 4]
    assert queues[0].failed_job_registry.get_job_ids() == [failing.id]


async def arq(url):
    from arq import create_pool
    from arq.connections import RedisSettings
    from arq.worker import Worker, func

    async def task(_, number):
        return double(number)

    pool = await create_pool(RedisSettings.from_dsn(url))
    job = await pool.enqueue_job("task", 21, _job_id="once")
    assert await pool.enqueue_job("task", 0, _job_id="once") is None
    await Worker([func(task, name="task")], redis_pool=pool, burst=True).main()
    assert await job.result() == 42


async def bullmq(url):
    from bullmq import Queue, Worker

    async def process(job, _):
        return double(job.data["number"])

    queue = Queue("mail", {"connection": url})
    worker = Worker("mail", process, {"connection": url})
    for options in ({}, {"delay": 100}, {"priority": 1}):
        await queue.add("job", {"number": 21}, options)
    while await queue.getCompletedCount() < 3:
        await asyncio.sleep(0.02)
    assert [job.returnvalue for job in await queue.getCompleted()] == [42] * 3
    await worker.close()
    await queue.obliterate(force=True)
    await queue.close()


def dramatiq(url):
    from dramatiq import Worker, actor
    from dramatiq.brokers.redis import RedisBroker

    broker, done = RedisBroker(url=url), []
    task = actor(lambda number: done.append(number), actor_name="task", broker=broker)
    for number in range(20):
        task.send_with_options(args=(number,), delay=50 if number % 5 == 0 else None)
    worker = Worker(broker, worker_timeout=50, worker_threads=2)
    worker.start()
    try:
        broker.join(task.queue_name, timeout=SECONDS_MAX * 1_000)
    finally:
        worker.stop()
    assert sorted(done) == list(range(20))


def huey(url):
    from huey import RedisHuey

    queue = RedisHuey(url=url)
    result = queue.task()(double)(21)
    queue.execute(queue.dequeue())
    assert result.get() == 42
    # Huey asks for version 7.4 before it lets a field expire.
    with queue.lock_task("report", ttl=30):
        assert queue.is_locked("report")


# --- caches and sessions ----------------------------------------------------------------------


def django_cache(backend, url):
    from django.conf import settings

    settings.configure(CACHES={"default": {"BACKEND": backend, "LOCATION": url}})
    from django.core.cache import cache

    prices = {"tea": 3, "milk": 2, "rum": 9}
    cache.set_many(prices, 60)
    assert cache.get_many(prices) == prices and cache.incr("tea") == 4
    cache.delete_many(["tea", "milk"])
    assert cache.get_many(prices) == {"rum": 9}
    cache.clear()
    assert cache.get("rum") is None
    return cache


def django(url):
    django_cache("django.core.cache.backends.redis.RedisCache", url)


def django_redis(url):
    cache = django_cache("django_redis.cache.RedisCache", url)
    cache.set_many({"page:1": 1, "page:2": 2})
    assert cache.delete_pattern("page:*") == 2
    cache.zadd("scores", {"ann": 1, "bob": 2})
    assert cache.zrank("scores", "bob", withscore=True) == [1, 2]


def flask_session(url):
    from flask import Flask, session
    from flask_session import Session

    app = Flask("shop")
    app.config.update(SESSION_TYPE="redis", SESSION_REDIS=redis.from_url(url))
    Session(app)

    @app.get("/")
    def visit():
        session["visits"] = session.get("visits", 0) + 1
        return str(session["visits"])

    browser = app.test_client()
    assert [browser.get("/").text for _ in range(3)] == ["1", "2", "3"]


# --- messages ---------------------------------------------------------------------------------


def socketio(url):
    from socketio import RedisManager, Server

    received = []

    class Receiver(RedisManager):
        def _handle_emit(self, message):
            received.append(message["event"])

    server = Server(client_manager=Receiver(url), async_mode="threading")
    server.manager.initialize()
    sender, deadline = RedisManager(url, write_only=True), time.monotonic() + SECONDS_MAX
    # The receiver subscribes in a thread of its own.
    while not received and time.monotonic() < deadline:
        sender.emit("greeting", "hello")
        time.sleep(0.02)
    assert received[:1] == ["greeting"]


async def channels(url):
    from channels_redis.pubsub import RedisPubSubChannelLayer

    layer = RedisPubSubChannelLayer(hosts=[url])
    channel = await layer.new_channel()
    await layer.group_add("room", channel)
    waiting = asyncio.ensure_future(layer.receive(channel))
    while not waiting.done():
        await layer.group_send("room", {"type": "greeting"})
        await asyncio.sleep(0.02)
    assert waiting.result() == {"type": "greeting"}
    await layer.flush()


APPLICATIONS = {function.__name__: function for function in (
    celery, rq, arq, bullmq, dramatiq, huey, django, django_redis, flask_session, socketio,
    channels)}


if __name__ == "__main__":
    if coroutine := APPLICATIONS[sys.argv[1]](sys.argv[2]):
        asyncio.run(asyncio.wait_for(coroutine, SECONDS_MAX))
