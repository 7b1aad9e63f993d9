"""A member whose secret file 0.8.0 reads differently exits, and names a rotation that works."""

import re
import secrets
import signal

import pytest

from Tests.System.Support.processes import wait_until
from Tests.System.Support.tools import attempt, run
from Tests.System.Upgrade import builds
from Tests.System.Upgrade.cluster import LEVEL, UpgradeCluster

MARK = b"\xef\xbb\xbf"
RELOADED = "cluster secrets reloaded"


def contents(directory):
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes())
            for path in directory.rglob("*")}


def reload(node, result=RELOADED):
    count = node.log_text().count(result)
    node.child.send_signal(signal.SIGHUP)
    wait_until(lambda: node.log_text().count(result) > count, f"the log has '{result}'", 60, node)


@pytest.mark.parametrize(("template", "cause"), [
    (MARK + b"# cluster secret, managed by the deployment\r\n%s\r\n", "byte-order mark"),
    (b'"%s"', "in quotes"),
    (b"\xff%s\xfe", "not UTF-8"),
])
def test_the_named_rotation_lets_a_member_upgrade(tmp_path, template, cause):
    file = tmp_path / "secret"
    file.touch(0o600)
    file.write_bytes(template % secrets.token_hex(24).encode())
    with UpgradeCluster(1, replicas=2, cluster_secret_file=file,
                        **builds.previous()._asdict()) as cluster:
        assert cluster.primary_of("{key}probe").ask("SET", "key", "kept") == b"OK"
        node = cluster.nodes[-1]
        with cluster.stopped(node):
            before = contents(node.data)
            refusal = attempt(builds.current().program, *node.command_line()[1:],
                              cwd=node.directory)
            assert refusal.returncode == 64
            assert cause in refusal.stderr
            assert contents(node.data) == before

        create, *steps = re.findall(r"'([^']*NEW[^']*)'", refusal.stderr)
        assert len(steps) == 3
        run("sh", "-c", f"{create}; cp secret OLD", cwd=tmp_path)
        for step in steps:
            run("sh", "-c", f"{step} >secret", cwd=tmp_path)
            for member in cluster.nodes:
                reload(member)
                cluster.await_health()
        for member in cluster.nodes:
            cluster.install(builds.current(), member)
        assert cluster.primary_of("{key}probe").ask("GET", "key") == b"kept"

        # The same file is refused while a rollback is possible, and is right afterwards.
        file.write_bytes(MARK + file.read_bytes())
        reload(node, "cannot reload the cluster secrets")
        cluster.install_cli(builds.current())
        node.emberctl("upgrade", "finalize", "--durability", "async", "--yes")
        assert cluster.get(LEVEL)["level"] == 8
        cluster.await_health()
        cluster.install(builds.current(), node)


def test_a_new_node_says_why_it_cannot_join_with_the_same_file(tmp_path):
    file = tmp_path / "secret"
    file.touch(0o600)
    file.write_bytes(MARK + secrets.token_hex(24).encode())
    with UpgradeCluster(1, cluster_secret_file=file, **builds.previous()._asdict()) as cluster:
        cluster.settings |= builds.current()._asdict()
        node, = cluster.add_blank(1)
        wait_until(lambda: re.search("byte-order mark.*cannot join", node.log_text()),
                   "the log names the mark", 60, node)
