"""Redis Sentinel and a cluster go through the same story. After each step, one Sentinel port of
each must give the same replies, and must have published the same events.

Both have five machines with a Sentinel port. Machine 0 starts as the primary, and machine 1 as its
replica. The test observes machine 4, which holds no keys and never fails.
"""

import collections
import fnmatch
import os
import re
import typing

import pytest

from Tests.System.Support.cluster import Cluster, Group
from Tests.System.Support.processes import HOST, end, free_ports, wait_until
from Tests.System.Support.resp import Connection, Refusal
from Tests.System.Support.servers import Peer, PeerSentinel
from Tests.System.Support.tools import REPOSITORY

NAME = "mymaster"
MACHINES, QUORUM, OBSERVED, NEWCOMER = 5, 3, 4, 5


class Step(typing.NamedTuple):
    """An action, and the state of the machines after it."""

    action: str | None
    machine: int | None
    primary: int
    replicas: set
    down: set = frozenset()


STORY = {
    "start": Step(None, None, primary=0, replicas={1}),
    "handover": Step("hand_over", OBSERVED, primary=1, replicas={0}),
    "primary crashes": Step("kill", 1, primary=0, replicas=set(), down={1}),
    "former primary returns": Step("restart", 1, primary=0, replicas={1}),
    "replica dies": Step("kill", 1, primary=0, replicas=set(), down={1}),
    "last copy dies": Step("kill", 0, primary=0, replicas=set(), down={0, 1}),
    "last copy returns": Step("restart", 0, primary=0, replicas=set(), down={1}),
    "replica returns": Step("restart", 1, primary=0, replicas={1}),
    "replica joins": Step("join", NEWCOMER, primary=0, replicas={1, NEWCOMER}),
    "replica leaves": Step("remove", NEWCOMER, primary=0, replicas={1}, down={NEWCOMER}),
}
ACTIONS_THAT_SYNC = "hand_over", "restart", "join"
QUESTIONS = [
    "PING", "ROLE", "GET key", f"SENTINEL CKQUORUM {NAME}", "SENTINEL NONSENSE", "SENTINEL MASTER",
    f"SENTINEL GET-MASTER-ADDR-BY-NAME {NAME}",
    *(f"SENTINEL {word} unknown" for word in (
        "GET-MASTER-ADDR-BY-NAME", "MASTER", "REPLICAS", "SENTINELS", "CKQUORUM", "FAILOVER")),
]
# These share one connection.
SESSION = [
    "CLIENT GETREDIR", "CLIENT TRACKINGINFO", "CLIENT TRACKING ON OPTIN", "CLIENT CACHING YES",
    "CLIENT TRACKING OFF", "CLIENT TRACKING MAYBE", "CLIENT NO-EVICT ON", "CLIENT REPLY ON",
    "COMMAND GETKEYS GET key", "COMMAND GETKEYSANDFLAGS PING text", "ACL WHOAMI", "ACL GENPASS 0",
    "ACL CAT nonsense",
]


# --- The two systems ----------------------------------------------------------------------------


class System:
    """Subclasses have `servers`, and the `ports` of their sentinels, in the order of machines."""

    def ask(self, *words, machine=OBSERVED):
        with Connection(self.ports[machine]) as connection:
            return decoded(connection.attempt(*words))

    def records(self, *words):
        with Connection(self.ports[OBSERVED]) as connection:
            return [fields(record) for record in decoded(connection("SENTINEL", *words))]

    def hand_over(self, machine):
        assert self.ask("SENTINEL", "FAILOVER", NAME, machine=machine) == "OK"

    def kill(self, machine):
        end(self.processes(machine))

    def restart(self, machine):
        for process in self.processes(machine):
            process.start()
            process.await_start()

    def has_reached(self, step):
        replicas, sentinels = (
            [record for record in self.records(kind, NAME) if "s_down" not in record["flags"]]
            for kind in ("REPLICAS", "SENTINELS"))
        primary, = self.records("MASTERS")
        flags = primary["flags"]
        return (int(primary["port"]) == self.servers[step.primary].port
                and ("o_down" in flags if step.primary in step.down else flags == "master")
                and {(int(one["port"]), one["flags"], one["master-link-status"])
                     for one in replicas}
                == {(self.servers[machine].port, "slave", "ok") for machine in step.replicas}
                and sum("disconnected" not in one["flags"] for one in sentinels)
                == len(sentinels) == len(self.ports) - len(step.down) - 1)

    def anonymous(self, reply):
        """Replaces ports and ids by words that are the same in both systems."""
        if isinstance(reply, list):
            return [self.anonymous(item) for item in reply]
        if not isinstance(reply, str):
            return reply
        names = {str(server.port): f"server{number}" for number, server in self.servers.items()}
        names |= {str(port): f"sentinel{number}" for number, port in enumerate(self.ports)}
        return re.sub(r"\w+", lambda word: names.get(word[0], word[0]),
                      re.sub(r"\b[0-9a-f]{40}\b", "id", reply))


