"""The applications in Python of test_applications.py: python3 applications.py NAME PORT

Each gets the port of one node, and imports its own package from those of applications.txt.
"""

import asyncio
import functools
import sys

import redis
import redis.asyncio

HOST = "127.0.0.1"
SECONDS_MAX = 30


def client(port, **options):
    return redis.RedisCluster(HOST, port, **options)


# --- caches and locks -------------------------------------------------------------------------


def flask_caching(port):
    from flask import Flask
    from flask_caching import Cache

    app = Flask("shop")
    cache = Cache(app, config={"CACHE_TYPE": "RedisClusterCache", "CACHE_KEY_PREFIX": "{fc}",
                               "CACHE_REDIS_CLUSTER": f"{HOST}:{port}"})
    calls = []

    @cache.memoize(60)
    def square(number):
        calls.append(number)
        return number * number

    with app.app_context():
        assert [square(3), square(3), calls] == [9, 9, [3]]
        cache.delete_memoized(square)
        assert [square(3), calls] == [9, [3, 3]]


def lock(port):
    first, second = (client(port).lock("printer", timeout=10) for _ in range(2))
    assert first.acquire(blocking=False) and not second.acquire(blocking=False)
    first.extend(100)
    assert client(port).ttl("printer") > 100
    first.release()
    assert second.acquire(blocking=False)
    second.release()


def dogpile(port):
    from dogpile.cache import make_region

    region = make_region().configure("dogpile.cache.redis_cluster", arguments={
        "url": f"redis://{HOST}:{port}", "distributed_lock": True, "thread_local_lock": False})
    assert [region.get_or_create("answer", lambda: value) for value in (42, 43)] == [42, 42]
    region.delete("answer")
    assert region.get_or_create("answer", lambda: 44) == 44


def django_valkey(port):
    from django.conf import settings

    settings.configure(CACHES={"default": {
        "BACKEND": "django_valkey.cluster_cache.cache.ClusterValkeyCache",
        "LOCATION": f"valkey://{HOST}:{port}",
        "OPTIONS": {"CLIENT_CLASS": "django_valkey.cluster_cache.client.DefaultClusterClient"}}})
    from django.core.cache import cache

    with cache.lock("visits-lock"):
        cache.set("visits", 1)
        assert cache.incr("visits") == 2
    cache.sadd("colours", "red", "green")
    cache.hset("prices", "tea", 3)
    assert cache.smembers("colours") == {"red", "green"} and cache.hlen("prices") == 1


def limits(port):
    from limits import parse, storage, strategies

    store, limit = storage.storage_from_string(f"redis+cluster://{HOST}:{port}"), parse("3/day")
    for name, strategy in strategies.STRATEGIES.items():
        limiter = strategy(store)
        assert [limiter.hit(limit, name) for _ in range(4)] == [True, True, True, False], name
        limiter.clear(limit, name)
        assert limiter.hit(limit, name), name


# --- queues -----------------------------------------------------------------------------------


async def taskiq(kind, port):
    import taskiq_redis
    from taskiq import BrokerMessage

    broker = getattr(taskiq_redis, kind)(f"redis://{HOST}:{port}", queue_name=kind)
    await broker.startup()
    messages = broker.listen()
    for body in (b"first", b"second"):
        waiting = asyncio.ensure_future(anext(messages))
        await broker.kick(BrokerMessage(task_id="1", task_name="task", message=body, labels={}))
        message = await waiting
        assert getattr(message, "data", message) == body
        if hasattr(message, "ack"):
            await message.ack()
    await broker.shutdown()


def dramatiq(port):
    from dramatiq import Worker, actor
    from dramatiq.brokers.redis import RedisBroker

    broker, done = RedisBroker(client=client(port), namespace="{dq}"), []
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


async def bullmq(port):
    from bullmq import Queue, Worker

    def options():
        return {"prefix": "{b}",
                "connection": redis.asyncio.RedisCluster(HOST, port, decode_responses=True)}

    async def process(job, _):
        if job.name == "flaky" and job.attemptsMade == 0:
            raise ValueError("the first attempt fails")
        await job.updateProgress(50)
        done.append(job.name)
        return {"doubled": 2 * job.data["number"]}

    queue, done = Queue("mail", options()), []
    worker = Worker("mail", process, options())
    kinds = {"plain": {}, "delayed": {"delay": 100}, "urgent": {"priority": 1},
             "flaky": {"attempts": 2}}
    for name, settings in kinds.items():
        await queue.add(name, {"number": 21}, settings)
    while await queue.getCompletedCount() < len(kinds):
        await asyncio.sleep(0.02)
    assert sorted(done) == sorted(kinds)
    assert [job.returnvalue for job in await queue.getCompleted()] == [{"doubled": 42}] * len(kinds)
    await worker.close()
    await queue.obliterate(force=True)
    await queue.close()


# --- messages ---------------------------------------------------------------------------------


def channels(port):
    """A chat: the subscriber is on one node, and messages are published at each."""
    cluster = client(port)
    with cluster.pubsub() as subscriber:
        subscriber.psubscribe("room:*")
        assert subscriber.get_message(timeout=SECONDS_MAX)["type"] == "psubscribe"
        for node in cluster.get_nodes():
            cluster.publish("room:1", node.name, target_nodes=node)
            assert subscriber.get_message(timeout=SECONDS_MAX)["data"] == node.name.encode()


APPLICATIONS = {
    "flask-caching": flask_caching,
    "lock": lock,
    "dogpile": dogpile,
    "limits": limits,
    "django-valkey": django_valkey,
    "taskiq-list": functools.partial(taskiq, "ListQueueClusterBroker"),
    "taskiq-stream": functools.partial(taskiq, "RedisStreamClusterBroker"),
    "dramatiq": dramatiq,
    "bullmq": bullmq,
    "channels": channels,
}


if __name__ == "__main__":
    if coroutine := APPLICATIONS[sys.argv[1]](int(sys.argv[2])):
        asyncio.run(asyncio.wait_for(coroutine, SECONDS_MAX))
