"""Programs stop the nodes that a maintenance grants them, while clients write.

They stop them with SIGKILL, so every handover is the work of the maintenance.
"""

import collections
import contextlib
import json
import os
import pathlib
import pty
import random
import subprocess
import threading
import time

import pytest

from Tests.System.Support.processes import REFUSALS, Repeater, end, entered, wait_until
from Tests.System.Support.resp import SLOTS, tags
from Tests.System.Support.servers import DEFAULT_TIMINGS, Problem, credentials, with_tls, with_token
from Tests.System.Support.tools import REPOSITORY, attempt, prepared, product, report
from Tests.System.Support.workloads import lossless_writes
from Tests.System.Support.zones import ZONES, ZonedCluster, zone_of

SCRIPTS = 20
# In seconds: the longest wait of a client. The second allows for a debug build on a busy machine.
HANDOVER_BAR, SMALL_HANDOVER_BAR = 0.5, 10


class RestartingCluster(ZonedCluster):
    """It has a spec, and any of its nodes may be down."""

    def launch(self):
        super().launch()
        self.specify(replicas_per_shard=self.replicas_per_shard, repair_wait_ms=60_000)
        self.await_shape()
        # The first voters are chosen in a hurry, so one zone may have the majority for a while.
        wait_until(self.can_lose_any_zone, "the votes are spread over the zones", 60, self)
        self.groups = list(self.shards().values())

    def can_lose_any_zone(self):
        votes = collections.Counter(
            node["zone"] for node in self.members().values() if node["raft_role"] == "voter")
        return 2 * max(votes.values()) < votes.total()

    def kill(self, nodes):
        """Each shard must keep the processes that its writes need."""
        end(nodes)
        counts = [sum(node.child is not None for node in group) for group in self.groups]
        has_floor_of_two = self.durability != "async" and self.replicas_per_shard >= 2
        assert min(counts) >= (2 if has_floor_of_two else 1), counts

    def call(self, method, path, body=None):
        """Asks any node, and another one if that does not answer or says "try again"."""
        deadline = time.monotonic() + 60
        while True:
            try:
                return random.choice(self.nodes).call(method, path, body)
            except (*REFUSALS, json.JSONDecodeError) as error:
                is_final = isinstance(error, Problem) and error.status not in (503, 504)
                if is_final or time.monotonic() > deadline:
                    raise
            time.sleep(0.05)

    def get(self, path):
        return self.call("GET", path)

    def maintenances(self):
        """The oldest first."""
        self.nodes[0].get("/v1/cluster?consistency=linearizable")
        page = self.nodes[0].get("/v1/maintenance_windows?page_size=1000")
        return page["maintenance_windows"][::-1]


class FailoverWatch(Repeater):
    """Collects the failovers, because the cluster keeps only the latest operations."""

    def __init__(self, cluster):
        super().__init__(pause=1)
        self.cluster = cluster
        self.records = {}

    def step(self):
        self.records |= {job["id"]: job for job in self.cluster.get("/v1/failovers")["operations"]}


@pytest.fixture
def served(pytestconfig):
    """`with served(cluster)`: in the block each shard takes writes, except during a handover."""
    is_small = pytestconfig.option.small
    bar = SMALL_HANDOVER_BAR if is_small else HANDOVER_BAR

    @contextlib.contextmanager
    def watching(cluster):
        owners = cluster.owners()
        keys = [tags(SLOTS)[owners.index(node)].strip("{}") for node in cluster.primaries()]
        with FailoverWatch(cluster) as watch:
            with lossless_writes(cluster, keys=keys, timeout=30) as ledgers:
                yield
        watch.step()
        refusals = {text.split()[0] for ledger in ledgers for text in ledger.refusals}
        report(f"{len(watch.records)} handovers; the clients' errors began with {sorted(refusals)}")
        assert [job for job in watch.records.values()
                if "failover" in job and job["failover"]["mode"] != "graceful"] == []
        assert max(ledger.longest_wait for ledger in ledgers) <= bar
        assert "NOREPLICAS" not in refusals

    return watching


# --- Scripts that race --------------------------------------------------------------------------


