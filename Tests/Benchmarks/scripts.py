"""Scripts per second beside redis-server in the same run: a rate limiter with EVALSHA at 50
connections, without and with pipelining.
"""

from Tests.Benchmarks.benchmark import NODE, Benchmark, on_new_servers
from Tests.System.Support.resp import request_rate
from Tests.System.Support.tools import Failure

RATIO_MIN, RATIO_AIM = 0.8, 1.2
# By the length of the pipeline.
REQUESTS = {1: 100_000, 16: 400_000}
# A bucket holds ARGV[1] tokens, and gets ARGV[2] new ones in a second.
TOKEN_BUCKET = """
local capacity, rate = tonumber(ARGV[1]), tonumber(ARGV[2])
local now = tonumber(redis.call('TIME')[1])
local bucket = redis.call('HMGET', KEYS[1], 'tokens', 'time')
local tokens = math.min(capacity, (bucket[1] or capacity) + (now - (bucket[2] or now)) * rate)
local taken = tokens >= 1 and 1 or 0
redis.call('HSET', KEYS[1], 'tokens', tokens - taken, 'time', now)
redis.call('EXPIRE', KEYS[1], 60)
return {taken, tokens - taken}
"""


def rate(server, pipeline, count):
    """Scripts per second. redis-benchmark fails if one of them does."""
    digest = server.ask("SCRIPT LOAD", TOKEN_BUCKET).decode()
    result = request_rate(server.port, count, "EVALSHA", digest, 1, "user:__rand_int__", 10, 1,
                          pipeline=pipeline)
    if server.ask("DBSIZE") == 0:
        raise Failure("the script has written nothing")
    return result


def measure(options, table):
    for pipeline, count in REQUESTS.items():
        what = f"rate limiter at P={pipeline}: scripts/s"
        rates = on_new_servers(
            what, options, lambda server: rate(server, pipeline, count // options.size(1, 20)))
        ours = rates.pop(NODE)
        for name, theirs in rates.items():
            table.compare(f"{what}, against {name}", ours, theirs, True, RATIO_MIN, RATIO_AIM)


BENCHMARK = Benchmark({"scripts": measure}, rounds=5)
