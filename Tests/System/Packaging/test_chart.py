"""What `helm template` renders for the chart's values, and for those of older releases."""

import json
import os
import re
import shutil

import pytest
import yaml

from Tests.System.Compatibility.fixtures import RELEASES
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import HOST, HTTP_OFFSET, Process, free_ports, wait_until
from Tests.System.Support.resp import TLSConnection
from Tests.System.Support.servers import credentials, with_tls
from Tests.System.Support.tools import REPOSITORY, attempt, conda_tools, product, require, run

CHART = REPOSITORY / "deploy/helm/ember-cluster"
BUCKET = {"url": "s3://backups/ember"}


@pytest.fixture
def helm(tmp_path):
    """Renders the chart with these values. Helm comes from PATH, or else from conda-forge."""
    program = shutil.which("helm") or conda_tools("helm", "kubernetes-helm") / "helm"

    def template(values, chart=CHART):
        (tmp_path / "values.json").write_text(json.dumps(values))
        return attempt(program, "template", "ember", chart, "--values", tmp_path / "values.json")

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


@pytest.fixture
def reuse(helm, tmp_path):
    """Renders as `helm upgrade --reuse-values` does, where old values replace values.yaml."""
    chart = shutil.copytree(CHART, tmp_path / "chart")

    def text(old_values):
        (chart / "values.yaml").write_text(json.dumps(old_values))
        # The chart's own secrets would be random.
        result = helm({"auth": {"existingSecret": "a"}, "tls": {"existingSecret": "t"}}, chart)
        assert result.returncode == 0, result.stderr
        return result.stdout

    return text


def test_values_that_an_older_release_lacks_get_their_defaults(reuse):
    defaults = yaml.safe_load((CHART / "values.yaml").read_text())
    few = {name: defaults[name] for name in ("resources", "podSecurityContext")}
    assert reuse(few) == reuse(defaults)
    assert reuse(few | {"archive": {"url": ""}, "metrics": {"public": False}}) == reuse(defaults)


@pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)
def test_with_the_values_of_a_release_the_image_follows_the_chart(reuse, release):
    version = run(product("ember-node"), "--version").split()[1]
    text = reuse(yaml.safe_load((release / "values.yaml").read_text()))
    assert set(re.findall(r'image: "(.*)"', text)) == {f"ember-cluster:{version}"}


def test_defaults_do_not_replace_what_the_user_has_turned_off(render):
    objects = render(networkPolicy={"enabled": False}, podSecurityContext={"runAsUser": None},
                     resources={"limits": None})
    assert "NetworkPolicy" not in objects
    assert "runAsUser" not in pod(objects)["securityContext"]
    assert "limits" not in pod(objects)["containers"][0]["resources"]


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


@pytest.mark.parametrize("values, pods, replicas, durability, persistence", [
    ({}, 9, "2", "sync", None),
    ({"durability": "async"}, 9, "2", "async", None),
    ({"founding": {"replicasPerShard": 0}}, 3, "0", "sync", None),
    ({"settings": {"persistence": "none"}}, 9, "2", "async", "none"),
    ({"settings": {"persistence": "none"}, "durability": "sync"}, 9, "2", "sync", "none"),
    # The changelog tells the users of `helm template` to pin these values.
    ({"founding": {"replicasPerShard": 1}, "durability": "async"}, 6, "1", "async", None)])
def test_a_new_cluster_is_safe_unless_the_values_say_otherwise(
        render, values, pods, replicas, durability, persistence):
    objects = render(**values)
    found, hook = variables(objects), pod(objects, "Job")["containers"][0]["command"]
    assert objects["StatefulSet"]["spec"]["replicas"] == pods
    assert len(found["EMBER_FOUNDERS"].split(",")) == pods
    assert found["EMBER_REPLICAS_PER_SHARD"] == hook[hook.index("--replicas-per-shard") + 1]
    names = "REPLICAS_PER_SHARD", "DURABILITY", "PERSISTENCE"
    assert [found.get(f"EMBER_{name}") for name in names] == [replicas, durability, persistence]


def test_databases_are_one_shard_of_three_founders(render, helm):
    assert "EMBER_KEYSPACE" not in variables(render())
    assert render()["StatefulSet"]["spec"]["replicas"] == 9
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
    needed = (1.25 * int(found["EMBER_MAX_MEMORY"]) + int(found["EMBER_MAX_MEMORY_CLIENTS"])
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
    ({"durability": "safe"}, "/durability"),
    ({"settings": {"durability": "async"}}, "sets this itself"),
    ({"replicasPerShard": 1}, "lower founding.shards or founding.replicasPerShard"),
    ({"sentinel": {"enabled": True}}, "need `keyspace: databases`"),
    ({"haproxy": {"enabled": True}}, "need `keyspace: databases`"),
    ({"external": {"firstNodePort": 30000}}, "need external.domain"),
    ({"settings": {"announce-client-host": "one"}}, "sets this itself"),
    ({"archive": {"url": "file:///tmp"}}, "/archive/url"),
    ({"archive": {"credentialsSecret": "access"}}, "set archive.url"),
    ({"archive": {"schedules": {"a": {"cron": "@daily"}}}}, "need archive.url"),
    ({"archive": BUCKET | {"schedules": {"a": {"cron": "0 3 *"}}}}, "/cron"),
    ({"archive": BUCKET | {"restoreMemory": "2Gi"}}, "no room for keys"),
    ({"archive": BUCKET, "settings": {"archive-url": "/tmp"}}, "sets this itself"),
    ({"resources": {"limits": {"memory": "100Mi"}}}, "at least 256Mi")])
