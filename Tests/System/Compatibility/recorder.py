"""Records the files that fixtures.py describes. The script `record` runs it."""

import argparse
import json
import pathlib
import re
import shutil
import signal
import sys
import tempfile

from Tests.System.Compatibility import checksums
from Tests.System.Compatibility.contents import (
    write_cluster_state, write_key_snapshot, write_keys, write_raft_snapshot)
from Tests.System.Compatibility.fixtures import (
    HERE, KEYSPACES, create_secrets, node_settings, pack, replies, stable_names)
from Tests.System.Compatibility.recording import record_scenario, tarball_names
from Tests.System.Compatibility.scenarios import SCENARIOS
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Node
from Tests.System.Support.tools import REPOSITORY, on_termination, product, report, run


def fill(cluster, files):
    """The early phase ends up in the snapshots and in the archive's backup. The late phase is only
    in the logs after them. Returns the contents of expected.json."""
    node = cluster.nodes[0]
    wait_until(lambda: node.get("/v1/archive")["windows"], "the archive's first backup")
    cluster.configure(max_lag_ms=12_345)
    tokens = {"early": write_cluster_state(cluster, "early")}
    reads = [*write_keys(cluster, "early"), "FCALL early 0"]
    write_raft_snapshot(node)
    write_key_snapshot(node)
    backup = cluster.operate("/v1/backups", {})
    early = {"replies": replies(node, reads), "tokens": dict(tokens),
             "settings": {"max_lag_ms": 12_345}}

    cluster.configure(max_lag_ms=23_456)
    tokens["late"] = write_cluster_state(cluster, "late")
    reads += [*write_keys(cluster, "late"), "FCALL late 0"]
    node.ask("DEL early:0:persisted")
    node.emberctl("backup", "create", files / "backup")
    node.emberctl("restore-point", "create", "late", "--yes")
    late = {"replies": replies(node, reads), "tokens": tokens, "settings": {"max_lag_ms": 23_456}}

    summary = node.get("/v1/cluster")
    return {"cluster_id": summary["id"], "feature_level": summary["feature_level"],
            "node_id": node.get("/v1/nodes/self")["id"], "backup_id": backup["id"],
            "spec": node.get("/v1/cluster/spec"), "early": early, "late": late}


def record_cluster(keyspace, files, tarball):
    create_secrets(files)
    with Cluster(1, keyspace=keyspace, has_spec=True, data_dir=files / "data",
                 persistence="always", **node_settings(files)) as cluster:
        (files / "expected.json").write_text(json.dumps(fill(cluster, files)))
        cluster.nodes[0].kill()
    pack(files, tarball)


def record_interfaces(result):
    names = stable_names()
    with Node() as node:
        (result / "openapi.json").write_bytes(node.read("/openapi.json"))
        scrape = node.read("/metrics").decode()
        for metric in re.findall(r"^# HELP \w+ (?!\(beta\)).*\n# TYPE (.*)", scrape, re.M):
            if f"metric {metric}" not in names:
                sys.exit(f"deploy/docs/reference/metrics.md lacks '{metric}'. Regenerate it first.")
    (result / "names.txt").write_text("\n".join(sorted(names)) + "\n")


def record_scenarios(scenarios, scratch, result):
    with Node() as node:
        paths = node.get("/openapi.json")["paths"]
    for scenario in scenarios:
        if scenario.needs and scenario.needs not in paths:
            report(f"{scenario.__name__}: left out, because this build lacks {scenario.needs}")
        else:
            record_scenario(scenario, scratch, result)


def record_release(scratch, result):
    record_interfaces(result)
    for keyspace in KEYSPACES:
        record_cluster(keyspace, scratch / keyspace, result / f"{keyspace}.tar.xz")
    shutil.copy(REPOSITORY / "deploy/helm/ember-cluster/values.yaml", result)
    record_scenarios(SCENARIOS, scratch, result)


def refuse_recorded(paths):
    """A file that was deleted still counts, because SHA256SUMS lists it."""
    for path in paths:
        if path.exists() or checksums.lists(path):
            sys.exit(f"{path} is recorded already, and a fixture is never recorded again. "
                     "Choose another directory, or give a changed scenario a new name.")


def record(target, scenarios):
    """Without `scenarios`, it records a whole release. A failure leaves the target as it was."""
    names = [name for scenario in scenarios for name in tarball_names(scenario)]
    refuse_recorded([target / name for name in names] or [target])
    with tempfile.TemporaryDirectory() as name:
        scratch = pathlib.Path(name)
        (result := scratch / "result").mkdir()
        if scenarios:
            record_scenarios(scenarios, scratch, result)
        else:
            record_release(scratch, result)
        files = sorted(result.iterdir())
        refuse_recorded(target / file.name for file in files)
        target.mkdir(parents=True, exist_ok=True)
        for file in files:
            shutil.copy(file, target)
    if target.parent == HERE:
        checksums.add(target / file.name for file in files)
    print(target)


def main():
    by_name = {scenario.__name__: scenario for scenario in SCENARIOS}
    parser = argparse.ArgumentParser(prog="record", add_help=False)
    parser.add_argument("directory", nargs="?", type=pathlib.Path)
    parser.add_argument("--scenario", action="append", default=[], choices=by_name)
    options = parser.parse_args()
    target = options.directory or HERE / run(product("ember-node"), "--version").split()[1]
    record(target.resolve(), [by_name[name] for name in dict.fromkeys(options.scenario)])


if __name__ == "__main__":
    on_termination(signal.default_int_handler)
    main()
