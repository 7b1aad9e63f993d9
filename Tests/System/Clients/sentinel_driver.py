"""Drives redis-py or valkey-py. drivers.py describes the arguments and the output."""

import importlib
import sys
import time

package, role, settings, *addresses = sys.argv[1:]
library = importlib.import_module(package)
sentinels = [(host, int(port)) for host, port in (address.split(":") for address in addresses)]


class Following(library.SentinelManagedConnection):
    def send_packed_command(self, *arguments, **options):
        self.connect()
        super().send_packed_command(*arguments, **options)


def connect():
    timeouts, options = {}, {}
    if settings == "recipe":
        timeouts = {"socket_connect_timeout": 1, "socket_timeout": 1}
        options = {"retry": library.retry.Retry(library.backoff.ConstantBackoff(0.02), 250),
                   "connection_class": Following}
    sentinel = library.Sentinel(sentinels, **timeouts)
    return (sentinel.slave_for if role == "reader" else sentinel.master_for)("mymaster", **options)


print("version", library.__version__, flush=True)
client = None
while True:
    try:
        if client is None or role == "newcomer":
            client = connect()
        reply = client.get("read") if role == "reader" else client.set("written", "1")
        result = "ok" if reply else "error empty reply"
    except Exception as error:
        result = f"error {type(error).__name__}: {error}"
    print(time.time(), result, flush=True)
    time.sleep(0.05)
