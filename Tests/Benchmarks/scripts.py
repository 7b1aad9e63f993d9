"""The measurement of Tests/Benchmarks/scripts, which installs what it needs."""

from bench import Trouble, main, run
from datatypes import servers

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


def rate(port, pipeline):
    """Scripts per second. redis-benchmark fails if one of them does."""
    digest = run("redis-cli", "-p", port, "SCRIPT", "LOAD", TOKEN_BUCKET).strip()
    output = run("redis-benchmark", "-h", "127.0.0.1", "-p", port, "-n", REQUESTS[pipeline],
                 "-c", 50, "-P", pipeline, "-r", 100_000, "--csv",
                 "EVALSHA", digest, 1, "user:__rand_int__", 10, 1)
    if int(run("redis-cli", "-p", port, "DBSIZE")) == 0:
        raise Trouble(f"the script has written nothing: {output.strip()[-200:]}")
    return float(output.strip().splitlines()[-1].replace('"', "").split(",")[1])


def measure(arguments, table, directory):
    for pipeline in REQUESTS:
        rates = {}
        for turn in range(arguments.rounds):
            with servers(arguments.program, directory) as started:
                for server, port in started[::1 if turn % 2 == 0 else -1]:
                    rates.setdefault(server.name, []).append(rate(port, pipeline))
        ours = rates.pop("ember-node")
        for name, theirs in rates.items():
            table.compare(f"rate limiter at P={pipeline}: scripts/s, against {name}", ours, theirs,
                          True, RATIO_MIN, RATIO_AIM)


if __name__ == "__main__":
    main("scripts", measure)