def test_wrong_values_are_refused(helm, values, message):
    result = helm(values)
    assert result.returncode != 0 and message in result.stderr, result.stderr


def test_the_hook_sets_the_schedules_of_the_manual_and_can_be_repeated(render, tmp_path):
    require("jq")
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


def test_the_sentinel_port_is_open_on_the_pods_the_service_and_the_policy(render):
    assert "sentinel" not in json.dumps(render(keyspace="databases")).lower()
    objects = render(keyspace="databases", sentinel={"enabled": True, "name": "jobs"},
                     haproxy={"enabled": False})
    assert "Deployment" not in objects
    found = variables(objects)
    assert (found["EMBER_SENTINEL_PORT"], found["EMBER_SENTINEL_NAME"]) == ("26379", "jobs")
    assert {"name": "sentinel", "containerPort": 26379} in pod(objects)["containers"][0]["ports"]
    assert 26379 in [port["port"] for port in objects["Service"]["spec"]["ports"]]
    assert {"port": 26379} in objects["NetworkPolicy"]["spec"]["ingress"][1]["ports"]


def test_each_node_announces_the_node_ports_of_its_own_service(helm, render):
    values = {"keyspace": "databases", "sentinel": {"enabled": True}, "external": {
        "domain": "example.com", "firstNodePort": 30000, "annotations": {"name": "{pod}.x"}}}
    (service,) = [one for one in yaml.safe_load_all(helm(values).stdout)
                  if one and one["metadata"]["name"] == "ember-2"]
    assert service["metadata"]["annotations"] == {"name": "ember-2.x"}
    assert [port["nodePort"] for port in service["spec"]["ports"]] == [30002, 31002]
    *shell, script = pod(render(**values))["containers"][0]["command"]
    started = run(*shell, script.replace("ember-init ember-node", "env"), POD_NAME="ember-2")
    assert {"EMBER_ANNOUNCE_CLIENT_PORT=30002", "EMBER_ANNOUNCE_SENTINEL_PORT=31002"} <= set(
        started.splitlines())


def test_a_certificate_from_cert_manager_covers_the_external_names(render):
    objects = render(external={"domain": "example.com"}, tls={"issuerRef": {"name": "own"}})
    assert "*.example.com" in objects["Certificate"]["spec"]["dnsNames"]
    assert variables(objects)["EMBER_ANNOUNCE_CLIENT_HOST"] == "$(POD_NAME).example.com"


def proxy_objects(helm, **values):
    result = helm({"keyspace": "databases"} | values)
    assert result.returncode == 0, result.stderr
    return {one["kind"]: one for one in yaml.safe_load_all(result.stdout)
            if one and one["metadata"]["name"] == "ember-primary"}


def test_proxies_have_their_own_service_and_policy_and_no_secret(helm):
    clients = [{"podSelector": {"matchLabels": {"app": "shop"}}}]
    objects = proxy_objects(helm, networkPolicy={"clients": clients})
    labels = objects["Deployment"]["spec"]["template"]["metadata"]["labels"]
    assert objects["Service"]["spec"]["selector"] == labels
    assert labels["app.kubernetes.io/component"] == "proxy"
    assert objects["NetworkPolicy"]["spec"]["ingress"][0]["from"] == clients
    _, authority = pod(objects, "Deployment")["volumes"]
    assert authority["secret"]["items"] == [{"key": "ca.crt", "path": "ca.crt"}]
    assert proxy_objects(helm, spares=2)["Deployment"] == objects["Deployment"]


def test_the_proxies_are_exposed_together_with_the_pods(helm):
    assert "type" not in proxy_objects(helm)["Service"]["spec"]
    external = {"domain": "example.com", "firstNodePort": 30000, "annotations": {"name": "{pod}"}}
    service = proxy_objects(helm, external=external)["Service"]
    assert service["metadata"]["annotations"] == {"name": "ember-primary"}
    assert (service["spec"]["type"], service["spec"]["ports"][0]["nodePort"]) == ("NodePort", 32000)


def test_the_configuration_of_the_proxies_leads_to_a_node_with_tls(helm):
    text = proxy_objects(helm)["ConfigMap"]["data"]["haproxy.cfg"]
    port, probes = free_ports(2)
    with Cluster(1, keyspace="databases", **with_tls()) as cluster:
        node = cluster.nodes[0]
        # There is no DNS here, so the one server gets its address from the start.
        for pattern, local in {
                r"node 32 (\S+):6379 port 7379 resolvers pods":
                    rf"node 1 \1:{node.port} port {node.port + HTTP_OFFSET}",
                "init-addr none": f"init-addr {HOST}", "bind :6379": f"bind {HOST}:{port}",
                "bind :8404": f"bind {HOST}:{probes}", "/etc/ember/tls": str(credentials()),
                r"verifyhost \S+": "verifyhost localhost"}.items():
            text, count = re.subn(pattern, local, text)
            assert count == 1, pattern
        proxy = Process("haproxy", "haproxy", "-db", "-f", "haproxy.cfg")
        (proxy.directory / "haproxy.cfg").write_text(text)
        with proxy, TLSConnection(port, ssl_ca_certs=credentials() / "ca.crt") as client:
            wait_until(lambda: client("SET", "k", "v") == b"OK", "a write", process=proxy)
            # The checks of this second would have ended the connection if they had failed.
            assert client("BLPOP", "nothing", 1) is None
            assert attempt("curl", "-sf", f"{HOST}:{probes}/livez").returncode == 0
