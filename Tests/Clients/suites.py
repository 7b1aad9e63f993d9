"""The check of Tests/Clients/suites, which installs what it needs."""

import collections
import fnmatch
import importlib.metadata
import os
import re
import shutil
import subprocess
import sys

from bench import REPOSITORY, Cluster, Trouble, main, report, run, secret_file, wait_until
from failovers import SHARDS, RedisCluster, await_health

HOME = REPOSITORY / ".build" / "suites"
SUITE_SECONDS_MAX, TEST_SECONDS_MAX = 3_600, 60

Suite = collections.namedtuple("Suite", "package base_port options files")
SUITES = {
    "redis-py": Suite(
        "redis", 16379,
        ["--redis-url", "redis://127.0.0.1:16379/0", "-m", "not onlynoncluster and not redismod"],
        [f"tests/test_{name}.py" for name in """commands cluster cluster_transaction scripting
            function lock pubsub monitor asyncio/test_cluster""".split()]),
    "django-valkey": Suite(
        "django-valkey", 7001, ["--ds=tests.settings.sqlite_cluster"],
        ["tests/test_backend.py", "tests/test_session.py", "tests/test_cache_options.py",
         "tests/tests_cluster"]),
    "limits": Suite(
        "limits", 7001,
        ["-p", "no_docker", "-o", "addopts=", "-o", "filterwarnings=", "-m", "redis_cluster",
         "-k", "not ssl and not auth and not async and not aio"],
        ["tests/test_strategy.py", "tests/test_storage.py"]),
}

# Tests that pass on Redis and fail here, by their reason.
EXCEPTIONS = {
    "Its proxies listen 1,000 above the ports of the nodes, where these serve HTTP.":
        "test_address_remap test_address_remap[[]*",
    "It needs each pipeline to be atomic. A node lets other clients in when a turn is over.":
        "test_can_run_concurrent_pipelines[[]*",
}


def fetch(package):
    """The directory with the source of the installed version."""
    version = importlib.metadata.version(package)
    tree = HOME / f"{package.replace('-', '_')}-{version}"
    if not tree.exists():
        run("pip", "download", "--no-deps", "--no-binary", package, "--dest", HOME,
            f"{package}=={version}")
        shutil.unpack_archive(f"{tree}.tar.gz", HOME)
    return tree


def failures(suite, tests, log):
    """Runs the tests, and returns the names of those that fail."""
    with log.open("wb") as output:
        status = subprocess.run(
            [sys.executable, "-m", "pytest", "-q", "-rfE", "--tb=short", "--disable-warnings",
             f"--timeout={TEST_SECONDS_MAX}", *suite.options, *tests],
            cwd=fetch(suite.package), stdout=output, stderr=output, timeout=SUITE_SECONDS_MAX,
            env={**os.environ, "PYTHONPATH": os.path.dirname(__file__)}).returncode
    text = log.read_text(errors="replace")
    if status not in (0, 1):
        raise Trouble(f"pytest has ended with status {status}: {text[-1_000:]}")
    report(f"{log.stem}: {text.splitlines()[-1]}")
    return set(re.findall(r"^(?:FAILED|ERROR) (tests/.+?)(?: - .*)?$", text, re.MULTILINE))


def differences(name, program, directory):
    """The tests of a suite that fail here and pass on Redis."""
    suite = SUITES[name]
    ports = list(range(suite.base_port, suite.base_port + 2 * SHARDS))
    # Users need a cluster secret.
    with Cluster(program, directory, SHARDS, 1, ports=ports,
                 EMBER_CLUSTER_SECRET_FILE=secret_file(directory / "secret")) as cluster:
        await_health(cluster)
        failed = failures(suite, suite.files, HOME / f"{name}.log")
    if not failed:
        return failed
    with RedisCluster(directory / name, ports=ports) as cluster:
        wait_until(cluster.is_whole, "redis-servers with replicas", 60)
        return failed - failures(suite, sorted(failed), HOME / f"{name} on Redis.log")


def check(arguments, _, directory):
    if unknown := set(arguments.parts) - set(SUITES):
        raise Trouble(f"{unknown.pop()} is none of {', '.join(SUITES)}")
    HOME.mkdir(parents=True, exist_ok=True)
    patterns = [f"*::{pattern}" for each in EXCEPTIONS.values() for pattern in each.split()]
    unlisted = [test for name in arguments.parts or SUITES
                for test in sorted(differences(name, arguments.program, directory))
                if not any(fnmatch.fnmatch(test, pattern) for pattern in patterns)]
    for test in unlisted:
        print(f"fails only here: {test}")
    sys.exit(bool(unlisted))


if __name__ == "__main__":
    main("suites", check)
