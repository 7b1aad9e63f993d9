"""Records the replies of a real secured cluster, while it runs every kind of operation."""

import collections
import datetime
import re

import httpx

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import end, wait_until
from Tests.System.Support.resp import slot_of
from Tests.System.Support.servers import Peer, with_archive, with_tls, with_token

Reply = collections.namedtuple("Reply", "operation_id status media_type body")

KEYS = [f"key:{number}" for number in range(100)]
LIBRARY = "#!lua name=shop\nredis.register_function('hello', function() return 7 end)"
# Parameters that a read requires, that let it end, or that make its reply richer.
QUERIES = {
    "getKeySlot": {"key": KEYS[0]}, "watchEvents": {"tail": 20, "duration": "100ms"},
    "getHotKeys": {"window": "100ms"}, "listNodeStatistics": {"include_history": True},
    "getLiveness": {"verbose": True}, "getReadiness": {"verbose": True},
}
# Only a cluster that has lost nodes has these to read.
READS_OF_RECOVERIES = ("getQuorumRecovery", "getShardRecovery")


def record(contract, directory):
    settings = with_token() | with_tls() | with_archive(directory)
    with Cluster(2, 1, is_formed=False, **settings) as cluster:
        node = cluster.nodes[0]
        with httpx.Client(verify=node.tls, timeout=90,
                          headers={"Authorization": f"Bearer {node.token}"}) as http:
            replies = Recording(contract, cluster, http).run()
    with Cluster(has_spec=True) as cluster, httpx.Client(timeout=90) as http:
        return replies + Recording(contract, cluster, http).recover()


