"""The values `archive` of the Helm chart, as `helm template` renders them."""

import json
import os
import re
import shutil

import pytest
import yaml

from Tests.Harness.cluster import Cluster
from Tests.Harness.tools import REPOSITORY, attempt, product, run

CHART = REPOSITORY / "deploy/helm/ember-cluster"
PREFIX = REPOSITORY / ".build/helm"
BUCKET = {"url": "s3://backups/ember"}


@pytest.fixture
def helm(tmp_path):
    """Renders the chart with these values. Helm comes from PATH, or else from conda-forge."""
    program = shutil.which("helm") or PREFIX / "bin/helm"
    if not os.path.exists(program):
        if not shutil.which("micromamba"):
            pytest.skip("it needs micromamba, or helm in PATH")
        run("micromamba", "create", "--quiet", "--yes", "--prefix", PREFIX, "-c", "conda-forge",
            "kubernetes-helm")

    def template(values):
        (tmp_path / "values.json").write_text(json.dumps(values))
        return attempt(program, "template", "ember", CHART, "--values", tmp_path / "values.json")

    return template


@pytest.fixture
def render(helm):
    """The objects by their kinds. Of the two hooks, the one that runs after an install."""
    def objects(**values):
        result = helm(values)
        assert result.returncode == 0, result.stderr
        return {one["kind"]: one for one in yaml.safe_load_all(result.stdout)
                if one and "pre-rollback" not in str(one["metadata"])}

    return objects


def pod(objects, kind="StatefulSet"):
    return objects[kind]["spec"]["template"]["spec"]


def variables(objects):
    entries = pod(objects)["containers"][0]["env"]
    found = {one["name"]: one.get("value") or one["valueFrom"] for one in entries}
    assert len(found) == len(entries)
    return found


def volume_at(objects, path):
    (name,) = [mount["name"] for mount in pod(objects)["containers"][0]["volumeMounts"]
               if mount["mountPath"] == path]
    return next(volume for volume in pod(objects)["volumes"] if volume["name"] == name)