class Script(Repeater):
    """Asks for a node, two nodes or a zone, kills them, and starts them again. Every second script
    ends its maintenance right after the kill, when the cluster may not have noticed that yet."""

    def __init__(self, cluster, locks, number, rounds, seed):
        super().__init__(pause=0.05)
        self.cluster = cluster
        # A node's lock is held from its kill to its start.
        self.locks = locks
        self.owner = f"script-{number}"
        self.is_hasty = number % 2 == 1
        self.dice = random.Random(f"{seed} {number}")
        self.rounds_left = rounds
        self.kills = 0

    def step(self):
        if self.rounds_left:
            self.restart(*self.choose())
            self.rounds_left -= 1

    def choose(self):
        """A scope that the cluster can do without when all other nodes are up, and its nodes."""
        first = self.dice.choice(self.cluster.nodes)
        zone = [node for node in self.cluster.nodes if zone_of(node) == zone_of(first)]
        kind = self.dice.random()
        if kind < 0.15:
            return {"zone": zone_of(first)}, zone
        nodes = self.dice.sample(zone, min(2, len(zone))) if kind < 0.3 else [first]
        return {"node_ids": [node.address for node in nodes]}, nodes

    def restart(self, scope, nodes):
        request = scope | {"owner": self.owner, "end_on_restart": not self.is_hasty}
        granted = {"state": "waiting"}
        while granted["state"] == "waiting":
            if self.is_stopping:
                return
            try:
                granted = self.cluster.post("/v1/maintenance_windows?wait=5s", request)
            except Problem as problem:
                # A waiting window is cancelled when another script has restarted its nodes.
                if self.is_hasty or "operation_cancelled" not in str(problem):
                    raise
        assert (granted["state"], len(granted["node_ids"])) == ("granted", len(nodes))
        path = f"/v1/maintenance_windows/{granted['id']}"
        with contextlib.ExitStack() as held:
            # A hasty script may have left a node down. That one starts it too.
            victims = [node for node in nodes if self.locks[node].acquire(blocking=False)]
            for node in victims:
                held.callback(self.locks[node].release)
            self.cluster.kill(victims)
            self.kills += len(victims)
            if self.is_hasty:
                self.cluster.call("DELETE", path)
            time.sleep(self.dice.choice([0, 0.2, 1]))
            for node in victims:
                node.start()
        if len(victims) < len(nodes):
            self.cluster.call("DELETE", path)
        path += "?consistency=linearizable"
        wait_until(lambda: self.cluster.get(path)["state"] == "ended",
                   f"the end of the maintenance of {self.owner}", 120, interval=0.2)


@pytest.mark.parametrize("durability, replicas", [("sync", 2), ("sync", 1), ("async", 1)])
def test_scripts_race_for_maintenances_and_kill_what_they_get(
        durability, replicas, served, size, pytestconfig):
    option, rounds = pytestconfig.option, size(10, 1)
    timeouts = None if option.small else DEFAULT_TIMINGS
    with RestartingCluster(replicas=replicas, durability=durability, timeouts=timeouts) as cluster:
        locks, began = {node: threading.Lock() for node in cluster.nodes}, time.monotonic()
        with served(cluster):
            with entered(Script(cluster, locks, number, rounds, option.seed)
                         for number in range(SCRIPTS)) as scripts:
                wait_until(lambda: any(script.error for script in scripts)
                           or not any(script.rounds_left for script in scripts),
                           "each script has had its turns", 400 * rounds)
            report(f"{SCRIPTS * rounds} maintenances and {sum(s.kills for s in scripts)} kills in "
                   f"{time.monotonic() - began:.0f} s")
            cluster.await_health()
        assert all(map(cluster.is_equal, cluster.shards()))
        assert cluster.steps("membership") == {}


# --- Rolling restarts ---------------------------------------------------------------------------


