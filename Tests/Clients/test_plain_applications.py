"""Applications that know no cluster run with their defaults in the keyspace `databases`."""

import contextlib
import pathlib

import pytest

from Tests.Clients.plain_applications import APPLICATIONS
from Tests.Harness.cluster import Cluster
from Tests.Harness.processes import Process, entered, wait_until
from Tests.Harness.servers import Peer
from Tests.Harness.tools import Failure, prepared, redis_server, report, require, run

HERE = pathlib.Path(__file__).parent
RUBY_PACKAGES = "ruby", "sidekiq", "/usr/share/doc/ruby-activesupport", "/usr/share/doc/ruby-redis"


@pytest.fixture(scope="module")
def primary(pytestconfig):
    if pytestconfig.option.against_redis:
        with Peer(redis_server(), cluster_enabled="no") as peer:
            yield peer
    else:
        with Cluster(shards=1, replicas=1, keyspace="databases") as cluster:
            yield cluster.primary_of("key")


@pytest.mark.parametrize("name", APPLICATIONS)
def test_python(name, applications_python, primary):
    python = applications_python
    if name == "arq":
        python = prepared('ensure_python_tools "$1" venv-arq; command -v python3', HERE / "arq.txt")
    run(python, "-P", HERE / "plain_applications.py", name, f"redis://{primary.address}/1")


def test_rails_cache(primary):
    require(*RUBY_PACKAGES)
    run("ruby", HERE / "plain_applications.rb", f"redis://{primary.address}/2")


def test_php_session(primary):
    require("php", "/usr/share/doc/php-redis", "/usr/share/php/Symfony/Component/Cache")
    run("php", HERE / "applications.php", "plain_session", primary.port)
    assert "db3" in primary.info("keyspace")


class Queue:
    """A producer and a worker, which keep their records in a directory."""

    def __init__(self, name, database, python, cluster, directory):
        self.name = name
        self.directory = directory / name
        self.directory.mkdir()
        sentinels = ",".join(f"{host}:{port}" for host, port in cluster.sentinels())
        environment = {"SENTINELS": sentinels, "DATABASE": str(database),
                       "RECORDS": str(self.directory)}
        if name == "sidekiq":
            script = HERE / "sentinel_jobs.rb"
            commands = ("ruby", script), ("sidekiq", "-r", script, "-q", "high", "-q", "low")
        else:
            script = HERE / "sentinel_jobs.py"
            commands = [(python, script, name, role) for role in ("produce", "work")]
        self.producer, self.worker = (Process(name, *words, **environment) for words in commands)

    def records(self, file):
        path = self.directory / file
        return set(path.read_text().split()) if path.exists() else set()

    def await_progress(self):
        """A job that is added from now on runs."""
        known = self.records("added") | self.records("done")
        wait_until(lambda: self.records("done") - known, f"{self.name} runs a job", 90, self.worker)

    def await_jobs(self):
        """All jobs so far run. RQ takes over a minute to find one whose pop had no reply."""
        added = self.records("added")
        with contextlib.suppress(Failure):
            wait_until(lambda: added <= self.records("done"), "the jobs run", 120, self.worker)
        self.worker.check()
        lost = added - self.records("done")
        assert not lost, f"{self.name} has lost jobs"


def test_queues_live_through_failovers(applications_python, size, tmp_path):
    require(*RUBY_PACKAGES)
    with Cluster(shards=1, replicas=2, keyspace="databases", has_sentinels=True,
                 durability="sync") as cluster:
        cluster.configure(sync_without_replicas="refuse")
        shard, = cluster.list("/v1/shards", "shards")
        queues = [Queue(name, database, applications_python, cluster, tmp_path)
                  for database, name in enumerate(("celery", "rq", "sidekiq"))]
        with entered(process for queue in queues for process in (queue.producer, queue.worker)):
            for number in range(size(20, 2)):
                for queue in queues:
                    queue.await_progress()
                    queue.await_jobs()
                primary = cluster.primary_of("key")
                # The workers keep their queues short. Nobody works on this one.
                primary.ask("RPUSH", "backlog", *range(1_000))
                if number % 2:
                    cluster.operate("/v1/failovers", {"shard_id": shard["id"]})
                else:
                    with primary.killed():
                        cluster.primary_of("key")
                    primary.await_start()
                report("handover" if number % 2 else "kill -9")
                cluster.await_health()
                cluster.acknowledge_failovers()
                assert cluster.primary_of("key").ask("LLEN", "backlog") == 1_000 * (number + 1)
            for queue in queues:
                queue.await_progress()
                queue.await_jobs()
                report(f"{queue.name}: {len(queue.records('added'))} jobs")