def test_without_an_archive_nothing_of_it_is_rendered(render):
    objects = render()
    assert not re.search("archive|restore.memory|aws|serviceAccountName", json.dumps(pod(objects)),
                         re.IGNORECASE)
    assert "ServiceAccount" not in objects
    assert objects["NetworkPolicy"]["spec"]["policyTypes"] == ["Ingress"]
    assert variables(objects)["EMBER_MAX_MEMORY"] == str(2**31 * 6 // 10)


def test_a_bucket_gives_settings_that_nodes_know_and_only_nodes_get_its_secrets(render):
    objects = render(archive=BUCKET | {
        "endpoint": "https://store:9000", "region": "north", "addressing": "path",
        "credentialsSecret": "own-access", "caSecret": "own-ca", "keySecret": "own-key"})
    found = variables(objects)
    assert [found[f"EMBER_ARCHIVE_{name}"] for name in ("URL", "ENDPOINT", "REGION", "ADDRESSING")
            ] == [BUCKET["url"], "https://store:9000", "north", "path"]
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        assert found[name] == {"secretKeyRef": {"name": "own-access", "key": name}}
    for name, secret, key in (("CA", "own-ca", "ca.crt"), ("KEY", "own-key", "keys")):
        folder, file = os.path.split(found[f"EMBER_ARCHIVE_{name}_FILE"])
        assert (volume_at(objects, folder)["secret"]["secretName"], file) == (secret, key)
    usage = run(product("ember-node"), "--help")
    for name in found.keys() - variables(render()).keys():
        assert name.startswith("AWS_") or f"--{name[6:].lower().replace('_', '-')} " in usage
    assert "own-" not in json.dumps([objects["Job"], objects["Pod"]])


def test_databases_are_one_shard_of_three_founders(render, helm):
    assert "EMBER_KEYSPACE" not in variables(render())
    assert render()["StatefulSet"]["spec"]["replicas"] == 6
    objects = render(keyspace="databases", spares=1)
    found = variables(objects)
    assert (found["EMBER_KEYSPACE"], found["EMBER_REPLICAS_PER_SHARD"]) == ("databases", "2")
    assert len(found["EMBER_FOUNDERS"].split(",")) == 3
    assert objects["StatefulSet"]["spec"]["replicas"] == 4
    for values in ({"shards": 2}, {"founding": {"shards": 3}}):
        assert "has one shard" in helm({"keyspace": "databases"} | values).stderr


def test_a_claim_is_the_directory_of_all_nodes(render):
    objects = render(archive={"existingClaim": "shared"})
    path = variables(objects)["EMBER_ARCHIVE_URL"].removeprefix("file://")
    assert volume_at(objects, path)["persistentVolumeClaim"] == {"claimName": "shared"}


def test_an_account_is_made_only_for_annotations(render):
    role = {"eks.amazonaws.com/role-arn": "arn:aws:iam::1:role/ember"}
    objects = render(archive=BUCKET | {"serviceAccount": {"annotations": role}})
    account = objects["ServiceAccount"]["metadata"]
    assert (account["name"], account["annotations"]) == (pod(objects)["serviceAccountName"], role)
    objects = render(archive=BUCKET | {"serviceAccount": {"name": "own"}})
    assert pod(objects)["serviceAccountName"] == "own" and "ServiceAccount" not in objects


@pytest.mark.parametrize("mebibytes, given, restore", [
    (256, "", 16 << 20), (2048, "", 128 << 20), (2048, "0.5Gi", 512 << 20)])
def test_keys_leave_room_for_a_restore(render, mebibytes, given, restore):
    found = variables(render(archive=BUCKET | {"restoreMemory": given},
                             resources={"limits": {"memory": f"{mebibytes}Mi"}}))
    assert int(found["EMBER_RESTORE_MEMORY"]) == restore
    needed = (1.25 * int(found["EMBER_MAX_MEMORY"]) + (int(found["EMBER_CLIENT_BUFFERS_MB"]) << 20)
              + 80e6 + 64e6 + restore)
    assert 0.99 < needed / (mebibytes << 20) <= 1


def test_rules_for_egress_keep_the_bus_and_dns_open(render):
    rule = {"ports": [{"port": 443}]}
    policy = render(networkPolicy={"egress": [rule]})["NetworkPolicy"]["spec"]
    nodes, dns, own = policy["egress"]
    assert policy["policyTypes"] == ["Ingress", "Egress"]
    assert (nodes, own) == ({"to": [{"podSelector": policy["podSelector"]}]}, rule)
    assert [port["port"] for port in dns["ports"]] == [53, 53]


@pytest.mark.parametrize("values, message", [
    ({"archive": BUCKET | {"existingClaim": "shared"}}, "not both"),
    ({"archive": {"url": "file:///tmp"}}, "/archive/url"),
    ({"archive": {"credentialsSecret": "access"}}, "give archive.url"),
    ({"archive": {"schedules": {"a": {"cron": "@daily"}}}}, "need archive.url"),
    ({"archive": BUCKET | {"schedules": {"a": {"cron": "0 3 *"}}}}, "/cron"),
    ({"archive": BUCKET | {"restoreMemory": "2Gi"}}, "no room for keys"),
    ({"archive": BUCKET, "settings": {"archive-url": "/tmp"}}, "sets this itself"),
    ({"resources": {"limits": {"memory": "100Mi"}}}, "at least 256Mi")])
def test_wrong_values_are_refused(helm, values, message):
    result = helm(values)
    assert result.returncode != 0 and message in result.stderr, result.stderr


def test_the_hook_sets_the_schedules_of_the_manual_and_can_be_repeated(render, tmp_path):
    page = (REPOSITORY / "deploy/docs/kubernetes.md").read_text()
    values = yaml.safe_load(re.search(r"```yaml\n(archive:.*?)```", page, re.DOTALL)[1])
    values["archive"]["schedules"]["often"] = {"cron": "*/30 * * * *", "keep": 2, "keepFor": "1d"}
    objects = render(founding={"shards": 1, "replicasPerShard": 0}, **values)
    command = pod(objects, "Job")["containers"][0]["command"]
    # No node here has the name of a pod, so the hook must wait for none.
    command[command.index("1")] = "0"
    with Cluster(1, archive_url=tmp_path) as cluster:
        for _ in range(2):
            run(*command, EMBER_ENDPOINTS=cluster.nodes[0].url,
                PATH=f"{product('emberctl').parent}:{os.environ['PATH']}")
        assert [(one["name"], one["cron"], one["keep_count"], one["keep_ms"])
                for one in cluster.list("/v1/backup_schedules", "backup_schedules")] == [
            ("nightly", "0 3 * * *", 7, 0), ("often", "*/30 * * * *", 2, 86_400_000)]
