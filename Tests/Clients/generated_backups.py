"""Backs a cluster up and restores it, with the generated client alone; test_contract.py runs it."""

import sys

from ember_client import AuthenticatedClient, models
from ember_client.api.backups import (
    add_restore_point, get_archive, get_backup, list_backups, list_restore_points,
    put_backup_schedule, remove_backup, remove_backup_schedule, start_backup, start_restore,
    verify_backup)
from ember_client.api.keys import start_key_operation
from ember_replies import expect, finish

api, token, key_count = sys.argv[1:3] + [int(sys.argv[3])]
client = AuthenticatedClient(api, token)


def visit_keys(action):
    body = models.KeyOperationRequest(action=action, pattern="*", all_keys=True)
    return finish(client, start_key_operation.sync(client=client, body=body)).key_operation


def restore(**fields):
    """Its dry run counts what it then does."""
    body = models.KeyRestoreRequest(**fields)
    plan = expect(models.Plan, start_restore.sync(client=client, body=body, dry_run=True))
    assert plan.restore.is_complete and not plan.blockers, plan
    done = finish(client, start_restore.sync(client=client, body=body)).archive
    counts = done.keys_created, done.keys_replaced, done.keys_kept
    assert counts == (plan.restore.keys_created, plan.restore.keys_replaced, plan.restore.keys_kept)
    assert visit_keys(COUNT).keys_matched == key_count
    return counts


COUNT, DELETE = models.KeyOperationRequestAction.COUNT, models.KeyOperationRequestAction.DELETE

everything = models.BackupRequest()
assert not expect(
    models.Plan, start_backup.sync(client=client, body=everything, dry_run=True)).blockers
backup_id = finish(client, start_backup.sync(client=client, body=everything)).id
assert finish(client, verify_backup.sync(backup_id, client=client)).archive.keys == key_count
backup = expect(models.Backup, get_backup.sync(backup_id, client=client))
assert backup.key_count == key_count and backup.verified_at >= backup.finished_at, backup

body = models.BackupScheduleRequest(cron="@daily", keep_count=3)
schedule = put_backup_schedule.sync("nightly", client=client, body=body)
assert expect(models.BackupSchedule, schedule).next_at > backup.finished_at
assert remove_backup_schedule.sync("nightly", client=client) is None

point = add_restore_point.sync(client=client, body=models.RestorePointRequest(name="before"))
assert list_restore_points.sync(client=client).restore_points == [point], point
window = expect(models.Archive, get_archive.sync(client=client)).windows[-1]
assert window.start_at <= point.at <= window.end_at

refusal = start_restore.sync(client=client, body=models.KeyRestoreRequest(point="before"))
assert refusal.blockers[0].code == "holds_keys", refusal
for moment in {"backup_id": backup_id}, {"point": "before"}, {"at": point.at.isoformat()}:
    assert visit_keys(DELETE).keys_changed == key_count
    assert restore(**moment) == (key_count, 0, 0), moment
assert restore(point="before", on_conflict=models.OnConflict.KEEP) == (0, 0, key_count)
assert restore(point="before", on_conflict=models.OnConflict.REPLACE) == (0, key_count, 0)

assert remove_backup.sync(backup_id, client=client, override="loses_keys") is None
assert backup_id not in [each.id for each in list_backups.sync(client=client).backups]
