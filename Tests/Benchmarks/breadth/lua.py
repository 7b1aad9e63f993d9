"""The scripts and the functions that the rows call."""

import hashlib

from Tests.System.Support.resp import encode

SCRIPTS = {
    "constant": b"return 1",
    "read": b"return redis.call('GET', KEYS[1])",
    "unlock": b"""
        if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
        return 0""",
    "limiter": b"""
        local count = redis.call('INCR', KEYS[1])
        if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
        return {count, tonumber(ARGV[1]) - count}""",
    "calls": b"for i = 1, 100 do redis.call('INCR', KEYS[1]) end return 1",
    "range": b"return redis.call('LRANGE', KEYS[1], 0, -1)",
    "arithmetic": b"local sum = 0 for i = 1, 1000 do sum = (sum + i * ARGV[1]) % 997 end "
                  b"return sum + 1",
    "json": b"return #cjson.decode(cjson.encode(redis.call('HGETALL', KEYS[1])))",
    "msgpack": b"return #cmsgpack.unpack(cmsgpack.pack(redis.call('LRANGE', KEYS[1], 0, -1)))",
}
LIBRARY = b"""#!lua name=breadth
redis.register_function('write', function(keys, args)
    return redis.call('SET', keys[1], args[1])
end)
redis.register_function{function_name = 'read', flags = {'no-writes'}, callback = function(keys)
    return redis.call('GET', keys[1])
end}"""
TEXTS = {"library": LIBRARY} | SCRIPTS | {
    f"{name}_sha": hashlib.sha1(script).hexdigest().encode() for name, script in SCRIPTS.items()}
LOADING = [encode([b"FUNCTION", b"LOAD", LIBRARY]),
           *(encode([b"SCRIPT", b"LOAD", script]) for script in SCRIPTS.values())]