class Real(System, Group):
    def launch(self):
        self.servers, self.sentinels, self.ports = {}, [], []
        self.add_server(0)
        self.add_server(1, replicaof=f"{HOST} {self.servers[0].port}")
        for machine in range(MACHINES):
            self.add_sentinel(machine)

    def add_server(self, machine, **settings):
        self.servers[machine] = Peer(os.environ["REDIS"], cluster_enabled="no", **settings)
        self.start_all([self.servers[machine]])

    def add_sentinel(self, machine):
        # Only the observed sentinel can reach its quorum, so that it leads every failover.
        sentinel = PeerSentinel(self.servers[0], quorum=QUORUM if machine == OBSERVED else 99)
        self.start_all([sentinel])
        sentinel.ask("SENTINEL", "SET", NAME, "down-after-milliseconds", 3_000)
        sentinel.ask("SENTINEL", "DEBUG", "INFO-PERIOD", 1_000, "PUBLISH-PERIOD", 500)
        self.sentinels.append(sentinel)
        self.ports.append(sentinel.port)

    def processes(self, machine):
        return self.servers[machine], self.sentinels[machine]

    def join(self, machine):
        self.add_server(machine, replicaof=f"{HOST} {self.servers[0].port}")
        self.add_sentinel(machine)

    remove = System.kill

    def await_step(self, step):
        wait_until(lambda: self.has_reached(step), f"Sentinel reports {step}", 60, self)


class Ours(System):
    def __init__(self, cluster):
        self.cluster = cluster
        self.servers = dict(enumerate(cluster.nodes))
        self.ports = [port for _, port in cluster.sentinels()]

    def processes(self, machine):
        return [self.servers[machine]]

    def join(self, machine):
        node, = self.cluster.add_blank(1)
        self.servers[machine] = node
        self.ports.append(node.sentinel[1])
        self.cluster.join(node)
        self.cluster.emberctl("node", "replicate", node.address, self.servers[0].address, "--yes")

    def remove(self, machine):
        self.cluster.emberctl("node", "remove", self.servers[machine].address, "--yes")
        self.kill(machine)

    def await_step(self, step):
        def has_settled():
            # A node that is only suspected is still listed.
            return (self.has_reached(step)
                    and all(one["flags"] == "sentinel" for one in self.records("SENTINELS", NAME))
                    and self.ask("SENTINEL", "CKQUORUM", NAME).startswith("OK"))

        wait_until(has_settled, f"the node reports {step}", 60, self.cluster)
        if not step.down:
            self.cluster.await_health()


# --- What a client sees -------------------------------------------------------------------------


def decoded(reply):
    if isinstance(reply, list):
        return [decoded(item) for item in reply]
    if isinstance(reply, Refusal):
        return f"-{reply}"
    return reply.decode() if isinstance(reply, bytes) else reply


def fields(record):
    return dict(zip(record[::2], record[1::2]))