class Supervisor(Repeater):
    """Stands in for systemd. Its `systemctl restart ember@PORT…` returns when the nodes start.

    It starts nodes only a second after the last kill. Real nodes start on machines of their own.
    Here, eight starts would take all cores from the nodes whose reaction to the kills is measured.
    """

    def __init__(self, cluster, directory):
        super().__init__(pause=0.02)
        self.last_kill = 0
        self.cluster = cluster
        self.directory = directory
        self.restarts = []
        self.program = directory / "systemctl"
        self.program.write_text(
            f'#!/bin/bash\ncd {directory}\nshift\ntouch "$@"\n'
            'for unit; do while [[ -e $unit ]]; do sleep 0.05; done; done\n')
        self.program.chmod(0o755)

    def step(self):
        for node in self.cluster.nodes:
            request = self.directory / f"ember@{node.port}"
            if not request.exists():
                continue
            if node.child:
                self.cluster.kill([node])
                self.last_kill = time.monotonic()
            elif time.monotonic() - self.last_kill > 1:
                node.start()
                self.restarts.append(node)
                request.unlink()


def primaries_by_zone(cluster):
    counts = collections.Counter(map(zone_of, cluster.primaries()))
    return [counts[zone] for zone in ZONES]


def test_three_zones_restart_in_three_waves(served, pytestconfig, tmp_path):
    shards = 3 if pytestconfig.option.small else 8
    cluster = RestartingCluster(shards=shards, replicas=2)
    with cluster, Supervisor(cluster, tmp_path) as supervisor, served(cluster):
        began = time.monotonic()
        cluster.emberctl("rolling-restart", "--yes", "--exec",
                         f"{supervisor.program} restart ember@$NODE_PORT")
        ended = time.monotonic()
        # The waves are planned again if the young cluster is still choosing its voters.
        waves = [wave for wave in cluster.maintenances() if wave["state"] != "cancelled"]
        assert [(wave["state"], len(wave["node_ids"])) for wave in waves] == [("ended", shards)] * 3
        assert collections.Counter(supervisor.restarts) == collections.Counter(cluster.nodes)
        after_waves = primaries_by_zone(cluster)
        cluster.await_shape(60)
        counts, seconds = primaries_by_zone(cluster), time.monotonic() - ended
        report(f"{len(cluster.nodes)} nodes have restarted in {ended - began:.0f} s; the zones had "
               f"{after_waves} primaries then, and {counts} after {seconds:.0f} s")
        assert max(counts) - min(counts) <= 1 and seconds <= 60
        cluster.assert_quiet()


@contextlib.contextmanager
def rolling_restart_at_prompt(cluster, supervisor, log):
    """Gives a function that confirms the plan. The restart must succeed after the block."""
    terminal, its_end = pty.openpty()
    words = [product("emberctl"), "rolling-restart", "--timeout", "60s", "--exec",
             f"{supervisor.program} restart ember@$NODE_PORT"]
    environment = os.environ | {"EMBER_ENDPOINTS": cluster.nodes[0].url}
    with (log.open("w") as output,
          subprocess.Popen(words, stdin=its_end, stdout=output, stderr=output,
                           env=environment) as emberctl):
        try:
            wait_until(lambda: "Apply this plan?" in log.read_text(), "the prompt", 30)
            yield lambda: os.write(terminal, b"y\n")
            assert emberctl.wait(240) == 0, log.read_text()
        finally:
            emberctl.kill()
            os.close(terminal)
            os.close(its_end)


def ids_with_raft_role(cluster, *roles):
    return {node["id"] for node in cluster.members().values() if node["raft_role"] in roles}


def give_majority_of_votes(cluster, candidates):
    """Raises the number of voters from three to five. One of the candidates must vote already."""
    voters = ids_with_raft_role(cluster, "voter")
    chosen = candidates & voters | set(sorted(candidates - voters)[:2])
    for node_id in chosen:
        cluster.call("PUT", f"/v1/nodes/{node_id}/voting", {"voting": "prefer"})
    wait_until(lambda: chosen <= ids_with_raft_role(cluster, "voter", "learner"), "standbys", 60)
    cluster.configure(voters="5")
    wait_until(lambda: chosen <= ids_with_raft_role(cluster, "voter"), "the new voters", 60)


