"""An operator's week with the generated client; test_contract.py runs it.

Every API request goes through that client. The harness only starts and stops the processes, and
sends the application's Redis commands.
"""

from ember_client import AuthenticatedClient, models
from ember_client.api.access import create_token, set_user
from ember_client.api.backups import (
    get_archive, get_backup, set_backup_schedule, start_backup, start_restore, verify_backup)
from ember_client.api.cluster import (
    bootstrap_cluster, get_cluster, get_spec_plan, list_findings, update_spec)
from ember_client.api.maintenance_windows import get_maintenance_window, start_maintenance_window
from ember_client.api.nodes import add_node, list_nodes, remove_node
from ember_client.api.operations import get_operation
from ember_client.api.shards import list_shards

from Tests.Harness.processes import wait_until
from Tests.Harness.resp import slot_of
from Tests.Harness.zones import ZONES, zone_of

KEYS = [f"key:{number}" for number in range(100)]


def expect(kind, reply):
    assert isinstance(reply, kind), reply
    return reply


class Week:
    """Takes six blank nodes in three zones, with TLS, a bootstrap token and an archive."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.token = cluster.nodes[0].token

    def run(self):
        self.form()
        self.configure()
        for key, connection in self.keys():
            connection("SET", key, key)
        for task in (self.grow, self.shrink, self.lose_a_node, self.restart_each_zone,
                     self.back_up, self.undo_flushall):
            task()
            lost = [key for key, connection in self.keys()
                    if connection("GET", key) != key.encode()]
            assert not lost, (task.__name__, lost)

    def keys(self):
        """Yields each key with a connection to its primary."""
        owners = self.cluster.owners()
        for primary in set(owners):
            with primary.connect() as connection:
                yield from ((key, connection) for key in KEYS if owners[slot_of(key)] is primary)

    def call(self, endpoint, *arguments, **options):
        """Uses a new connection each time, because nodes stop and restart."""
        node = self.cluster.nodes[0]
        with AuthenticatedClient(node.url, self.token, verify_ssl=node.tls) as client:
            return endpoint.sync(*arguments, client=client, **options)

    def operate(self, endpoint, *arguments, **options):
        operation = expect(models.Operation, self.call(endpoint, *arguments, wait="60s", **options))
        assert operation.state == "succeeded", operation
        return operation

    def members(self, **filters):
        reply = self.call(list_nodes, **filters)
        return expect(models.NodeList, reply).nodes

    def converge(self, shards):
        plan = expect(models.SpecPlan, self.call(get_spec_plan, wait="60s"))
        assert plan.is_converged, plan

        # The plan comes from the leader, and the node that we ask may be behind it.
        def is_complete():
            counts = [len(shard.in_sync_replica_ids) for shard in self.call(list_shards).shards]
            return counts == [1] * shards and self.call(get_cluster).health == "healthy"

        wait_until(is_complete, f"{shards} healthy shards with a replica each", 60)

    def resize(self, shards):
        body = models.SpecChange(shards=shards)
        plan = expect(models.Plan, self.call(update_spec, body=body, dry_run=True))
        assert [field.name for field in plan.changed_fields] == ["shards"], plan
        assert expect(models.Spec, self.call(update_spec, body=body)).shards == shards
        self.converge(shards)

    def form(self):
        addresses = [node.address for node in self.cluster.nodes]
        body = models.BootstrapRequest(nodes=addresses, replicas_per_shard=1)
        self.operate(bootstrap_cluster, body=body)

    def configure(self):
        user = models.UserRequest(role="admin")
        expect(models.UserResult, self.call(set_user, "ann", body=user))
        token = models.TokenRequest(name="laptop", user="ann")
        self.token = expect(models.TokenResult, self.call(create_token, body=token)).secret
        spec = models.SpecChange(shards=3, repair_wait_ms=5_000)
        expect(models.Spec, self.call(update_spec, body=spec))
        schedule = models.BackupScheduleRequest(cron="@daily", keep_count=3)
        expect(models.BackupSchedule, self.call(set_backup_schedule, "nightly", body=schedule))
        self.converge(3)

    def grow(self):
        for node in self.cluster.add_blank(2):
            self.operate(add_node, body=models.NodeAdditionRequest(address=node.address))
        self.resize(4)

    def shrink(self):
        """Removes one of the two nodes that become spares."""
        self.resize(3)
        spare, _ = self.members(role="spare")
        node = self.cluster.at(spare.address)
        self.cluster.nodes.remove(node)
        assert self.call(remove_node, spare.id) is None
        node.stop()

    def lose_a_node(self):
        """The spare replaces a node of its own zone, without any request."""
        spare, = self.members(role="spare")
        lost = next(node for node in self.members(zone=spare.zone) if node.id != spare.id)
        self.cluster.lose(self.cluster.at(lost.address))
        wait_until(lambda: lost.id not in [node.id for node in self.members()],
                   "the autopilot removes the dead node", 120)
        self.converge(3)

    def restart_each_zone(self):
        for zone in ZONES:
            body = models.MaintenanceWindowRequest(zone=zone, owner="ann")
            window = self.call(start_maintenance_window, body=body, wait="60s")
            assert expect(models.MaintenanceWindow, window).state == "granted", window
            nodes = [node for node in self.cluster.nodes if zone_of(node) == zone]
            for node in nodes:
                node.stop()
            for node in nodes:
                node.start()
                node.await_start()
            self.operate(get_operation, window.id)
            assert self.call(get_maintenance_window, window.id).state == "ended"
        self.converge(3)

    def back_up(self):
        backup_id = self.operate(start_backup, body=models.BackupRequest()).id
        self.operate(verify_backup, backup_id)
        assert expect(models.Backup, self.call(get_backup, backup_id)).key_count == len(KEYS)

    def undo_flushall(self):
        primaries = self.cluster.primaries()
        for primary in primaries:
            primary.ask("FLUSHALL")
        wait_until(lambda: self.call(list_findings, code="keys_flushed").findings,
                   "a finding reports the flush", 60)
        wait_until(lambda: len(self.call(get_archive).flushes) == len(primaries),
                   "the archive lists the flush of each shard", 60)
        before = self.call(get_archive).flushes[0].occurred_at
        body = models.RestoreRequest(at=before.isoformat(), on_conflict="keep")
        plan = expect(models.Plan, self.call(start_restore, body=body, dry_run=True))
        assert not plan.blockers, plan
        assert self.operate(start_restore, body=body).archive.keys_created == len(KEYS)