class Observation:
    """The replies after a step, and the events since the step before."""

    def __init__(self, system, subscriber):
        def ask(question):
            return system.anonymous(system.ask(*question.split()))

        self.events = []
        while subscriber.can_read(timeout=0.5):
            self.events.append(" ".join(system.anonymous(decoded(subscriber.read_response()))[2:]))
        self.replies = {question: ask(question) for question in QUESTIONS}
        self.commands = {name.upper() for name in ask("COMMAND LIST")}
        with Connection(system.ports[OBSERVED]) as connection:
            self.session = [decoded(connection.attempt(*line.split())) for line in SESSION]
        self.hello = fields(ask("HELLO"))
        self.info = dict(re.findall(r"(\w+):(.*)\r", ask("INFO sentinel")))
        lists = {"MASTER": [ask(f"SENTINEL MASTER {NAME}")], "MASTERS": ask("SENTINEL MASTERS")}
        for kind in ("REPLICAS", "SLAVES", "SENTINELS"):
            lists[kind] = ask(f"SENTINEL {kind} {NAME}")
        self.records = {(kind, record["port"]): record
                        for kind, records in lists.items() for record in map(fields, records)}


def observe_story(system):
    observations = {}
    system.await_step(STORY["start"])
    with Connection(system.ports[OBSERVED]) as subscriber:
        subscriber("PSUBSCRIBE", "*")
        for title, step in STORY.items():
            if step.action:
                getattr(system, step.action)(step.machine)
            system.await_step(step)
            observations[title] = Observation(system, subscriber)
    return observations


@pytest.fixture(scope="module")
def real_story():
    if "REDIS" not in os.environ:
        pytest.skip("REDIS names no redis-server 8.8")
    with Real() as system:
        return observe_story(system)


@pytest.fixture(scope="module")
def our_story():
    with Cluster(1, 1, ports=free_ports(MACHINES), keyspace="databases",
                 has_sentinels=True) as cluster:
        return observe_story(Ours(cluster))


# --- The allowed differences. The manual gives the reason for each. -----------------------------

# Both systems have these fields, but their values are not compared.
OWN_VALUES = {
    "link-pending-commands", "last-ping-sent", "last-ok-ping-reply", "last-ping-reply",
    "last-hello-message", "info-refresh", "role-reported-time", "s-down-time", "o-down-time",
    "master-link-down-time", "slave-repl-offset", "voted-leader", "voted-leader-epoch",
    "config-epoch", "down-after-milliseconds", "failover-timeout", "parallel-syncs",
}
OWN_VALUES_OF_DEAD_REPLICA = {"runid", "master-host", "master-port", "master-link-status"}
MEMBER_COUNTS = {"num-slaves", "num-other-sentinels"}
MISSING_FLAGS = {"master_down", "failover_in_progress"}
MISSING_EVENTS = {
    "+new-epoch", "+try-failover", "+vote-for-leader", "+elected-leader", "+selected-slave",
    "+promoted-slave", "+failover-*", "-failover-*", "+role-change", "-role-change",
    "+convert-to-slave", "+reboot",
}
# The beginning of the reply that must be equal. An explanation follows it.
OWN_WORDING = {"GET key": "-ERR unknown command",
               f"SENTINEL CKQUORUM {NAME}": r"OK \d+ usable Sentinels\."}
# The commands of Sentinel that the port refuses, and those that only the port has.
REFUSED_SUBCOMMANDS = {
    "SENTINEL": "CONFIG DEBUG FLUSHCONFIG INFO-CACHE IS-MASTER-DOWN-BY-ADDR MONITOR PENDING-SCRIPTS"
                " REMOVE RESET SET SIMULATE-FAILURE".split(),
    "ACL": "DELUSER DRYRUN GETUSER LIST LOAD LOG SAVE SETUSER USERS".split(),
    "CLIENT": "KILL LIST PAUSE UNBLOCK UNPAUSE".split(),
}
REFUSED_COMMANDS = {"PUBLISH", "SHUTDOWN"}
ADDED_COMMANDS = {"QUIT", "RESET"}
VALKEY_SPELLINGS = {"SENTINEL|GET-PRIMARY-ADDR-BY-NAME", "SENTINEL|PRIMARY", "SENTINEL|PRIMARIES"}


