"""A limit on the processor time of some processes, as a container or a small VM has one."""

import contextlib
import pathlib
import secrets

from Tests.System.Support.tools import Unavailable, attempt, family

PERIOD_MICROSECONDS = 100_000


def own_cgroup():
    """The directory of this process's cgroup, in the hierarchy that has the CPU controller."""
    lines = (line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().split())
    paths = {controller: path for _, names, path in lines for controller in names.split(",")}
    # Version 2 has one hierarchy for all controllers, and its line names none of them.
    controller, search = (("cpu", ["--types", "cgroup", "--options", "cpu"]) if "cpu" in paths
                          else ("", ["--types", "cgroup2"]))
    mount = attempt("findmnt", *search, "--first-only", "--noheadings", "--output", "TARGET")
    if mount.returncode != 0:
        raise Unavailable("a CPU quota needs a mounted cgroup file system")
    return pathlib.Path(mount.stdout.strip() + paths[controller])


def set_quota(cgroup, percent):
    quota = PERIOD_MICROSECONDS * percent // 100
    if (cgroup / "cpu.max").exists():
        (cgroup / "cpu.max").write_text(f"{quota} {PERIOD_MICROSECONDS}")
    elif (cgroup / "cpu.cfs_quota_us").exists():
        (cgroup / "cpu.cfs_period_us").write_text(str(PERIOD_MICROSECONDS))
        (cgroup / "cpu.cfs_quota_us").write_text(str(quota))
    else:
        raise Unavailable(f"a CPU quota needs the controller cpu below the cgroup {cgroup.parent}")


def move(pids, cgroup):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            (cgroup / "cgroup.procs").write_text(str(pid))


@contextlib.contextmanager
def sharing_cpu(processes, percent):
    """During the block, these processes and their children together get so much of one core."""
    cgroup = own_cgroup() / f"ember-{secrets.token_hex(4)}"
    try:
        cgroup.mkdir()
    except OSError as error:
        raise Unavailable(f"a CPU quota needs the right to create a cgroup: {error}") from error
    try:
        set_quota(cgroup, percent)
        move([pid for process in processes for pid in family(process.child.pid)], cgroup)
        yield
    finally:
        move((cgroup / "cgroup.procs").read_text().split(), cgroup.parent)
        cgroup.rmdir()
