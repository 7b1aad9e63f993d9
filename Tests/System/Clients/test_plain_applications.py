"""Applications that know no cluster run with their defaults in the keyspace `databases`."""

import contextlib
import pathlib

import pytest

from Tests.System.Clients.plain_applications import APPLICATIONS
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Process, entered, wait_until
from Tests.System.Support.servers import DEFAULT_TIMINGS, Peer
from Tests.System.Support.tools import Failure, prepared, redis_server, report, require, run

HERE = pathlib.Path(__file__).parent
RUBY_PACKAGES = "ruby", "sidekiq", "/usr/share/doc/ruby-activesupport", "/usr/share/doc/ruby-redis"
SIDEKIQ_THREADS = 2
# As deploy/docs/limitations.md says, a crash of the primary may lose one job for each connection
# that waits in BRPOP. RQ recovers such a job, and a handover loses none.
CRASH_LOSS_MAX = {"celery": 1, "rq": 0, "sidekiq": SIDEKIQ_THREADS}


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
        self.lost = set()
        self.directory = directory / name
        self.directory.mkdir()
        sentinels = ",".join(f"{host}:{port}" for host, port in cluster.sentinels())
        environment = {"SENTINELS": sentinels, "DATABASE": str(database),
                       "RECORDS": str(self.directory)}
        if name == "sidekiq":
            script = HERE / "sentinel_jobs.rb"
            commands = [("ruby", script),
                        ("sidekiq", "-r", script, "-c", SIDEKIQ_THREADS, "-q", "high", "-q", "low")]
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

    def check_jobs(self, after_crash=False):
        """All jobs since the last check run, except those that a crash may lose. RQ takes over a
        minute to find a job whose pop had no reply."""
        self.await_progress()
        added = self.records("added") - self.lost
        with contextlib.suppress(Failure):
            wait_until(lambda: added <= self.records("done"), "the jobs run", 120, self.worker)
        self.worker.check()
        lost = added - self.records("done")
        limit = CRASH_LOSS_MAX[self.name] if after_crash else 0
        assert len(lost) <= limit, f"{self.name} has lost the jobs {sorted(lost)}"
        self.lost |= lost


def test_queues_live_through_failovers(applications_python, size, tmp_path):
    require(*RUBY_PACKAGES)
    # The retry settings that the manual recommends cover a failover at the default timings.
    with Cluster(shards=1, replicas=2, keyspace="databases", has_sentinels=True,
                 timeouts=DEFAULT_TIMINGS) as cluster:
        shard, = cluster.list("/v1/shards", "shards")
        queues = [Queue(name, database, applications_python, cluster, tmp_path)
                  for database, name in enumerate(("celery", "rq", "sidekiq"))]
        with entered(process for queue in queues for process in (queue.producer, queue.worker)):
            for queue in queues:
                queue.check_jobs()
            for number in range(size(20, 2)):
                is_handover = number % 2 == 1
                primary = cluster.primary_of("key")
                # The workers keep their queues short. Nobody works on this one.
                primary.ask("RPUSH", "backlog", *range(1_000))
                if is_handover:
                    cluster.operate("/v1/failovers", {"shard_id": shard["id"]})
                else:
                    with primary.killed():
                        cluster.primary_of("key")
                    primary.await_start()
                report("handover" if is_handover else "kill -9")
                cluster.await_health()
                cluster.acknowledge_failovers()
                assert cluster.primary_of("key").ask("LLEN", "backlog") == 1_000 * (number + 1)
                for queue in queues:
                    queue.check_jobs(after_crash=not is_handover)
            for queue in queues:
                report(f"{queue.name}: {len(queue.records('added'))} jobs, {len(queue.lost)} lost")