def comparable_fields(record, step):
    """The fields in their order, without the values that may differ."""
    flags = record["flags"].split(",")
    ignored = set(OWN_VALUES)
    if {"s_down", "slave"} <= set(flags):
        ignored |= OWN_VALUES_OF_DEAD_REPLICA
    if step.action == "remove":
        ignored |= MEMBER_COUNTS
    record = record | {"flags": [flag for flag in flags if flag not in MISSING_FLAGS]}
    return [(name, None if name in ignored else value) for name, value in record.items()]


def comparable_events(events, title):
    """The channels for each payload, in their order. The order between payloads is up to timing."""
    channels = collections.defaultdict(list)
    for event in events:
        channel, payload = re.sub(r" #quorum \d+/\d+$", "", event).split(" ", 1)
        if any(fnmatch.fnmatch(channel, pattern) for pattern in MISSING_EVENTS):
            continue
        if title == "primary crashes":
            # A failover can end before the observed node takes the machine for dead.
            if payload.startswith("master ") and channel in ("+sdown", "+odown"):
                continue
            if payload.startswith("sentinel "):
                payload = payload.partition(" @ ")[0]
        channels[payload].append(channel)
        # A replica is down until it is in sync with its primary.
        is_syncing = payload.startswith("slave ") and STORY[title].action in ACTIONS_THAT_SYNC
        if is_syncing and channels[payload][-2:] == ["+sdown", "-sdown"]:
            del channels[payload][-2:]
    return {payload: names for payload, names in channels.items() if names}


def test_the_manual_names_each_allowed_difference():
    page = (REPOSITORY / "deploy/docs/sentinel.md").read_text()
    section = page.partition("# Differences from Redis Sentinel\n")[2].partition("\n#")[0]
    allowed = (OWN_VALUES | OWN_VALUES_OF_DEAD_REPLICA | MEMBER_COUNTS | MISSING_FLAGS
               | MISSING_EVENTS | REFUSED_COMMANDS | ADDED_COMMANDS)
    assert not allowed - set(re.findall(r"`([^`]+)`", section))
    for command, subcommands in REFUSED_SUBCOMMANDS.items():
        assert f"| `{command}` | `{'`, `'.join(subcommands)}` |" in section


def test_commands_are_those_of_sentinel(real_story, our_story):
    real, ours = real_story["start"].commands, our_story["start"].commands
    assert real - ours == REFUSED_COMMANDS | {
        f"{command}|{name}" for command, names in REFUSED_SUBCOMMANDS.items() for name in names}
    assert ours - real == ADDED_COMMANDS | VALKEY_SPELLINGS


@pytest.mark.parametrize("title", STORY)
def test_replies_are_those_of_sentinel(real_story, our_story, title):
    real, ours = real_story[title], our_story[title]
    for question, reply in real.replies.items():
        if pattern := OWN_WORDING.get(question):
            assert ours.replies[question].startswith(re.match(pattern, reply)[0])
        else:
            assert ours.replies[question] == reply, question
    assert ours.session == real.session
    assert ours.hello == real.hello | {name: ours.hello[name] for name in ("id", "version")}
    info = dict(real.info)
    if STORY[title].action == "remove":
        info["master0"] = real_story["start"].info["master0"]
    assert ours.info == info


@pytest.mark.parametrize("title", STORY)
def test_fields_are_those_of_sentinel(real_story, our_story, title):
    real, ours, step = real_story[title].records, our_story[title].records, STORY[title]
    unlisted = {f"sentinel{machine}" for machine in step.down}
    if step.action == "remove":
        unlisted.add(f"server{step.machine}")
    assert set(ours) == {(kind, port) for kind, port in real if port not in unlisted}
    for key, record in ours.items():
        assert comparable_fields(record, step) == comparable_fields(real[key], step), key


@pytest.mark.parametrize("title", STORY)
def test_events_are_those_of_sentinel(real_story, our_story, title):
    real, ours = real_story[title].events, our_story[title].events
    assert comparable_events(ours, title) == comparable_events(real, title), ours
