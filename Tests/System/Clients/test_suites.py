"""The test suites of redis-py, django-valkey and limits, unchanged, on three shards of two nodes.

Tests that fail run again on a cluster of redis-server. One that passes there must be listed below.
The suites expect the ports 16379 to 16384, and 7001 to 7006. Their logs stay in .build/suites.
SUITE_OPTIONS go to their pytest, such as "-k NAME".
"""

import collections
import fnmatch
import os
import re
import shlex
import shutil

import pytest

from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.servers import with_secret
from Tests.System.Support.tools import REPOSITORY, attempt, redis_server, report, run

HOME = REPOSITORY / ".build" / "suites"
SUITE_SECONDS_MAX, TEST_SECONDS_MAX = 3_600, 60

Suite = collections.namedtuple("Suite", "package base_port options files")
SUITES = {
    "redis-py": Suite(
        "redis", 16379,
        ["--redis-url", "redis://127.0.0.1:16379/0", "-m", "not onlynoncluster and not redismod"],
        [f"tests/test_{name}.py" for name in """commands cluster cluster_transaction scripting
            function pubsub monitor asyncio/test_cluster lock""".split()]),
    "django-valkey": Suite(
        "django-valkey", 7001, ["--ds=tests.settings.sqlite_cluster"],
        ["tests/test_backend.py", "tests/test_session.py", "tests/test_cache_options.py",
         "tests/tests_cluster"]),
    "limits": Suite(
        "limits", 7001,
        ["-p", "Tests.System.Clients.no_docker", "-o", "addopts=", "-o", "filterwarnings=",
         "-m", "redis_cluster", "-k", "not ssl and not auth and not async and not aio"],
        ["tests/test_strategy.py", "tests/test_storage.py"]),
}

# Tests that pass on Redis and fail here, by their reason.
EXCEPTIONS = {
    "Its proxies listen 1,000 above the ports of the nodes, where these serve HTTP.":
        "test_address_remap test_address_remap[[]*",
    "It needs each pipeline to be atomic. A node lets other clients in when a turn is over.":
        "test_can_run_concurrent_pipelines[[]*",
    "It connects to port 6379, where no server listens. On Redis 7.0 it is skipped.":
        "test_client_setinfo test_client_setinfo_with_driver_info",
}


def fetch(python, package):
    """The directory with the source of the installed version."""
    version = re.search(r"^Version: (.*)", run(python, "-m", "pip", "show", package), re.M)[1]
    tree = HOME / f"{package.replace('-', '_')}-{version}"
    if not tree.exists():
        run(python, "-m", "pip", "download", "--no-deps", "--no-binary", package, "--dest", HOME,
            f"{package}=={version}")
        shutil.unpack_archive(f"{tree}.tar.gz", HOME)
    return tree


def failures(python, suite, tests, log):
    """Runs the tests, and returns the names of those that fail."""
    result = attempt(
        "timeout", SUITE_SECONDS_MAX, python, "-m", "pytest", "-q", "-rfE", "--tb=short",
        "--disable-warnings", f"--timeout={TEST_SECONDS_MAX}", *suite.options,
        *shlex.split(os.environ.get("SUITE_OPTIONS", "")), *tests,
        cwd=fetch(python, suite.package), PYTHONPATH=str(REPOSITORY))
    log.write_text(text := result.stderr + result.stdout)
    assert result.returncode in (0, 1), text[-1_000:]
    report(f"{log.stem}: {text.splitlines()[-1]}")
    return set(re.findall(r"^(?:FAILED|ERROR) (tests/.+?)(?: - .*)?$", text, re.MULTILINE))


@pytest.mark.timeout(0)
@pytest.mark.parametrize("name", SUITES)
def test_nothing_fails_that_passes_on_redis(name, applications_python, pytestconfig):
    suite, python = SUITES[name], applications_python
    ports = list(range(suite.base_port, suite.base_port + 6))
    files = suite.files[-1:] if pytestconfig.option.small else suite.files
    with Cluster(replicas=1, ports=ports, **with_secret()):
        failed = failures(python, suite, files, HOME / f"{name}.log")
    # A suite that cannot connect fails on Redis too.
    assert re.search(r"\d+ passed", (HOME / f"{name}.log").read_text().splitlines()[-1])
    if failed:
        with PeerCluster(ports=ports, program=redis_server()):
            failed -= failures(python, suite, sorted(failed), HOME / f"{name} on Redis.log")
    for pattern in " ".join(EXCEPTIONS.values()).split():
        failed -= set(fnmatch.filter(failed, f"*::{pattern}"))
    assert failed == set()
