"""Drives Valkey GLIDE as a writer. See drivers.py and test_client_freezes.py."""

import asyncio
import importlib.metadata
import sys
import time

import glide

# So many timeouts within so many seconds replace the client. They need not come in a row, because
# an application's requests to other shards still succeed.
TIMEOUTS, WINDOW_SECONDS = 10, 5


def configuration(settings, addresses):
    seeds = [glide.NodeAddress(host, int(port))
             for host, port in (address.split(":") for address in addresses)]
    if settings == "defaults":
        return glide.GlideClusterClientConfiguration(seeds)
    return glide.GlideClusterClientConfiguration(
        seeds, request_timeout=100, periodic_checks=glide.PeriodicChecksManualInterval(1),
        reconnect_strategy=glide.BackoffStrategy(num_of_retries=1, factor=20, exponent_base=1))


async def main(_role, settings, *addresses):
    print("version", importlib.metadata.version("valkey-glide"), flush=True)
    client, timeouts = None, []
    while True:
        try:
            client = client or await glide.GlideClusterClient.create(
                configuration(settings, addresses))
            await client.set("written", "1")
            result = "ok"
        except glide.GlideError as error:
            result = f"error {error!r}"
            if isinstance(error, glide.TimeoutError):
                timeouts.append(time.monotonic())
        timeouts = [moment for moment in timeouts if moment > time.monotonic() - WINDOW_SECONDS]
        print(f"{time.time():.3f} {result}", flush=True)
        if settings == "recipe" and client and len(timeouts) >= TIMEOUTS:
            await client.close()
            client, timeouts = None, []
        await asyncio.sleep(0.05)


asyncio.run(main(*sys.argv[1:]))
