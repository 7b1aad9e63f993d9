"""The one way to start a cluster of nodes, and the same for peers."""

import contextlib
import re
import shutil
import signal

from Tests.System.Support.network import Host, network
from Tests.System.Support.processes import REFUSALS, end, free_ports, wait_until
from Tests.System.Support.resp import SLOTS
from Tests.System.Support.servers import Node, Peer
from Tests.System.Support.tools import Failure, command, run

SHARDS = 3


class Group:
    """Servers that run until the end of the `with` block. Subclasses start them in `launch`."""

    def __enter__(self):
        self.nodes = []
        with contextlib.ExitStack() as self.stack:
            self.launch()
            self.stack = self.stack.pop_all()
        return self

    def __exit__(self, *failure):
        self.stack.push(self.stop_together)
        return self.stack.__exit__(*failure)

    def stop_together(self, failure, *_):
        """One by one, each would hand its shard and its votes to the next."""
        if not failure:
            self.check()
        end(self.nodes, signal.SIGTERM)

    def check(self):
        for node in self.nodes:
            node.check()

    def start_all(self, servers):
        """They start side by side."""
        for server in servers:
            self.stack.push(server)
            server.start()
        self.nodes += servers
        for server in servers:
            server.await_start()

    def copy_logs(self, directory):
        for node in self.nodes:
            shutil.copy(node.log, directory / f"{node.endpoint[0]}-{node.port}.log")

    def at(self, address):
        return next(node for node in self.nodes if node.address == address)

    def owners(self):
        """The primary of each slot, as the first server sees it."""
        owners = [None] * SLOTS
        for first, last, (host, port, *_), *_ in self.nodes[0].ask("CLUSTER SLOTS"):
            owners[first:last + 1] = [self.at(f"{host.decode()}:{port}")] * (last + 1 - first)
        return owners

    def primaries(self):
        """In the order of their first slots."""
        return list(dict.fromkeys(self.owners()))

    def replicas(self):
        """The replica of each primary."""
        roles = {node: node.ask("ROLE") for node in self.nodes}
        return {self.at(f"{role[1].decode()}:{role[2]}"): node
                for node, role in roles.items() if role[0] == b"slave"}

    def primary_of(self, key):
        """The running server that takes a write of the key."""
        return wait_until(
            lambda: [node for node in self.nodes if node.child and node.takes_write(key)],
            f"a primary for the key {key}", 30)[0]


