"""Live servers with values of all types are imported while a client changes them. Then payloads and
RDB files go to and from each server. No key may differ, and replication reads no large value
twice.

EMBER_TEST_SERVERS=/path/redis-server:/path/valkey-server names more servers than the one in PATH.
"""

import shutil

import pytest

from Tests.System.Clients.moves import LARGE, Changer, Side, contents, fill
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import Repeater
from Tests.System.Support.servers import Peer
from Tests.System.Support.tools import name_of, programs_in

SIZES = {"small": 5, "medium": 200, "large": LARGE}


class DumpWatch(Repeater):
    """Notes which large keys the source dumps. It ends with the source."""

    def __init__(self, source):
        super().__init__()
        self.client = source.connect()
        self.client("MONITOR")
        self.keys = []

    def step(self):
        key = self.client.read_response().partition(b'"DUMP" ')[2]
        # A HyperLogLog has 12 KiB at most.
        if key.startswith(b'"{large}') and b"counter" not in key:
            self.keys.append(key)


def expect_same(what, expected, client):
    found = contents(client)
    wrong = sorted(key for key in {*expected, *found} if expected.get(key) != found.get(key))
    assert wrong == [], what


def import_live(cluster, source, feed):
    watch = DumpWatch(source)
    watch.start()
    with Changer(Side([source]), SIZES, pause=0.02) as changer:
        job = cluster.begin_import(source, 60, feed=feed)
        changer.await_commands(1_500)
        assert source.ask("CLIENT KILL", "TYPE", "replica" if feed == "replication" else "pubsub")
        changer.await_commands(1_500)
        assert watch.is_alive(), watch.error
        cluster.operate(f"/v1/operations/{job['id']}/cutover")
    assert feed == "tracking" or watch.keys == [], "large keys were read again"


def copy_by_dump(keys, source, target):
    for key in keys:
        expiry = max(0, source("PEXPIRETIME", key))
        target("RESTORE", key, expiry, source("DUMP", key), "ABSTTL", "REPLACE")


def peer(program, file=None):
    server = Peer(program, cluster_enabled="no", sanitize_dump_payload="yes")
    if file:
        shutil.copy(file, server.directory / "dump.rdb")
    return server


def check_way_in(program, cluster, backup):
    """Returns the contents, which the cluster has then."""
    node = cluster.nodes[0]
    ours = node.connect()
    with peer(program) as source:
        theirs = source.connect()
        fill(Side([source]), SIZES)
        import_live(cluster, source, "replication")
        expected = contents(theirs)
        expect_same("a live import", expected, ours)
        assert cluster.is_equal(node.shard_id)
        ours("FLUSHALL")
        copy_by_dump(expected, theirs, ours)
        expect_same("its payloads", expected, ours)
        theirs("SAVE")
        shutil.copy(source.directory / "dump.rdb", node.data / "theirs.rdb")
    ours("FLUSHALL")
    cluster.operate("/v1/imports", {"file": "theirs.rdb"})
    expect_same("its RDB file", expected, ours)
    cluster.emberctl("backup", "create", backup)
    ours("FLUSHALL")
    cluster.emberctl("restore", backup, "--yes")
    expect_same("a backup, restored", expected, ours)
    return expected


def check_way_back(program, cluster, backup, expected):
    node = cluster.nodes[0]
    ours = node.connect()
    ours("SAVE")
    cluster.emberctl("backup", "create", backup)
    cluster.emberctl("backup", "export", backup, backup / "rdb")
    for file in (node.data / "dump.rdb", next(backup.glob("rdb/*.rdb"))):
        with peer(program, file) as target:
            expect_same(f"our file {file}", expected, target.connect())
    with peer(program) as target:
        theirs = target.connect()
        copy_by_dump(expected, ours, theirs)
        expect_same("our payloads", expected, theirs)
        theirs("FLUSHALL")
        for key in expected:
            ours("PERSIST", key)
            ours("MIGRATE", *target.endpoint, key, 0, 60_000)
        expect_same("MIGRATE", {key: (pair[0], -1) for key, pair in expected.items()}, theirs)


PROGRAMS = pytest.mark.parametrize("program", ["redis-server", *programs_in("EMBER_TEST_SERVERS")])


@PROGRAMS
def test_all_types_come_by_tracking(program):
    with Cluster(1, 1) as cluster, peer(program) as source:
        fill(Side([source]), SIZES)
        import_live(cluster, source, "tracking")
        expect_same("a live import", contents(source.connect()), cluster.nodes[0].connect())


@PROGRAMS
def test_all_types_come_from_a_server_and_go_back(program, tmp_path):
    with Cluster(1, 1) as cluster:
        expected = check_way_in(program, cluster, tmp_path / "first")
        # Valkey does not read the encoding of Redis for fields that expire.
        if name_of(program).startswith("Valkey"):
            for key in [key for key in expected if key.endswith(b"fields")]:
                cluster.nodes[0].ask("DEL", key)
                del expected[key]
        check_way_back(program, cluster, tmp_path / "last", expected)
