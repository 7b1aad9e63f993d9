"""Files of real servers that are only part of the data, files that those servers cannot load, and a
dump.rdb in a data directory.

EMBER_TEST_SERVERS must name a Valkey and a Redis 8.
"""

import shutil

import pytest

from Tests.System.Clients.test_import_managed import program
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
        with pytest.raises(Problem, match="is the base of an append-only log"):
            cluster.operate("/v1/imports", {"file": "theirs.rdb", "merge": True})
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
