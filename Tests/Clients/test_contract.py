"""Secured nodes beside their contract: generated clients, schemathesis, and repeated requests."""

import importlib
import json
import os
import pathlib
import shlex
import shutil
import sys

import pytest

from Tests.Compatibility.fixtures import RELEASES
from Tests.Harness.cluster import Cluster
from Tests.Harness.resp import slot_of
from Tests.Harness.servers import credentials, with_tls, with_token
from Tests.Harness.tools import (
    REPOSITORY, attempt, prebuilt, product, report, require, run, run_visibly)
from Tests.Harness.zones import ZonedCluster

HERE = pathlib.Path(__file__).parent
CONTRACT = REPOSITORY / "openapi/openapi.json"


def with_archive(directory):
    """The settings of nodes whose location is in the directory."""
    (location := directory / "archive").mkdir()
    return {"archive_url": location}


def write_closed_contract(directory):
    """A copy of the contract that allows only the enum values and the fields of this release."""
    def close(part):
        if known := part.pop("x-extensible-enum", None):
            part["enum"] = [*known, None] if part.get("nullable") else known
        if "properties" in part:
            part.setdefault("additionalProperties", False)
        return part

    path = directory / CONTRACT.name
    path.write_text(json.dumps(json.loads(CONTRACT.read_text(), object_hook=close)))
    return path


def generate_python_client(directory, *programs, contract=CONTRACT):
    for program in programs:
        shutil.copy(HERE / program, directory)
    run("openapi-python-client", "generate", "--path", contract, "--meta", "none",
        "--output-path", "ember_client", "--fail-on-warning", cwd=directory)


def drive(directory, *program, node_count=4):
    """The program forms a cluster of four blank nodes, moves slots, applies the plan of a rebalance
    and fails over, with TLS and a token."""
    shutil.copy(credentials() / "ca.crt", directory)
    with Cluster(node_count, is_formed=False, **with_token(), **with_tls()) as cluster:
        first = cluster.nodes[0]
        run(*program, first.url, first.token, *(node.address for node in cluster.nodes),
            cwd=directory, NODE_EXTRA_CA_CERTS="ca.crt")


@pytest.mark.program("generated_clients")
def test_a_generated_python_client_drives_a_cluster(tmp_path):
    """It also adds a replica, holds a maintenance, applies a spec, and waits for the shape."""
    generate_python_client(tmp_path, "generated_client.py")
    drive(tmp_path, sys.executable, "generated_client.py", node_count=5)


@pytest.mark.program("generated_clients")
def test_a_generated_python_client_restores_backups_and_survives_an_upgrade(tmp_path):
    """It deletes all keys, and gets them back from a backup, a restore point and a time. Then it
    reads replies with unknown enum values and fields. The client is that of the first release."""
    frozen = RELEASES[0] / "openapi.json"
    generate_python_client(tmp_path, "generated_backups.py", "generated_upgrade.py",
                           contract=frozen)
    with Cluster(**with_token(), **with_archive(tmp_path)) as cluster:
        owners, node = cluster.owners(), cluster.nodes[0]
        keys = {f"key:{number}": owners[slot_of(f"key:{number}")] for number in range(100)}
        for key, owner in keys.items():
            owner.ask("SET", key, key)
        run(sys.executable, "generated_backups.py", node.url, node.token, len(keys), cwd=tmp_path)
        assert all(owner.ask("GET", key) == key.encode() for key, owner in keys.items())
        run(sys.executable, "generated_upgrade.py", node.url, node.token, frozen, cwd=tmp_path)


@pytest.mark.program("generated_clients")
def test_a_generated_python_client_does_an_operators_week(tmp_path, monkeypatch):
    """It forms a secured cluster, grows and shrinks it, loses a node, restarts all nodes, makes a
    backup, and undoes a FLUSHALL."""
    generate_python_client(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    week = importlib.import_module("Tests.Clients.generated_week")
    settings = with_token() | with_tls() | with_archive(tmp_path)
    with ZonedCluster(shards=3, replicas=1, is_formed=False, **settings) as cluster:
        week.Week(cluster).run()


@pytest.mark.program("generated_clients")
def test_a_generated_typescript_client_drives_a_cluster(tmp_path):
    require("java", "node", "tsc")
    shutil.copy(HERE / "generated_client.ts", tmp_path)
    run("openapi-generator-cli", "generate", "--generator-name", "typescript-fetch",
        "--input-spec", CONTRACT, "--output", "ember-client", cwd=tmp_path)
    # TypeScript before 4.9 cannot follow the checks of types in the generated code.
    run("tsc", "--strict", "--noImplicitAny", "false", "--target", "es2020", "--module", "commonjs",
        "generated_client.ts", cwd=tmp_path)
    drive(tmp_path, "node", "generated_client.js")


@pytest.mark.program("schemathesis")
@pytest.mark.parametrize("phases, role", [
    ("examples,fuzzing", "nobody"), ("examples,fuzzing", "admin"), ("stateful", "admin")])
def test_schemathesis_finds_no_difference(phases, role, tmp_path, pytestconfig):
    """Nodes try to reach the hosts that the requests make up. SUITE_OPTIONS go to `schemathesis
    run`, such as `--seed 7`. Each run gets a new cluster, because it may take that apart."""
    options = ["--phases", phases, *shlex.split(os.environ.get("SUITE_OPTIONS", ""))]
    if pytestconfig.option.small:
        options += ["--max-examples", 1, "--max-time", 5]
    elif phases == "stateful":
        options += ["--max-time", 90]
    with Cluster(**with_token(), **with_tls(), **with_archive(tmp_path)) as cluster:
        node = cluster.nodes[0]
        if role == "admin":
            options += ["--header", f"Authorization: Bearer {node.token}"]
        cluster.operate("/v1/backups", {})
        # An operation and a maintenance that go on, so that links lead to them.
        cluster.post("/v1/maintenance_windows?override=stops_serving",
                     {"node_ids": [cluster.nodes[2].address], "ttl_ms": 3_600_000})
        cluster.begin_migration(range(10), cluster.nodes[1].shard_id, cutover="manual")
        assert run_visibly(
            "schemathesis", "--config-file", CONTRACT.with_name("schemathesis.toml"), "run",
            write_closed_contract(tmp_path), "--url", node.url,
            "--tls-verify", credentials() / "ca.crt", *options, cwd=tmp_path)


def swift_test_command():
    """Uses the test runner beside EMBER_NODE. Without one, deploy/test builds all Swift tests."""
    if runner := prebuilt("ember-clusterPackageTests.xctest"):
        require("curl", "redis-cli")
        return [runner, "--testing-library", "swift-testing", "--no-parallel"]
    return [REPOSITORY / "deploy/test"]


@pytest.mark.program("repeated_requests")
def test_a_request_that_is_repeated_after_a_kill_makes_one_operation(size):
    """The test is in Swift, where it has three rounds. It can have 450 at most."""
    rounds = size(200, 1)
    # The `production` build has no test runner, so only the nodes come from the chosen variant.
    result = attempt(*swift_test_command(), "--filter", "RepeatedRequests.*killed",
                     EMBER_TEST_ROUNDS=str(rounds), EMBER_NODE=str(product("ember-node")),
                     EMBER_REPOSITORY=str(REPOSITORY), BUILD_VARIANT="shared")
    report(text := result.stderr + result.stdout)
    assert result.returncode == 0
    assert f"{rounds} kills: " in text, "the filter has chosen no test"
