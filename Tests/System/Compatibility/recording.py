"""A cluster that a scenario acts on, and the two tarballs that are made of it."""

import contextlib
import json
import shutil

from Tests.System.Compatibility import replies
from Tests.System.Compatibility.contents import write_cluster_state, write_raft_snapshot
from Tests.System.Compatibility.driver import Driver
from Tests.System.Compatibility.fixtures import create_secrets, pack
from Tests.System.Compatibility.kinds import kinds
from Tests.System.Compatibility.stage import new_network
from Tests.System.Support.processes import paused_together, wait_until
from Tests.System.Support.tools import Failure, report


class Recording(Driver):
    """Requests go to node 1, which is never lost, so that its Raft log has every entry."""

    def __init__(self, files, keyspace, is_encrypted):
        create_secrets(files, is_encrypted)
        super().__init__(files, new_network(), keyspace)
        # The parts of expected.json that only the scenario knows.
        self.expected = {"tokens": {}, "moments": {}, "unfinished": []}

    def field(self, name):
        """5dd1be41 calls the lists of nodes in its requests `nodes`."""
        return name if self.offers("nodes_by_health") else "nodes"

    def form(self, replicas=0, write_spec=False):
        self.operate("/v1/cluster/bootstrap", {
            self.field("addresses"): [node.address for node in self.nodes],
            "replicas_per_shard": replicas, "keyspace": self.keyspace, "write_spec": write_spec})
        self.await_health(120)
        self.await_window()

    def call(self, method, path, body=None, **options):
        report(f"{self.files.name}: {method} {path}")
        return super().call(method, path, body, **options)

    def write(self, prefix, count=8):
        """Writes a few small keys, which spread over all shards."""
        client = self.client()
        for number in range(count):
            client("SET", f"{prefix}:{number}", f"{prefix} {number}")

    def add_user(self, name):
        """Adds a function, a user and a token of this name, and the key that the user may read."""
        self.expected["tokens"][name] = write_cluster_state(self, name)
        self.client()("SET", f"{name}:0:string", name)

    def mark_point(self, name):
        """Creates a restore point, and notes the keys that it must bring back."""
        self.await_window()
        self.create_point(name)
        self.expected["moments"][name] = {"request": {"point": name}, "keys": self.keys()}

    def mark_backup(self, name):
        backup = self.operate("/v1/backups", {})
        self.expected["moments"][name] = {"request": {"backup_id": backup["id"]},
                                          "keys": self.keys()}
        return backup["id"]

    def mark_directory(self):
        self.emberctl("backup", "create", self.files / "backup")
        self.expected["directory"] = self.keys()

    def mark_keys(self):
        """Notes the keys that the reopened cluster must have, if it cannot show them later."""
        self.expected["keys"] = self.keys()

    def leave_unfinished(self, job):
        """The recording fails if this operation ends before the files are copied."""
        self.expected["unfinished"].append(job["id"])

    def capture(self, tarball):
        """Copies the files while all nodes are stopped, which gives what a crash would leave."""
        layout = {"network": self.network_prefix, "keyspace": self.keyspace,
                  "nodes": {node.number: self.own_settings[node.number] for node in self.nodes}}
        expected = {"layout": layout, "documents": replies.documents(self)} | self.expected
        if "keys" not in expected:
            expected["keys"] = self.keys()
        copy = self.files.with_suffix(".copy")
        with paused_together(self.nodes):
            shutil.copytree(self.files, copy)
        for identity in expected["unfinished"]:
            if self.has_ended({"id": identity}):
                raise Failure(f"the operation {identity} has ended during the recording")
        (copy / "expected.json").write_text(json.dumps(expected))
        pack(copy, tarball)
        shutil.rmtree(copy)


def await_entry(node, kind):
    """No request shows some entries, so this reads the node's Raft log."""
    def is_logged():
        with node.suspended():
            return f"entry {kind}" in kinds(node.data)

    wait_until(is_logged, f"the entry {kind} at {node.address}", 60, interval=0.2)


def tarball_names(scenario):
    return [f"{scenario.__name__}-{place}.tar.xz" for place in ("log", "snapshot")]


def record_scenario(scenario, scratch, result):
    """Writes NAME-log.tar.xz, in which all that has happened is in the Raft log of node 1, and
    NAME-snapshot.tar.xz, in which it is in a Raft snapshot."""
    in_log, in_snapshot = (result / name for name in tarball_names(scenario))
    files = scratch / scenario.__name__
    with Recording(files, scenario.keyspace, scenario.is_encrypted) as cluster, scenario(cluster):
        cluster.capture(in_log)
        write_raft_snapshot(cluster.nodes[0])
        cluster.capture(in_snapshot)


def scenario(keyspace="slots", is_encrypted=False, needs=None):
    """Marks a generator as a scenario. `needs` is a path of the API that older builds lack."""
    def decorate(function):
        manager = contextlib.contextmanager(function)
        manager.keyspace, manager.is_encrypted, manager.needs = keyspace, is_encrypted, needs
        return manager

    return decorate
