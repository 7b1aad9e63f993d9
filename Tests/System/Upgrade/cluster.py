"""A cluster whose nodes change their build, and actions that make nodes write each format."""

import contextlib
import re
import shutil

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import slot_of

LEVEL = "/v1/cluster/feature_level"
# The node that gets one of these requests asks the other nodes over the bus.
CLUSTER_READS = ("cluster/findings", "cluster/feature_level", "nodes/stats", "latency", "clients",
                 "slow_commands", "slots/stats", "set_aside", "keys", "archive", "backups")
# A node writes a Raft snapshot after 32 MiB of entries, which is about 560 of these.
FILLER = "#!lua name=filler\nredis.register_function('filler', function() end) --" + "x" * 60_000
FILLER_LIMIT = 1_000
# Each call of `administer` sets `max_lag_ms` to the next number after this one.
MAX_LAG_MS = 20_000
# A node logs these lines if it cannot decode a message, or derives another state from the Raft log.
# Other refusals are no fault: a replay after a restart, or "another cluster" during the bootstrap.
MISUNDERSTANDING = (r"^.*(?:bus message refused.* at byte \d+: (?!from another cluster)"
                    r"|skipped a cluster bus message|protocol error"
                    r"|disagree about the cluster topology).*$")


class UpgradeCluster(Cluster):
    """Only a node's `program` changes with `install`. Its `cli` changes with `install_cli`."""

    def launch(self):
        # Each call of `administer` has created a user, a token and a schedule with such a name.
        self.names = []
        # Only this level says why a bus message was refused.
        self.settings["log_level"] = "debug"
        super().launch()

    def shard_ids(self):
        return [shard["id"] for shard in self.list("/v1/shards", "shards")]

    def full_sync_count(self, shard_id):
        """How many full syncs the shard's present primary has begun."""
        node = next(node for node in self.nodes if node.child)
        return node.get(f"/v1/shards/{shard_id}/replication")["full_syncs"]

    def check_agreement(self):
        """No node has failed to read what another has sent, and replicas equal their primaries."""
        for node in self.nodes:
            lines = re.findall(MISUNDERSTANDING, node.log.read_text(errors="replace"), re.M)
            assert not lines, f"{node.address} has logged {lines[:3]}"
            assert node.metric("ember_bus_skipped_total") == 0, node.address
        assert all(map(self.is_equal, self.shard_ids()))

    def check_administration(self):
        """What `administer` has created is still there. Nodes that all skip the same entries of
        the Raft log agree with each other, so `check_agreement` would not notice that."""
        for kind in ("users", "tokens", "backup_schedules"):
            found = {item["name"] for item in self.list(f"/v1/{kind}", kind)}
            assert found >= set(self.names), f"{kind} are lost: {set(self.names) - found}"
        if self.names:
            assert self.get("/v1/cluster/config")["max_lag_ms"] == MAX_LAG_MS + len(self.names)

    @contextlib.contextmanager
    def stopped(self, node):
        """The three steps of a rolling restart in deploy/docs/upgrades.md."""
        def reaches(state):
            wait_until(lambda: self.get(path)["state"] == state, f"{path} is {state}", 120, node)

        window = self.post("/v1/maintenance_windows", {"node_ids": [node.address]})
        path = f"/v1/maintenance_windows/{window['id']}"
        reaches("granted")
        node.stop()
        yield
        node.start()
        node.await_start()
        reaches("ended")
        self.await_health()

    def install(self, build, node):
        """The node must go on from its own files. If it could not read its key log, a full sync
        from its primary would hide that."""
        shard_id = node.shard_id
        with self.stopped(node):
            count = self.full_sync_count(shard_id)
            node.program = build.program
        assert self.full_sync_count(shard_id) == count, f"{node.address} has needed a full sync"
        assert "damaged" not in node.log_text(), f"{node.address} has taken a file for damaged"

    def install_cli(self, build):
        for node in self.nodes:
            node.cli = build.cli

    def copy_in_full(self, replica):
        """The replica loses its keys, and gets a full sync from its primary."""
        shard_id = replica.shard_id
        count = self.full_sync_count(shard_id)
        with self.stopped(replica):
            shutil.rmtree(replica.data / "keys")
        assert self.full_sync_count(shard_id) == count + 1

    def lead(self, node):
        def leads():
            if node.get("/v1/cluster")["leader_id"] == node.id:
                return True
            node.call("POST", "/v1/raft/transfer_leadership", {"target_node_id": node.id})
            return False

        node.call("PUT", f"/v1/nodes/{node.id}/voting", {"voting": "prefer"})
        # The transfer is refused until the node has become a voter.
        wait_until(leads, f"{node.address} leads", 60, node, interval=0.5)

    def promote(self, node):
        if node.get("/v1/nodes/self")["role"] != "primary":
            self.operate("/v1/failovers", {"shard_id": node.shard_id, "target_node_id": node.id})
        self.await_health()

    def move_around(self, key):
        """Moves the key's slot through all shards, and back to its own."""
        slot, shard_ids = slot_of(key), self.shard_ids()
        after = shard_ids.index(self.get(f"/v1/slots/{slot}")["shard_id"]) + 1
        for shard_id in shard_ids[after:] + shard_ids[:after]:
            self.finish(self.begin_migration([slot], shard_id))

    def write_key_snapshot(self, node):
        def is_written():
            info = node.info("persistence")
            return info["aof_base_size"] != size and not info["aof_rewrite_in_progress"]

        size = node.info("persistence")["aof_base_size"]
        node.ask("BGREWRITEAOF")
        wait_until(is_written, f"a snapshot of the keys of {node.address}", 60)

    def write_raft_snapshots(self, nodes):
        """No request asks for a snapshot, so this fills the Raft log until these nodes have one."""
        start = self.get("/v1/raft")["commit_index"]
        for number in range(FILLER_LIMIT):
            nodes[0].ask("FUNCTION LOAD REPLACE", f"{FILLER}{number}")
            if number % 20 == 0 and all(node.get("/v1/raft")["snapshot_index"] > start
                                        for node in nodes):
                nodes[0].ask("FUNCTION DELETE filler")
                return
        raise AssertionError(f"no Raft snapshot after {FILLER_LIMIT} large entries")

    def administer(self, node):
        """Sends common requests to the node. They cross the bus, and add many kinds of entries to
        the Raft log."""
        name = f"admin-{len(self.names)}"
        self.names.append(name)
        node.call("PUT", f"/v1/users/{name}", {"role": "viewer", "passwords": [name]})
        node.call("POST", "/v1/tokens", {"name": name, "user": name})
        node.call("PATCH", "/v1/cluster/config", {"max_lag_ms": MAX_LAG_MS + len(self.names)})
        node.call("PUT", f"/v1/backup_schedules/{name}", {"cron": "0 0 29 2 *", "keep_count": 1})
        node.emberctl("pause", "start", "--for", "1h", "--reason", name, "--yes")
        node.emberctl("pause", "end", "--yes")
        self.finish(node.call("POST", "/v1/key_operations", {"action": "analyze"}))
        self.restore_one_key(node, name)
        for path in CLUSTER_READS:
            node.get(f"/v1/{path}")
        self.publish(node, name)

    def restore_one_key(self, node, key):
        primary = self.primary_of(key)
        node.emberctl("restore-point", "create", key, "--yes")
        primary.ask("DEL", key)
        node.emberctl("restore", "--point", key, "--match", key, "--on-conflict", "keep", "--yes")
        assert primary.ask("EXISTS", key)

    def publish(self, publisher, channel):
        with contextlib.ExitStack() as stack:
            subscribers = [stack.enter_context(node.connect(20)) for node in self.nodes]
            for subscriber in subscribers:
                subscriber("SUBSCRIBE", channel)
            publisher.ask("PUBLISH", channel, "hello")
            assert all(subscriber.read_response()[-1] == b"hello" for subscriber in subscribers)