@pytest.mark.parametrize("moment", ["at the prompt", "while the first wave waits"])
def test_a_rolling_restart_plans_again_when_the_voters_change(moment, tmp_path):
    log = tmp_path / "emberctl.log"
    with (RestartingCluster(shards=6, replicas=1) as cluster,
          Supervisor(cluster, tmp_path) as supervisor):
        cluster.configure(voters="3")
        wait_until(lambda: len(ids_with_raft_role(cluster, "voter")) == 3
                   and cluster.can_lose_any_zone(), "three voters", 60)
        cluster.await_shape()
        plan = cluster.emberctl("rolling-restart", "--exec", "true", "--dry-run", "-o", "json")
        first_wave = set(json.loads(plan)["waves"][0])

        with rolling_restart_at_prompt(cluster, supervisor, log) as confirm:
            if moment == "at the prompt":
                give_majority_of_votes(cluster, first_wave)
                confirm()
            else:
                # Another client holds a node of the first wave.
                held = min(first_wave - ids_with_raft_role(cluster, "voter"))
                other = cluster.post("/v1/maintenance_windows?wait=60s", {"node_ids": [held]})
                confirm()
                wait_until(lambda: len(cluster.maintenances()) == 4, "three waves wait", 30)
                give_majority_of_votes(cluster, first_wave - {held})
                wait_until(lambda: "planned again" in log.read_text(), "a new plan", 30)
                cluster.call("DELETE", f"/v1/maintenance_windows/{other['id']}")

        assert "planned again" in log.read_text()
        assert {each["state"] for each in cluster.maintenances()} <= {"ended", "cancelled"}
        assert collections.Counter(supervisor.restarts) == collections.Counter(cluster.nodes)


@pytest.fixture(scope="module")
def ansible_playbook():
    return prepared('ensure_python_tools "$1" venv-ansible; command -v ansible-playbook',
                    pathlib.Path(__file__).with_name("ansible.txt"))


def test_the_ansible_playbook(ansible_playbook, served, tmp_path):
    """Each zone is a machine with two nodes. They have TLS, and the token is an operator's."""
    settings = with_token() | with_tls()
    with (RestartingCluster(shards=2, replicas=2, **settings) as cluster,
          Supervisor(cluster, tmp_path) as supervisor):
        machines = {zone: [node for node in cluster.nodes if zone_of(node) == zone]
                    for zone in ZONES}
        (inventory := tmp_path / "inventory.json").write_text(json.dumps({"ember": {
            "hosts": {zone: {"ember_ports": [node.port for node in nodes]}
                      for zone, nodes in machines.items()},
            "vars": {"ember_host": "127.0.0.1", "ember_ca_file": str(credentials() / "ca.crt"),
                     "ansible_connection": "local", "ansible_become": False,
                     "ansible_python_interpreter": "{{ ansible_playbook_python }}"}}}))
        operator_token = cluster.make_token("ansible", "operator")

        def play(*options, token=operator_token):
            return attempt(
                ansible_playbook, "--inventory", inventory, *options,
                REPOSITORY / "deploy/ansible/rolling-restart.yml", EMBER_TOKEN=token,
                PATH=f"{tmp_path}:{os.environ['PATH']}", LC_ALL="C.UTF-8",
                ANSIBLE_HOME=str(tmp_path / "home"), ANSIBLE_PIPELINING="true")

        def assert_fails(text, *options, **token):
            result = play(*options, **token)
            assert result.returncode != 0 and text in result.stdout, result.stdout + result.stderr
            assert supervisor.restarts == []

        assert_fails("unauthenticated", token="wrong")

        # Behind another maintenance it gives up, and leaves no request behind.
        other = cluster.post("/v1/maintenance_windows?wait=60s", {"zone": ZONES[-1]})
        assert_fails("No maintenance window was granted", "--extra-vars", "ember_timeout=1")
        assert [each["state"] for each in cluster.maintenances()] == ["granted", "cancelled"]
        cluster.call("DELETE", f"/v1/maintenance_windows/{other['id']}")

        # After a restart that has failed, a run with the same owner goes on with its maintenance.
        owner = ("--extra-vars", "ember_owner=nightly")
        assert_fails("non-zero return code", *owner, "--extra-vars", "ember_restart_command=false")
        with served(cluster):
            result = play(*owner)
            assert result.returncode == 0, result.stdout + result.stderr
        assert [(each["state"], set(each["node_ids"])) for each in cluster.maintenances()[2:]] == [
            ("ended", {node.id for node in nodes}) for nodes in machines.values()]
        assert collections.Counter(supervisor.restarts) == collections.Counter(cluster.nodes)