class Recording:
    def __init__(self, contract, cluster, http):
        self.contract = contract
        self.cluster = cluster
        self.http = http
        self.replies = []
        # An item of each collection, by the word before the parameter in a path.
        self.items = {"nodes": "self", "shards": "self", "slots": slot_of(KEYS[0]),
                      "console": "main.js", "docs": "docs.css"}

    def run(self):
        for step in (self.form, self.import_keys, self.export_keys, self.configure,
                     self.analyze_keys, self.close_clients, self.back_up_and_restore,
                     self.fail_over, self.rebalance_and_drain,
                     self.begin_long_operations, self.log_a_script, self.read_everything,
                     self.end_long_operations, self.provoke_errors, self.reassign_a_slot):
            step()
        return self.replies

    def recover(self):
        """Two of three nodes are lost, and with them the quorum and their shards."""
        wait_until(lambda: self.cluster.get("/v1/raft")["failure_tolerance"] > 0, "three voters")
        lost = self.cluster.nodes[1:]
        end(lost)
        names = [node.address for node in lost]
        for path, body in (("/v1/quorum_recoveries", {"lost_node_ids": names}),
                           ("/v1/shard_recoveries", {"shard_ids": names, "source": "empty"})):
            self.ask("GET", f"{path}/{self.operate(path, body)['id']}")
            self.ask("GET", path)
        self.change("DELETE", "/v1/slots/closures")
        return self.replies

    def ask(self, method, path, body=None, *, node=None, status=None, **query):
        """Sends the defaults of all parameters, as the Go and Python clients do. The reply must
        have the `status`, or else be a success. Returns its document, if it is JSON."""
        operation_id = self.contract.operation_id(method, path)
        defaults = {parameter["name"]: parameter["schema"]["default"]
                    for parameter in self.contract.operations[operation_id]["parameters"]
                    if "default" in parameter["schema"]}
        url = (node or self.cluster.nodes[0]).url + path
        reply = self.http.request(method, url, json=body, params=defaults | query)
        assert reply.status_code in (status or range(200, 300)), (method, path, reply.text)
        media_type = reply.headers["content-type"].split(";")[0]
        self.replies.append(Reply(operation_id, reply.status_code, media_type, reply.content))
        return reply.json() if media_type.endswith("json") else None

    def change(self, method, path, body=None, **query):
        """Makes a dry run first. What it creates becomes the item of its collection."""
        self.ask(method, path, body, dry_run=True, **query)
        result = self.ask(method, path, body, **query)
        if method == "POST":
            self.items[path.split("/")[-1]] = result.get("id") or result.get("name")
        elif method == "PUT":
            self.items.setdefault(*path.split("/")[-2:])
        return result

    def operate(self, path, body=None):
        operation = self.change("POST", path, body, wait="60s")
        assert operation["state"] == "succeeded", operation
        return operation

    def form(self):
        addresses = [node.address for node in self.cluster.nodes]
        self.operate("/v1/cluster/bootstrap",
                     {"addresses": addresses, "replicas_per_shard": 1, "write_spec": False})
        spare, = self.cluster.add_blank(1)
        self.ask("POST", "/v1/nodes", {"address": spare.address}, wait="60s")
        self.cluster.await_health()

    def import_keys(self):
        with Peer(cluster_enabled="no") as source:
            for key in KEYS:
                source.ask("SET", key, key, "EX", 3_600)
            job = self.change("POST", "/v1/imports", {"source": source.address})
            wait_until(lambda: self.cluster.operation(job)["phase"] == "following",
                       "the import follows the source", 60)
            self.ask("GET", f"/v1/imports/{job['id']}")
            self.operate(f"/v1/operations/{job['id']}/cutover", {})

    def export_keys(self):
        with Peer(cluster_enabled="no") as target:
            job = self.change("POST", "/v1/exports", {"target": target.address})
            wait_until(lambda: self.cluster.operation(job)["phase"] == "following",
                       "the export follows the cluster", 60)
            self.operate(f"/v1/operations/{job['id']}/cutover", {"verify": True})
        self.change("DELETE", "/v1/slots/closures")

    def configure(self):
        self.change("PUT", "/v1/users/ann", {"role": "operator", "passwords": ["a long text"]})
        self.change("POST", "/v1/tokens",
                    {"name": "laptop", "user": "ann", "expires_at": "2099-01-01T00:00:00Z"})
        self.change("PUT", "/v1/function_libraries/shop", {"code": LIBRARY})
        self.change("PUT", "/v1/backup_schedules/nightly", {"cron": "@daily"})
        self.change("PATCH", "/v1/cluster/config", {"parameters": {"maxmemory": "1000000000"}})
        self.change("PATCH", "/v1/nodes/self", {"zone": "a"})

    def analyze_keys(self):
        self.operate("/v1/key_operations", {"action": "analyze", "pattern": "key:*"})
        self.change("POST", "/v1/shards/self/verify")

    def close_clients(self):
        node = self.cluster.nodes[0]
        with node.connect() as client:
            client("CLIENT", "SETNAME", "recorded")
            assert self.ask("GET", "/v1/clients", name="recorded")["connections"]
            self.change("POST", "/v1/clients/close", {"name": "recorded"})

    def back_up_and_restore(self):
        backup = self.operate("/v1/backups", {})
        self.operate(f"/v1/backups/{backup['id']}/verify")
        self.change("POST", "/v1/restore_points", {"name": "before"})
        for primary in self.cluster.primaries():
            primary.ask("FLUSHALL")
        self.operate("/v1/restores", {"point": "before"})

    def fail_over(self):
        self.cluster.await_health()
        operation = self.operate("/v1/failovers", {"shard_id": "self"})
        assert operation["failover"]["candidates"], operation
        self.cluster.await_health()
        self.change("POST", "/v1/raft/transfer_leadership", {})
        self.cluster.await_health()

    def rebalance_and_drain(self):
        """The spare gets slots, and gives them back."""
        self.operate("/v1/rebalances", {"weights": [{"shard_id": "self", "weight": 2}]})
        self.operate("/v1/drains", {"node_id": self.cluster.nodes[-1].address})
        self.cluster.await_health()

    def begin_long_operations(self):
        """A maintenance window stays open, a migration waits for its cutover, and the paused
        autopilot has a plan."""
        in_an_hour = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)
        self.change("PUT", "/v1/cluster/pauses/autopilot",
                    {"reason": "a test", "expires_at": in_an_hour.isoformat()})
        self.change("POST", "/v1/maintenance_windows",
                    {"node_ids": [self.cluster.nodes[-1].address]}, wait="60s")
        job = self.change("POST", "/v1/migrations", {
            "slots": ["0-99"], "target_shard_id": self.cluster.primaries()[1].address,
            "options": {"cutover": "manual"}})
        self.items["operations"] = job["id"]
        wait_until(lambda: self.cluster.operation(job)["migration"]["moves"][0].get("progress"),
                   "the source reports its progress", 60)
        self.change("PUT", "/v1/cluster/spec", {"shards": 3, "replicas_per_shard": 1})

    def log_a_script(self):
        """Its reply is large, so that the list of slow commands is not empty."""
        self.cluster.primaries()[0].ask("EVAL", "return string.rep('v', 2 ^ 20)", 0)

    def read_everything(self):
        """The reads come from the contract, so a new one cannot be forgotten."""
        for name, operation in self.contract.operations.items():
            if operation["method"] == "get" and name not in READS_OF_RECOVERIES:
                path = re.sub(r"(\w+)/\{\w+\}", lambda match: f"{match[1]}/{self.items[match[1]]}",
                              operation["path"])
                if path.startswith("/role/"):
                    for node in self.cluster.nodes:
                        self.ask("GET", path, node=node, status=(200, 503))
                else:
                    self.ask("GET", path, **QUERIES.get(name, {}))

    def end_long_operations(self):
        self.change("DELETE", "/v1/cluster/spec")
        window = f"/v1/maintenance_windows/{self.items['maintenance_windows']}"
        self.change("POST", f"{window}/renew")
        self.change("DELETE", window)
        self.change("POST", f"/v1/operations/{self.items['operations']}/cancel")

    def reassign_a_slot(self):
        self.change("DELETE", "/v1/slots/assignments", slots="16383", override="stops_writes")
        self.change("PUT", "/v1/slots/assignments",
                    {"assignments": [{"shard_id": "self", "slots": [16383]}]},
                    override="loses_keys")

    def provoke_errors(self):
        self.ask("GET", "/v1/nodes/127.0.0.1:9", status=[404])
        self.ask("POST", "/v1/migrations", {"slots": ["none"]}, status=[400])
        self.ask("POST", "/v1/restores", {"point": "before"}, status=[422])
        self.ask("GET", f"/v1/migrations/{self.items['migrations']}", wait="60s", status=[424])
