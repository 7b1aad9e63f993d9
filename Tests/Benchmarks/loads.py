"""The loads of the benchmarks `durable` and `costs`, which load.c sends."""

import atexit
import functools
import pathlib
import shutil
import tempfile
from typing import NamedTuple

from Tests.System.Support.resp import load
from Tests.System.Support.servers import Server
from Tests.System.Support.tools import require_swift, run

# As in load.c.
KEYS, VALUE = 100_000, b"v" * 100


class Clients(NamedTuple):
    count: int
    pipeline: int = 1
    write_percent: int = 100
    prefix: str = "key"


ONE, FIFTY, MANY, PIPELINES = "one client", "50 clients", "500 clients", "50 clients, P=16"
MIXED, READERS = "50 clients, 90 % reads", "50 readers beside 5 writers"
LOADS = {
    ONE: [Clients(1)],
    FIFTY: [Clients(50)],
    MANY: [Clients(500)],
    PIPELINES: [Clients(50, pipeline=16)],
    MIXED: [Clients(50, write_percent=10)],
    READERS: [Clients(50, write_percent=0), Clients(5, prefix="other")],
}


class Served(NamedTuple):
    requests: int
    seconds: float

    @property
    def rate(self) -> float:
        return self.requests / self.seconds


@functools.cache
def program() -> pathlib.Path:
    require_swift()
    path = pathlib.Path(tempfile.mkdtemp(prefix="ember-load-"), "load")
    atexit.register(shutil.rmtree, path.parent)
    run("clang", "-O2", "-Wall", "-Werror", "-o", path, pathlib.Path(__file__).with_name("load.c"))
    return path


def fill(server: Server) -> None:
    """Sets the keys that the loads read."""
    load(server, ([b"SET", b"key:%06d" % number, VALUE] for number in range(KEYS)))


def serve(server: Server, groups: list[Clients], seconds: float, wait_for: int = 0) -> Served:
    """With `wait_for`, a `WAIT` for so many replicas follows each write or pipeline of writes."""
    output = run(program(), server.port, seconds * 1e3, wait_for,
                 *(":".join(map(str, group)) for group in groups))
    requests, elapsed = output.split()
    return Served(int(requests), float(elapsed))