class Cluster(Group):
    """Nodes that have formed a healthy cluster. The first ones are the primaries.

    `settings` are those of each `Node`. With `has_hosts`, each node has a network namespace of its
    own, and the calling thread has one more. Without `is_formed`, the nodes stay blank.
    Most tests shape their cluster by hand, so only with `has_spec` the bootstrap writes its spec.
    The `keyspace` "databases" has one shard; the nodes of further `shards` are spares.
    With `has_sentinels`, each node has a Sentinel port.
    Without `durability`, the cluster has the default of its nodes, which is normally "sync".
    """

    host_kind = Host

    def __init__(self, shards=SHARDS, replicas=0, *, durability=None, ports=None, has_hosts=False,
                 is_formed=True, has_spec=False, keyspace="slots", has_sentinels=False, **settings):
        self.ports = ports or free_ports(shards * (replicas + 1))
        self.replicas_per_shard = replicas
        self.durability = durability
        self.has_hosts = has_hosts
        self.is_formed = is_formed
        self.has_spec = has_spec
        self.keyspace = keyspace
        self.has_sentinels = has_sentinels
        self.settings = settings

    def launch(self):
        self.network = self.stack.enter_context(network()) if self.has_hosts else None
        self.start_all([self.make_node(port) for port in self.ports])
        if not self.is_formed:
            return
        self.bootstrap()
        # Older releases found "async" clusters, and so do nodes without persistence.
        if self.durability == "sync" and self.get("/v1/cluster")["durability"] != "sync":
            self.configure(durability=self.durability, sync_without_replicas="degrade")
        self.await_health(120)

    def make_node(self, port, **settings):
        host = self.network.add_host(self.host_kind) if self.has_hosts else None
        sentinel = {"sentinel_port": free_ports(1)[0]} if self.has_sentinels else {}
        return Node(port=port, host=host, **sentinel, **self.settings | settings)

    def sentinels(self):
        """Host and port of each node's Sentinel, as redis-py's `Sentinel` takes them."""
        return [node.sentinel for node in self.nodes]

    def bootstrap(self, seconds=60):
        manifest = {"addresses": [node.address for node in self.nodes],
                    "replicas_per_shard": self.replicas_per_shard}
        if self.keyspace != "slots":
            manifest["keyspace"] = self.keyspace
        if self.durability == "async":
            manifest["durability"] = "async"
        if not self.has_spec:
            manifest["write_spec"] = False
        self.operate("/v1/cluster/bootstrap", manifest, seconds)

    def add_blank(self, count):
        """Starts more nodes, which are no members yet."""
        self.start_all([self.make_node(port) for port in free_ports(count)])
        return self.nodes[-count:]

    def join(self, node, primary=None):
        self.operate("/v1/nodes", {"address": node.address}, 300)
        if primary:
            self.call("PUT", f"/v1/nodes/{node.id}/replication", {"primary_id": primary.id})

    def wait(self, *options, seconds=60):
        """Runs `emberctl wait`. If a node has crashed meanwhile, the failure shows its log."""
        try:
            self.nodes[0].wait(*options, seconds=seconds)
        finally:
            self.check()

    def await_health(self, seconds=60):
        self.wait("--healthy", "--nodes", len(self.nodes), seconds=seconds)

    def leader(self):
        """The node that leads, as some node knows it; None when none does."""
        for node in self.nodes:
            with contextlib.suppress(*REFUSALS):
                if leader := node.get("/v1/cluster")["leader_id"]:
                    return self.at(node.get(f"/v1/nodes/{leader}")["address"])
        return None

    def effective_lease_ms(self):
        """The length in force. Builds that never raise the lease do not report it."""
        return (self.get("/v1/cluster").get("effective_lease_ms")
                or self.get("/v1/cluster/config")["lease_ms"])

    def member(self, shard_id, role="primary"):
        return next(self.at(node["address"]) for node in self.list("/v1/nodes", "nodes")
                    if node["shard_id"] == shard_id
                    and (node["role"] == "replica") == (role == "replica"))

    # Requests go to the first node.

    def get(self, path):
        return self.nodes[0].get(path)

    def call(self, method, path, body=None):
        return self.nodes[0].call(method, path, body)

    def post(self, path, body=None):
        return self.call("POST", path, body)

    def list(self, path, name):
        """The items of all pages."""
        page = self.get(f"{path}?page_size=1000")
        items = page[name]
        while token := page["next_page_token"]:
            page = self.get(f"{path}?page_size=1000&page_token={token}")
            items += page[name]
        return items

    def configure(self, **settings):
        override = "?override=loses_keys" if settings.get("durability") == "async" else ""
        return self.call("PATCH", f"/v1/cluster/config{override}", settings)

    def operation(self, job):
        return self.get(f"/v1/operations/{job['id']}")

    def has_ended(self, job):
        return self.operation(job)["state"] not in ("pending", "queued", "running")

    def finish(self, job, seconds=60):
        """The operation, when it has succeeded."""
        if job["state"] != "succeeded":
            wait_until(lambda: self.has_ended(job), f"the end of {job}", seconds)
            job = self.operation(job)
        if job["state"] != "succeeded":
            raise Failure(f"an operation has not succeeded: {job}")
        return job

    def operate(self, path, body=None, seconds=60):
        """Begins an operation, and returns at the moment of its success."""
        return self.finish(self.post(f"{path}?wait=60s", body), seconds - 60)

    def begin_migration(self, slots, shard_id, wait="0s", **options):
        order = {"slots": [f"{slots[0]}-{slots[-1]}"], "target_shard_id": shard_id,
                 "options": options}
        return self.post(f"/v1/migrations?wait={wait}", order)

    def begin_import(self, source, seconds, keys_behind=float("inf"), **options):
        """Returns the operation when it follows the source. `options` are fields of the request."""
        job = self.post("/v1/imports", {"source": source.address} | options)
        return self.await_following(job, seconds, keys_behind)

    def await_following(self, job, seconds=60, keys_behind=float("inf")):
        """Returns an import or an export when it follows, and lacks fewer keys than that."""
        def following():
            progress = self.operation(job)
            if progress["state"] != "running":
                raise Failure(f"the operation has ended: {progress}")
            return (progress["phase"] == "following"
                    and progress[progress["kind"]]["keys_behind"] < keys_behind and progress)

        return wait_until(following, "the copy follows its source", seconds)

    def is_equal(self, shard_id):
        """Whether the replicas of the shard have exactly the keys of its primary."""
        return self.post(f"/v1/shards/{shard_id}/verify")["is_equal"]

    def acknowledge_failovers(self):
        """Without this, five failovers of a shard would block its next one."""
        for record in self.get("/v1/failovers")["operations"]:
            if "failover" in record and not record["failover"]["is_acknowledged"]:
                self.post(f"/v1/failovers/{record['id']}/acknowledge")

    def make_token(self, name, role):
        """Makes a user with a role, and returns the secret of its token."""
        self.call("PUT", f"/v1/users/{name}", {"role": role})
        return self.post("/v1/tokens", {"name": name, "user": name})["secret"]

    def emberctl(self, *words):
        return self.nodes[0].emberctl(*words)


class PeerCluster(Group):
    """A cluster of peers whose replicas follow. `settings` are those of each `Peer`, and
    `has_hosts` and `is_formed` are as for a `Cluster`."""

    def __init__(self, shards=SHARDS, replicas=0, *, ports=None, has_hosts=False, is_formed=True,
                 **settings):
        self.ports = ports or free_ports(shards * (replicas + 1))
        self.shards = shards
        self.has_hosts = has_hosts
        self.is_formed = is_formed
        self.settings = settings

    def launch(self):
        hosts = self.stack.enter_context(network()) if self.has_hosts else None
        self.start_all([Peer(port=port, host=hosts and hosts.add_host(), **self.settings)
                        for port in self.ports])
        if self.is_formed:
            self.bootstrap()
            self.await_health()

    def bootstrap(self, seconds=120):
        """With the peer's own CLI, if that is beside it."""
        path, count = re.subn("-server$", "-cli", str(self.nodes[0].program))
        cli = path if count and shutil.which(path) else "redis-cli"
        run("timeout", seconds, *command([cli]), "--cluster", "create",
            *(node.address for node in self.nodes),
            "--cluster-replicas", len(self.ports) // self.shards - 1, "--cluster-yes")

    def await_health(self, seconds=60):
        wait_until(
            lambda: all(node.serves() for node in self.nodes)
            and sum(node.is_linked() for node in self.nodes) == len(self.nodes) - self.shards,
            "peers with their replicas", seconds)
