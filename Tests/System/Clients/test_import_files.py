"""Files of real servers that are only part of the data, files that those servers cannot load, and a
dump.rdb in a data directory.

EMBER_TEST_SERVERS must name a Valkey and a Redis 8.
"""

import os
import shutil

import pytest

from Tests.System.Clients.moves import program
from Tests.System.Support.cluster import Cluster, PeerCluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Peer, Problem
from Tests.System.Support.tools import Failure

SERVERS = ["Redis 7", "Redis 8", "Valkey"]


def import_files(cluster, files, *options):
    named = [word for file in files for word in ("--file", file)]
    return cluster.emberctl("import", *named, "--yes", *options)


def expect_refusal(cluster, file, cause):
    """emberctl and the API refuse the file, and say why."""
    with pytest.raises(Failure, match=cause):
        import_files(cluster, [file])
    shutil.copy(file, cluster.nodes[0].data / "theirs.rdb")
    [blocker] = cluster.post("/v1/imports?dry_run", {"file": "theirs.rdb"})["blockers"]
    assert cause in blocker["message"]
    assert blocker["override"] == "partial"
    for merges in (True, False):
        with pytest.raises(Problem, match=cause):
            cluster.operate("/v1/imports", {"file": "theirs.rdb", "merge": merges})
    assert cluster.nodes[0].ask("DBSIZE") == 0


@pytest.mark.parametrize("name", SERVERS)
def test_the_base_of_an_append_only_log_is_refused(name):
    with Peer(program(name), cluster_enabled="no", appendonly="yes") as source, \
            Cluster(1) as cluster:
        source.ask("SET", "balance", 100)
        source.ask("BGREWRITEAOF")
        [base] = wait_until(lambda: list(source.directory.glob("appendonlydir/*.2.base.rdb")),
                            "a new base", 30)
        source.ask("SET", "balance", 5)
        expect_refusal(cluster, base, "is the base of an append-only log")
        import_files(cluster, [base], "--partial", "--merge")
        assert cluster.nodes[0].ask("GET", "balance") == b"100"
        source.ask("SAVE")
        import_files(cluster, [source.directory / "dump.rdb"], "--merge")
        assert cluster.nodes[0].ask("GET", "balance") == b"5"


@pytest.mark.parametrize("name", SERVERS)
def test_a_cluster_needs_the_files_of_all_shards(name):
    with PeerCluster(program=program(name)) as source, Cluster(1) as cluster:
        for node in source.nodes:
            with node.connect() as connection:
                for number in range(1_000):
                    connection.attempt("SET", f"key:{number}", 1)
                connection("SAVE")
        files = [node.directory / "dump.rdb" for node in source.nodes]
        expect_refusal(cluster, files[1], "only part of a cluster")
        with pytest.raises(Failure, match="only part of a cluster"):
            import_files(cluster, files[:2])
        import_files(cluster, files)
        assert cluster.nodes[0].ask("DBSIZE") == 1_000


@pytest.mark.parametrize("name", SERVERS)
def test_a_large_file_of_one_shard_overwrites_nothing(name):
    with PeerCluster(program=program(name)) as source, Cluster(1) as cluster:
        shard = source.primary_of("key:0")
        with shard.connect() as connection:
            for number in range(1_000):
                connection.attempt("SET", f"key:{number}", os.urandom(30_000))
            connection("SAVE")
        expect_refusal(cluster, shard.directory / "dump.rdb", "only part of a cluster")


@pytest.mark.parametrize("name", SERVERS)
@pytest.mark.parametrize("pattern", ["user:%d", "cart:%06d:items", "{queue}:%d"])
def test_a_whole_data_set_is_not_taken_for_a_shard(name, pattern):
    with Peer(program(name), cluster_enabled="no") as source, Cluster(1) as cluster:
        node = cluster.nodes[0]
        for count in (1, 10, 300, 1_500, 10_000):
            source.ask("MSET", *(word for n in range(count) for word in (pattern % n, n)))
            source.ask("SAVE")
            shutil.copy(source.directory / "dump.rdb", node.data / "theirs.rdb")
            cluster.operate("/v1/imports", {"file": "theirs.rdb", "merge": True})
            assert node.ask("DBSIZE") == count


def test_a_foreign_dump_is_reported_and_kept():
    with Peer(cluster_enabled="no") as source, Cluster(1) as cluster:
        node = cluster.nodes[0]
        source.ask("SET", "theirs", 1)
        source.ask("SAVE")
        dump = node.data / "dump.rdb"
        shutil.copy(source.directory / "dump.rdb", dump)
        theirs = dump.read_bytes()
        for command in ("SAVE", "BGSAVE"):
            assert "emberctl import --file" in str(node.attempt(command))
        wait_until(lambda: "emberctl import --file" in str(cluster.get("/v1/cluster/findings")),
                   "a finding", 60)
        assert "emberctl import --file" in node.log.read_text()
        assert dump.read_bytes() == theirs

        import_files(cluster, [dump])
        assert node.ask("GET", "theirs") == b"1"
        dump.unlink()
        node.ask("SAVE")
        node.kill()
        node.start()
        node.await_start()
        cluster.await_health()
        assert node.ask("SAVE") == b"OK"
        assert b"dump_file" not in node.read("/readyz?verbose")


def test_files_that_valkey_cannot_load_say_so(tmp_path):
    with Cluster(1) as cluster:
        node = cluster.nodes[0]

        def export(name):
            cluster.emberctl("backup", "create", tmp_path / name)
            node.ask("SAVE")
            return cluster.emberctl("backup", "export", tmp_path / name, tmp_path / name / "rdb")

        node.ask("HSET", "hash", "field", 1)
        assert "Valkey" not in export("plain")
        assert "Valkey" not in node.log.read_text()
        node.ask("HEXPIRE", "hash", 3_600, "FIELDS", 1, "field")
        assert "emberctl export-to" in export("expiring")
        wait_until(lambda: "emberctl export-to" in node.log.read_text(), "a warning", 30)
