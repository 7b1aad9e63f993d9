"""Backs a cluster up and restores it, with the generated client alone; test_contract.py runs it."""

import sys

from ember_client import AuthenticatedClient, models
from ember_client.api.backups import (
    create_restore_point, get_archive, get_backup, list_backups, list_restore_points,
    set_backup_schedule, delete_backup, delete_backup_schedule, start_backup, start_restore,
    verify_backup)
from ember_client.api.keys import start_key_operation

api, token, key_count = sys.argv[1:3] + [int(sys.argv[3])]
client = AuthenticatedClient(api, token)


def run(operation, *arguments, **options):
    reply = operation.sync(*arguments, client=client, wait="60s", **options)
    assert isinstance(reply, models.Operation) and reply.state == "succeeded", reply
    return reply


def visit_keys(action):
    body = models.KeyOperationRequest(action=action, pattern="*", all_keys=True)
    return run(start_key_operation, body=body).key_operation


def restore(**fields):
    """Its dry run counts what it then does."""
    body = models.RestoreRequest(**fields)
    plan = start_restore.sync(client=client, body=body, dry_run=True)
    assert plan.restore.is_complete and not plan.blockers, plan
    done = run(start_restore, body=body).archive
    counts = done.keys_created, done.keys_replaced, done.keys_kept
    assert counts == (plan.restore.keys_created, plan.restore.keys_replaced, plan.restore.keys_kept)
    assert visit_keys("count").keys_matched == key_count
    return counts


everything = models.BackupRequest()
assert not start_backup.sync(client=client, body=everything, dry_run=True).blockers
backup_id = run(start_backup, body=everything).id
assert run(verify_backup, backup_id).archive.key_count == key_count
backup = get_backup.sync(backup_id, client=client)
assert backup.key_count == key_count and backup.verified_at >= backup.ended_at, backup

body = models.BackupScheduleRequest(cron="@daily", keep_count=3)
schedule = set_backup_schedule.sync("nightly", client=client, body=body)
assert schedule.next_at > backup.ended_at
assert delete_backup_schedule.sync("nightly", client=client) is None

point = create_restore_point.sync(client=client, body=models.RestorePointRequest(name="before"))
assert list_restore_points.sync(client=client).restore_points == [point], point
window = get_archive.sync(client=client).windows[-1]
assert window.start_at <= point.at <= window.end_at

refusal = start_restore.sync(client=client, body=models.RestoreRequest(point="before"))
assert refusal.blockers[0].code == "holds_keys", refusal
for moment in {"backup_id": backup_id}, {"point": "before"}, {"at": point.at.isoformat()}:
    assert visit_keys("delete").keys_changed == key_count
    assert restore(**moment) == (key_count, 0, 0), moment
assert restore(point="before", on_conflict="keep") == (0, 0, key_count)
assert restore(point="before", on_conflict="replace") == (0, key_count, 0)

assert delete_backup.sync(backup_id, client=client, override="loses_keys") is None
assert backup_id not in [each.id for each in list_backups.sync(client=client).backups]
