"""An operator's week with the generated client; test_generated_clients.py runs it.

Every API request goes through that client. The harness only starts and stops the processes, and
sends the application's Redis commands.
"""

from ember_client import AuthenticatedClient, models
from ember_client.api.access import create_token, set_user
from ember_client.api.backups import (
    create_restore_point, delete_backup, delete_backup_schedule, get_archive, get_backup,
    list_backups, list_restore_points, set_backup_schedule, start_backup, start_restore,
    verify_backup)
from ember_client.api.cluster import (
    bootstrap_cluster, get_cluster, get_spec, get_spec_plan, list_findings, set_spec, update_spec)
from ember_client.api.keys import start_key_operation
from ember_client.api.maintenance_windows import (
    get_maintenance_window, list_maintenance_windows, renew_maintenance_window,
    start_maintenance_window)
from ember_client.api.nodes import add_node, list_nodes, remove_node
from ember_client.api.operations import get_operation
from ember_client.api.shards import list_shards

from Tests.System.Support.processes import wait_until
from Tests.System.Support.resp import slot_of
from Tests.System.Support.zones import ZONES, zone_of

KEYS = [f"key:{number}" for number in range(100)]


def expect(kind, reply):
    assert isinstance(reply, kind), reply
    return reply


class Week:
    """Takes six blank nodes in three zones, with TLS, a bootstrap token and an archive."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.token = cluster.nodes[0].token
        self.backup_id = None

    def run(self):
        self.form()
        self.configure()
        for key, connection in self.keys():
            connection("SET", key, key)
        for task in (self.grow, self.shrink, self.lose_a_node, self.restart_each_zone,
                     self.back_up, self.undo_flushall, self.restore_in_every_way, self.clean_up):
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
        plan = expect(models.DryRun, self.call(update_spec, body=body, dry_run=True))
        assert [field.name for field in plan.changed_fields] == ["shards"], plan
        assert expect(models.Spec, self.call(update_spec, body=body)).shards == shards
        self.converge(shards)

    def form(self):
        addresses = [node.address for node in self.cluster.nodes]
        body = models.BootstrapRequest(addresses=addresses, replicas_per_shard=1)
        self.operate(bootstrap_cluster, body=body)

    def configure(self):
        user = models.UserRequest(role="admin")
        expect(models.User, self.call(set_user, "ann", body=user))
        token = models.TokenRequest(name="laptop", user="ann")
        self.token = expect(models.Token, self.call(create_token, body=token)).secret
        spec = models.SpecChange(shards=3, repair_wait_ms=5_000)
        expect(models.Spec, self.call(update_spec, body=spec))
        spec = self.call(get_spec)
        assert self.call(set_spec, body=models.SpecChange.from_dict(spec.to_dict())) == spec
        schedule = models.BackupScheduleRequest(cron="@daily", keep_count=3)
        expect(models.BackupSchedule, self.call(set_backup_schedule, "nightly", body=schedule))
        self.converge(3)

    def grow(self):
        for node in self.cluster.add_blank(2):
            body = models.NodeAdditionRequest(address=node.address, replica_of="self")
            assert self.call(add_node, body=body).blockers[0].code == "contradicts_spec"
            self.operate(add_node, body=models.NodeAdditionRequest(address=node.address))
        self.resize(4)

    def shrink(self):
        """Removes one of the two nodes that become spares."""
        self.resize(3)
        spare, _ = self.members(role="spare")
        node = self.cluster.at(spare.address)
        self.cluster.nodes.remove(node)
        expect(models.ChangeResult, self.call(remove_node, spare.id))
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
            renewed = self.call(renew_maintenance_window, window.id)
            assert self.call(list_maintenance_windows, open_=True).maintenance_windows == [renewed]
            nodes = [node for node in self.cluster.nodes if zone_of(node) == zone]
            for node in nodes:
                node.stop()
            for node in nodes:
                node.start()
                node.await_start()
            self.operate(get_operation, window.id)
            assert self.call(get_maintenance_window, window.id).state == "ended"
            assert self.call(renew_maintenance_window, window.id).code == "operation_ended"
        self.converge(3)

    def back_up(self):
        self.backup_id = self.operate(start_backup, body=models.BackupRequest()).id
        assert self.operate(verify_backup, self.backup_id).archive.key_count == len(KEYS)
        backup = expect(models.Backup, self.call(get_backup, self.backup_id))
        assert backup.key_count == len(KEYS) and backup.verified_at >= backup.ended_at, backup

    def restore(self, **fields):
        """Returns how many keys were created, replaced and kept, which the dry run must predict."""
        body = models.RestoreRequest(**fields)
        plan = expect(models.DryRun, self.call(start_restore, body=body, dry_run=True))
        assert plan.restore.is_complete and not plan.blockers, plan
        predicted, done = ((each.keys_created, each.keys_replaced, each.keys_kept) for each in
                           (plan.restore, self.operate(start_restore, body=body).archive))
        assert predicted == done
        return done

    def undo_flushall(self):
        primaries = self.cluster.primaries()
        for primary in primaries:
            primary.ask("FLUSHALL")
        wait_until(lambda: self.call(list_findings, code="keys_flushed").findings,
                   "a finding reports the flush", 60)
        wait_until(lambda: len(self.call(get_archive).flushes) == len(primaries),
                   "the archive lists the flush of each shard", 60)
        before = self.call(get_archive).flushes[0].occurred_at
        assert self.restore(at=before.isoformat(), on_conflict="keep") == (len(KEYS), 0, 0)

    def restore_in_every_way(self):
        point = self.call(create_restore_point, body=models.RestorePointRequest(name="before"))
        assert self.call(list_restore_points).restore_points == [point], point
        window = self.call(get_archive).windows[-1]
        assert window.start_at <= point.at <= window.end_at
        refusal = self.call(start_restore, body=models.RestoreRequest(point="before"))
        assert refusal.blockers[0].code == "holds_keys", refusal

        deletion = models.KeyOperationRequest(action="delete", pattern="*", all_keys=True)
        for moment in {"backup_id": self.backup_id}, {"point": "before"}:
            deleted = self.operate(start_key_operation, body=deletion).key_operation
            assert deleted.keys_changed == len(KEYS)
            assert self.restore(**moment) == (len(KEYS), 0, 0), moment
        assert self.restore(point="before", on_conflict="keep") == (0, 0, len(KEYS))
        assert self.restore(point="before", on_conflict="replace") == (0, len(KEYS), 0)

    def clean_up(self):
        expect(models.ChangeResult, self.call(delete_backup_schedule, "nightly"))
        expect(models.ChangeResult, self.call(delete_backup, self.backup_id, override="loses_keys"))
        assert self.backup_id not in [backup.id for backup in self.call(list_backups).backups]
