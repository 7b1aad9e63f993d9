"""New defaults of the chart apply only to new installations.

Helm looks up an existing release, so these tests need the API server of Kubernetes. They start no
kubelet, and so no pod runs.
"""

import itertools
import json
import secrets

import pytest
import yaml

from Tests.System.Support.processes import HOST, Process, free_ports, wait_until
from Tests.System.Support.servers import credentials
from Tests.System.Support.tools import REPOSITORY, attempt, conda_tools, run
from Tests.System.Upgrade import builds

CHART = REPOSITORY / "deploy/helm/ember-cluster"
CLAIM = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data-ember-0"},
         "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
namespaces = (f"test-{number}" for number in itertools.count())


@pytest.fixture(scope="module")
def programs():
    return conda_tools("kubernetes-api", "kubernetes-client=1.34", "kubernetes-server=1.34",
                       "kubernetes-helm", "etcd")


@pytest.fixture(scope="module")
def kubeconfig(programs, tmp_path_factory):
    directory, token, files = tmp_path_factory.mktemp("api"), secrets.token_hex(16), credentials()
    store, peers, api = (f"{HOST}:{port}" for port in free_ports(3))
    (directory / "tokens").write_text(f"{token},admin,1,system:masters\n")
    config = directory / "config"
    config.touch(0o600)
    config.write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
        "users": [{"name": "admin", "user": {"token": token}}],
        "clusters": [{"name": "test", "cluster": {
            "server": f"https://{api}", "certificate-authority": str(files / "ca.crt")}}]}))
    etcd = Process("etcd", programs / "etcd", "--unsafe-no-fsync",
                   f"--listen-client-urls=http://{store}", f"--listen-peer-urls=http://{peers}",
                   f"--advertise-client-urls=http://{store}")
    server = Process(
        "kube-apiserver", programs / "kube-apiserver", f"--etcd-servers=http://{store}",
        f"--bind-address={HOST}", f"--secure-port={api.split(':')[1]}",
        f"--advertise-address={HOST}", "--endpoint-reconciler-type=none",
        f"--tls-cert-file={files}/node.crt", f"--tls-private-key-file={files}/node.key",
        f"--token-auth-file={directory}/tokens", "--service-cluster-ip-range=10.63.0.0/24",
        "--service-account-issuer=test", f"--service-account-key-file={files}/node.crt",
        f"--service-account-signing-key-file={files}/node.key")
    with etcd, server:
        ready = programs / "kubectl", "--kubeconfig", config, "get", "--raw", "/readyz"
        wait_until(lambda: attempt(*ready).returncode == 0, "the API server", 180, server, 1)
        yield config


@pytest.fixture(scope="module")
def old_chart(tmp_path_factory):
    source = builds.previous_files(tmp_path_factory.mktemp("previous"), "deploy")
    return source / CHART.relative_to(REPOSITORY)


class Release:
    def __init__(self, programs, kubeconfig, directory):
        self.programs = programs
        self.directory = directory
        self.options = "--kubeconfig", kubeconfig, "--namespace", (namespace := next(namespaces))
        self.kubectl("create", "namespace", namespace)

    def kubectl(self, *words):
        return run(self.programs / "kubectl", *self.options, *words, HOME=str(self.directory))

    def attempt(self, verb, *words):
        return attempt(self.programs / "helm", *self.options, verb, "ember", *words,
                       HOME=str(self.directory))

    def helm(self, verb, *words):
        """Nothing runs the Jobs of the hooks here."""
        result = self.attempt(verb, *words, "--no-hooks")
        assert result.returncode == 0, result.stderr

    def refusal(self, verb, *words):
        result = self.attempt(verb, *words, "--no-hooks")
        assert result.returncode != 0
        return result.stderr

    def shape(self):
        """Pods, founders, their replicas and durability, and the spec that the hook would set."""
        spec = json.loads(self.kubectl("get", "statefulset/ember", "-o", "json"))["spec"]
        variables = {each["name"]: each.get("value")
                     for each in spec["template"]["spec"]["containers"][0]["env"]}
        assert "EMBER_PERSISTENCE" not in variables
        hooks = run(self.programs / "helm", *self.options, "get", "hooks", "ember")
        job = next(each for each in yaml.safe_load_all(hooks) if each and each["kind"] == "Job")
        words = job["spec"]["template"]["spec"]["containers"][0]["command"]
        shape = [int(words[words.index(name) + 1]) for name in ("--shards", "--replicas-per-shard")]
        return (spec["replicas"], len(variables["EMBER_FOUNDERS"].split(",")),
                int(variables["EMBER_REPLICAS_PER_SHARD"]), variables.get("EMBER_DURABILITY"),
                shape)


@pytest.fixture
def release(programs, kubeconfig, tmp_path):
    return Release(programs, kubeconfig, tmp_path)


@pytest.mark.parametrize("options", [["--reuse-values"], ["--reset-values"]])
def test_an_upgrade_keeps_the_former_defaults(release, old_chart, options):
    release.helm("install", old_chart)
    assert release.shape() == (6, 6, 1, None, [3, 1])
    for _ in range(2):
        release.helm("upgrade", CHART, *options)
        assert release.shape() == (6, 6, 1, "async", [3, 1])
    release.helm("upgrade", old_chart)
    assert release.shape() == (6, 6, 1, None, [3, 1])


def test_an_upgraded_release_can_get_two_replicas_but_no_other_founding(release, old_chart):
    release.helm("install", old_chart, "--set", "founding.shards=2,founding.replicasPerShard=0")
    release.helm("upgrade", CHART, "--reset-values", "--set", "replicasPerShard=2")
    assert release.shape() == (6, 2, 0, "async", [2, 2])
    assert "never change" in release.refusal("upgrade", CHART, "--set", "founding.shards=3")
    assert "emberctl config set durability=sync" in release.refusal(
        "upgrade", CHART, "--set", "durability=sync")


def test_a_new_install_on_kept_volumes_keeps_their_founding(release, old_chart, tmp_path):
    release.helm("install", old_chart)
    (tmp_path / "claim.json").write_text(json.dumps(CLAIM))
    release.kubectl("create", "--filename", tmp_path / "claim.json")
    release.helm("uninstall")
    assert "an earlier cluster" in release.refusal("install", CHART, "--set", "keyspace=databases")
    release.helm("install", CHART)
    assert release.shape() == (6, 6, 1, "async", [3, 1])


def test_without_volumes_a_new_install_has_the_new_defaults(release, old_chart):
    release.helm("install", old_chart)
    release.helm("uninstall")
    for verb in ("install", "upgrade"):
        release.helm(verb, CHART)
        assert release.shape() == (9, 9, 2, "sync", [3, 2])
    assert "founded with sync" in release.refusal("upgrade", CHART, "--set", "durability=async")
