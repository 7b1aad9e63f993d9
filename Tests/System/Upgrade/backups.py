"""Saves the keys of a cluster in every way, and checks that a build restores them."""

import datetime
import secrets
import time
from typing import NamedTuple

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import with_archive, with_token
from Tests.System.Support.tools import run
from Tests.System.Upgrade.application import USER

# In seconds: how far a restore may be from the requested time. A busy node writes timestamps late.
TIME_TOLERANCE = 2


class Saved(NamedTuple):
    """The keys as they were at some time between `start` and `end`."""

    # The arguments of `emberctl restore` that select them.
    source: tuple
    start: float
    end: float


class Backups(NamedTuple):
    directory: Saved
    backup: Saved
    point: Saved
    moment: Saved


def secured_settings(directory):
    """The settings of nodes with a cluster secret, a bootstrap token and an encrypted archive."""
    (key := directory / "archive-key").touch(0o600)
    key.write_text(secrets.token_hex(32))
    return with_token() | with_archive(directory) | {"archive_key_file": key}


def await_archive(cluster, until=None):
    """Waits until the restorable window has all writes before that time, by default until now."""
    def has_passed():
        windows = cluster.get("/v1/archive")["windows"]
        return windows and datetime.datetime.fromisoformat(windows[-1]["end_at"]).timestamp() > end

    end = until or time.time()
    wait_until(has_passed, "the archive has all writes", 60, interval=0.2)


def timed(save):
    start = time.time()
    return Saved(save(), start, time.time())


def back_up(cluster, directory):
    """Saves the keys in the new directory, and in the archive. The restore point and the moment
    come first, so that restoring them replays the writes since an earlier backup."""
    def point():
        cluster.emberctl("restore-point", "create", directory.name, "--yes")
        return "--point", directory.name

    def local_backup():
        cluster.emberctl("backup", "create", directory)
        return (directory,)

    def moment():
        middle = time.time() + TIME_TOLERANCE
        await_archive(cluster, middle + TIME_TOLERANCE)
        at = datetime.datetime.fromtimestamp(middle, datetime.UTC)
        return "--at", at.isoformat(timespec="milliseconds")

    backups = Backups(
        moment=timed(moment), point=timed(point), directory=timed(local_backup),
        backup=timed(lambda: ("--backup", cluster.operate("/v1/backups", {})["id"])))
    await_archive(cluster)
    return backups


def verify(cluster, backups):
    """The cluster reads what `back_up` has saved, with its present programs."""
    cluster.emberctl("backup", "verify", *backups.directory.source)
    cluster.emberctl("backup", "verify", backups.backup.source[1])
    cluster.emberctl("backup", "verify", *backups.moment.source)


def restore_elsewhere(cluster, application, backups, build):
    """New clusters of the build must get the keys and the user from each kind of backup."""
    run(build.cli, "backup", "verify", *backups.directory.source)
    origin = "--from-cluster", cluster.get("/v1/cluster")["id"]
    for saved in backups:
        with Cluster(1, **cluster.settings | build._asdict()) as empty:
            empty.emberctl("restore", *(() if saved is backups.directory else origin),
                           *saved.source, "--yes")
            # Since 0.9.0, the user comes back disabled.
            empty.call("PATCH", f"/v1/users/{USER}", {"is_enabled": True})
            application.check(empty.nodes, saved.start, saved.end)


def restore_in_place(cluster, application, saved):
    """A restore deletes no keys, so this empties the cluster first."""
    for primary in cluster.primaries():
        primary.ask("FLUSHALL")
    cluster.emberctl("restore", *saved.source, "--yes")
    application.check(cluster.nodes, saved.start, saved.end)
