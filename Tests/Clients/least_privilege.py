"""redis-py and valkey-glide as the user `shop`; `least-privilege` runs it with write or read."""

import asyncio
import sys
from pathlib import Path

import glide
import redis

is_writing = sys.argv[1] == "write"
values = {f"shop:{number}": str(number).encode() for number in range(500)}


def try_redis_py(protocol):
    client = redis.RedisCluster(
        "127.0.0.1", 16601, username="shop", password="shop-password", protocol=protocol,
        ssl=True, ssl_ca_certs="ca.crt", client_name="shop",
    )
    assert (len(client.get_primaries()), len(client.get_replicas())) == (3, 3)
    if is_writing:
        client.mset_nonatomic(values)
    assert client.mget_nonatomic(list(values)) == list(values.values())
    transaction = client.pipeline(transaction=True)
    replies = transaction.set("shop:{n}", 1).incr("shop:{n}").execute()
    assert replies == [b"OK", 2], replies
    assert client.get("catalog:1") is None
    try:
        client.set("catalog:1", "free")
    except redis.exceptions.NoPermissionError:
        return
    raise AssertionError("redis-py has written a key that it may only read")


async def try_glide():
    glide.Logger.set_logger_config(glide.LogLevel.ERROR)
    tls = glide.TlsAdvancedConfiguration(root_pem_cacerts=Path("ca.crt").read_bytes())
    client = await glide.GlideClusterClient.create(
        glide.GlideClusterClientConfiguration(
            [glide.NodeAddress("127.0.0.1", 16601)], use_tls=True, request_timeout=10_000,
            credentials=glide.ServerCredentials("shop-password", "shop"),
            advanced_config=glide.AdvancedGlideClusterClientConfiguration(
                connection_timeout=10_000, tls_config=tls
            ),
        )
    )
    assert await client.mget(list(values)) == list(values.values())
    transaction = glide.ClusterBatch(is_atomic=True).set("shop:{n}", "1").incr("shop:{n}")
    assert await client.exec(transaction, raise_on_error=True) == ["OK", 2]
    try:
        await client.set("catalog:1", "free")
    except glide.RequestError as error:
        assert "permissions" in str(error), error
    else:
        raise AssertionError("valkey-glide has written a key that it may only read")
    await client.close()


try_redis_py(protocol=2)
try_redis_py(protocol=3)
asyncio.run(try_glide())
print(f"ok: redis-py and valkey-glide {sys.argv[1]}", file=sys.stderr)
