"""Secured nodes beside their contract: schemathesis, and repeated requests."""

import json
import os
import re
import shlex

import pytest

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.servers import credentials, with_archive, with_tls, with_token
from Tests.System.Support.tools import (
    REPOSITORY, attempt, prebuilt, product, report, require, run_visibly)

CONTRACT = REPOSITORY / "openapi/openapi.json"


def write_closed_contract(directory):
    """A copy of the contract that allows only the enum values, patterns and fields of this release,
    and requires the beta fields that this release always sends."""
    def close(part):
        if known := part.pop("x-extensible-enum", None):
            part["enum"] = [*known, None] if part.get("nullable") else known
        if pattern := part.pop("x-ember-pattern", None):
            part["pattern"] = pattern
        if "properties" in part:
            part.setdefault("additionalProperties", False)
            if always_sent := [name for name, field in part["properties"].items()
                               if field.get("x-ember-always-sent")]:
                part["required"] = part.get("required", []) + always_sent
        return part

    contract = json.loads(CONTRACT.read_text(), object_hook=close)
    allow_null_in_requests(contract)
    path = directory / CONTRACT.name
    path.write_text(json.dumps(contract))
    return path


def allow_null_in_requests(contract):
    """An optional field may be null, as the contract's introduction says. Its schemas do not,
    because `nullable` would change the types of generated clients."""
    def referenced(part):
        return set(re.findall(r"#/components/schemas/(\w+)", json.dumps(part)))

    pending = referenced([path[method].get("requestBody") for path in contract["paths"].values()
                          for method in path.keys() & {"post", "put"}])
    seen = set()
    while pending:
        seen.add(name := pending.pop())
        schema = contract["components"]["schemas"][name]
        pending |= referenced(schema) - seen
        fields = schema.get("properties", {})
        for field in fields.keys() - schema.get("required", []):
            fields[field] = {"allOf": [fields[field]], "nullable": True}


@pytest.mark.program("schemathesis")
@pytest.mark.parametrize("phases, role", [
    ("examples,fuzzing", "nobody"), ("examples,fuzzing", "admin"), ("stateful", "admin")])
def test_schemathesis_finds_no_difference(phases, role, tmp_path, pytestconfig, monkeypatch):
    """Nodes try to reach the hosts that the requests make up. SUITE_OPTIONS go to `schemathesis
    run`, such as `--seed 7`. Each run gets a new cluster, because it may take that apart."""
    options = ["--phases", phases, *shlex.split(os.environ.get("SUITE_OPTIONS", ""))]
    is_small = pytestconfig.option.small
    if is_small:
        options += ["--max-examples", 1]
    # The time includes the loading of the contract, and a run passes if no time is left to test.
    if phases == "stateful":
        options += ["--max-time", 30 if is_small else 90]
    with Cluster(**with_token(), **with_tls(), **with_archive(tmp_path)) as cluster:
        node = cluster.nodes[0]
        if role == "admin":
            options += ["--header", f"Authorization: Bearer {node.token}"]
        cluster.operate("/v1/backups", {})
        # An operation and a maintenance that go on, so that links lead to them.
        cluster.post("/v1/maintenance_windows?override=stops_serving",
                     {"node_ids": [cluster.nodes[2].address], "ttl_ms": 3_600_000})
        cluster.begin_migration(range(10), cluster.nodes[1].shard_id, cutover="manual")
        monkeypatch.setenv("REMOVABLE_NODE", cluster.nodes[1].address)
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
