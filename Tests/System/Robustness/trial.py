"""One run. Each round injects up to three overlapping faults, ends them, waits until the cluster
has recovered by itself, and checks the history. At the end, all lists are read and checked again.
"""

import collections
import contextlib
import pathlib
import random
import tempfile
import time

from Tests.System.Support.hosted import DEFAULT_LEASE_MS, HostedCluster
from Tests.System.Support.processes import REFUSALS, wait_until
from Tests.System.Support.tools import Failure, report
from Tests.System.Robustness.clients import Workload
from Tests.System.Robustness.events import (
    Watcher, check_delivery, check_events, has_caught_up, latest_events)
from Tests.System.Robustness.faults import KINDS, Scene, claim_victims, schedule
from Tests.System.Robustness.history import (
    Violation, by_list, check_history, check_jobs, check_progress)
from Tests.System.Robustness.keys import check_keys
from Tests.System.Robustness.losses import Fault, Harm, Round
from Tests.System.Robustness.recovery import Recovery

NODE_COUNT = 6
SPEC = "/v1/cluster/spec"
RECOVERY_SECONDS = 60
# The watcher pauses between its requests, so it gets this time for the last events.
WATCHER_LAG_SECONDS = 30
# These faults start an operation of the cluster, which may fail after it was accepted.
JOB_FAULTS = "move", "handover"


def member_addresses(shards):
    return [{node.address for node in members} for members in shards.values()]


def first_unmet(conditions):
    """Takes pairs of a description and a function. Describes the first that is false or refused."""
    for description, is_met in conditions:
        try:
            if not is_met():
                return description
        except REFUSALS as refusal:
            return f"{description} ({' '.join(str(refusal).split()):.300})"
    return None


class Trial:
    def __init__(self, program, mode, options, planted_bug=None):
        self.settings = mode
        self.mode = mode.in_effect()
        self.options = options
        self.title = (f"seed {options.seed}, {mode}, replicas {options.replicas}, "
                      f"keyspace {options.keyspace}")
        if planted_bug:
            self.title += f", with the planted bug {planted_bug}"
        self.names = [name for name in options.only or KINDS
                      if name != "move" or options.keyspace == "slots"]
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="ember-robustness-"))
        # A node would notice that flushed writes are missing, and refuse to serve its keys.
        # It is the check of the history that must find the planted bug.
        settings = {"repair_keys": True} if planted_bug else {}
        if mode.persistence:
            settings["persistence"] = mode.persistence
        self.cluster = HostedCluster(
            NODE_COUNT // (options.replicas + 1), options.replicas, program=program,
            keyspace=options.keyspace, durability=mode.durability, log_directory=self.directory,
            **settings)
        self.counts = collections.Counter()
        # The number of faults, by how many replicas their shard had.
        self.counts_by_replicas = collections.Counter()
        # The name of the fault, by the id of each of these operations that has not ended yet.
        self.jobs = {}
        self.successes = collections.Counter()
        self.allowances = []
        self.event_samples = []
        # The former primary of each failover that was no handover, by the id of its record.
        self.failovers = {}
        self.recoveries = []
        # Of the rounds that have ended with a raised lease, in milliseconds.
        self.raised_leases = []

    def run(self):
        report(self.title)
        with self.cluster as cluster:
            cluster.timeline.note(self.title)
            self.check_mode()
            self.nodes = {member["id"]: cluster.at(address)
                          for address, member in cluster.members().items()}
            self.workload = Workload(cluster.nodes, self.options.keyspace, self.options.seed)
            self.watcher = Watcher(cluster.nodes, self.options.seed)
            try:
                with self.workload, self.watcher:
                    self.event_samples.append(latest_events(cluster.nodes[0]))
                    self.await_recovery("the start")
                    self.play_rounds()
                    self.check_everything()
            except Failure as failure:
                cluster.timeline.note(f"FAILED {failure}")
                raise
            finally:
                self.save()

    def check_mode(self):
        """Nodes without a disk found an `async` cluster, so only they need other settings."""
        if self.settings == ("sync", "none"):
            self.cluster.configure(durability="sync", sync_without_replicas="auto")
            self.cluster.wait()
        if (found := self.cluster.get("/v1/cluster/config")["durability"]) != self.mode.durability:
            raise Failure(f"with {self.settings}, the durability of the cluster is {found}")

    def play_rounds(self):
        options, names = self.options, self.names
        if not names:
            raise Failure("the keyspace databases has no slots to move")
        for number, hand in zip(range(1, 2 * options.faults + 1), schedule(names, options.seed)):
            self.cluster.timeline.note(f"ROUND {number}, lists {list(self.workload.lists)}")
            report(f"round {number}, after {self.counts.total()} faults: {', '.join(hand)}")
            self.play_round(number, hand, random.Random(f"{options.seed} round {number}"))
            self.lower_lease()
            self.restore_replicas()
            if self.counts.total() >= options.faults:
                return
        raise Violation("progress", f"only {self.counts.total()} faults could be injected")

    def play_round(self, number, names, generator):
        def whole_scene():
            scene = Scene(self.cluster, generator)
            return scene.members and scene.leader and scene

        known_failovers = set(self.failovers)
        # These may be on the former lists, and show who is the primary if a fault comes at once.
        writes = list(self.workload.last_writes.values())
        scene = wait_until(whole_scene, "a leader", RECOVERY_SECONDS)
        faults = self.inject(names, scene)
        self.counts_by_replicas[len(scene.members) - 1] += len(faults)
        self.await_recovery(f"round {number} ({', '.join(names)})")
        operations = self.audit(self.workload.begin_new_lists())
        wait_until(self.collect_failovers, "the records of the failovers", RECOVERY_SECONDS)
        self.collect_jobs()
        shards = wait_until(self.cluster.shards, "the members of the shards", RECOVERY_SECONDS)
        served = collections.defaultdict(set)
        for write in writes + [each for each in operations if each.is_acknowledged_write]:
            served[write.node].add(write.tag)
        deposed = {node for key, node in self.failovers.items() if key not in known_failovers}
        played = Round(faults, served, deposed, time.monotonic(),
                       member_addresses(scene.shards), member_addresses(shards))
        for allowance in played.allowances(self.mode):
            self.cluster.timeline.note(str(allowance))
            self.allowances.append(allowance)
        self.check(operations)
        self.event_samples.append(latest_events(generator.choice(self.cluster.nodes)))
        # The watcher may not have reached the last sample yet.
        check_events(self.watcher.segments, self.event_samples[-2:])

    def check(self, operations):
        """Returns the number of lost elements of lists."""
        lost_count = check_history(operations, self.allowances, self.directory / "history.txt")
        check_keys(by_list(operations), self.allowances, self.mode)
        return lost_count

    def restore_replicas(self):
        """After a change of the spec, most rounds would have another number of replicas than the
        run has asked for. The autopilot goes back while the next rounds run."""
        def restore():
            if cluster.get(f"{SPEC}?consistency=linearizable")["replicas_per_shard"] != replicas:
                cluster.call("PATCH", SPEC, {"shards": shards, "replicas_per_shard": replicas})
                cluster.timeline.note(f"the spec has {shards} shards of {replicas + 1} again")
            return True

        cluster, replicas = self.cluster, self.options.replicas
        shards = NODE_COUNT // (replicas + 1) if cluster.keyspace == "slots" else 1
        wait_until(restore, "the former number of replicas in the spec", RECOVERY_SECONDS)

    def lower_lease(self):
        """By itself, the cluster would keep a raised lease for many minutes, and few rounds would
        try the default one. A maximum at the default lowers it at once."""
        def retried(request, what):
            return wait_until(request, what, RECOVERY_SECONDS)

        def set_maximum(milliseconds):
            retried(lambda: cluster.configure(max_lease_ms=milliseconds), "a new maximum lease")

        cluster = self.cluster
        if (length := retried(cluster.effective_lease_ms, "the lease")) == DEFAULT_LEASE_MS:
            return
        self.raised_leases.append(length)
        cluster.timeline.note(f"the lease of {length} ms is lowered")
        maximum = retried(lambda: cluster.get("/v1/cluster/config"), "the settings")["max_lease_ms"]
        set_maximum(DEFAULT_LEASE_MS)
        retried(lambda: cluster.effective_lease_ms() == DEFAULT_LEASE_MS, "the default lease")
        set_maximum(maximum)
        self.await_recovery("the lease was lowered")

    def inject(self, names, scene):
        """Returns the faults when they have ended. Those that could not begin do not count."""
        note, faults, taken = self.cluster.timeline.note, [], []
        with contextlib.ExitStack() as stack:
            for name in names:
                kind = KINDS[name]
                label, victims = claim_victims(name, scene, taken)
                if not victims:
                    continue
                if faults:
                    time.sleep(scene.random.choice((0, 0.05, 1)) * scene.random.random())
                addresses, began = {node.address for node in victims}, time.monotonic()
                note(f"FAULT {label} of {', '.join(sorted(addresses))}")
                # A kill would hide that a node has crashed by itself.
                self.cluster.check()
                scene.links.clear()
                try:
                    reply = stack.enter_context(kind.inject(scene, victims))
                except REFUSALS as refusal:
                    if kind.harm is not Harm.NONE:
                        raise
                    scene.note(f"it was refused: {refusal}")
                    continue
                faults.append(
                    Fault(kind.harm, addresses, began, time.monotonic(), tuple(scene.links)))
                self.counts[label] += 1
                if name in JOB_FAULTS:
                    self.jobs[reply["id"]] = name
            time.sleep(scene.duration())
            note("the faults end")
        return faults

    def await_recovery(self, title):
        recovery, note = Recovery(title, time.monotonic()), self.cluster.timeline.note
        first = len(self.workload.operations)

        def wait_for(conditions):
            deadline = time.monotonic() + RECOVERY_SECONDS
            while True:
                unmet = first_unmet(conditions())
                recovery.check_serving(self.workload.operations[first:], time.monotonic())
                if not unmet:
                    return
                if unmet != recovery.last_awaited:
                    recovery.last_awaited = unmet
                    note(f"waiting for {unmet}")
                self.cluster.check()
                if time.monotonic() > deadline:
                    raise Violation("progress", f"the recovery was given up at {recovery}")
                time.sleep(0.25)

        wait_for(self.conditions_of_wholeness)
        whole = time.monotonic()
        # The clients need a moment even in a sound cluster, which must not hide an earlier wait.
        with contextlib.suppress(Failure):
            wait_until(lambda: self.workload.has_written_since(whole), "writes", 1)
        wait_for(lambda: [("a write to each list", lambda: self.workload.has_written_since(whole)),
                          ("all replicas to catch up", self.have_replicas_caught_up)])
        self.recoveries.append(recovery)
        note(f"the cluster has recovered in {recovery}; the outage was {recovery.outage:.1f} s")

    def conditions_of_wholeness(self):
        """`emberctl wait` would also wait for impairments to expire, which takes much longer."""
        yield "the records of the failovers", self.collect_failovers
        for node in self.cluster.nodes:
            yield f"{node.address} to be ready", lambda node=node: node.read("/readyz") is not None
        yield "all replicas to be in sync", self.are_replicas_in_sync

    def are_replicas_in_sync(self):
        shards = self.cluster.get("/v1/shards?consistency=linearizable")["shards"]
        return all(replica in shard["in_sync_replica_ids"] and self.nodes[replica].is_linked()
                   for shard in shards if shard["slot_count"] for replica in shard["replica_ids"])

    def have_replicas_caught_up(self):
        """With `async`, a replica in sync may still lag after a partition, until TCP retransmits.
        The next round could then lose writes that none of its own faults explains."""
        return all(primary.ask("WAIT", len(replicas), 250) >= len(replicas)
                   for primary, *replicas in self.cluster.shards().values())

    def collect_failovers(self):
        """Also acknowledges them, because five failovers of a shard would block its next one."""
        for job in self.cluster.get(
                "/v1/failovers?page_size=20&consistency=linearizable")["operations"]:
            record = job.get("failover")
            if (job["state"] == "succeeded" and record["cause"] != "requested"
                    and job["id"] not in self.failovers):
                self.cluster.post(f"/v1/failovers/{job['id']}/acknowledge")
                self.failovers[job["id"]] = self.nodes[record["former_primary_id"]].address
        return True

    def collect_jobs(self):
        """If the node does not know of an operation yet, the next round asks again."""
        for job_id in list(self.jobs):
            with contextlib.suppress(*REFUSALS):
                state = self.cluster.get(f"/v1/operations/{job_id}")["state"]
                if state != "running":
                    self.successes[self.jobs.pop(job_id)] += state == "succeeded"

    def audit(self, lists):
        """Reads these lists, and returns all operations on them."""
        for number in lists:
            wait_until(lambda: self.workload.audit(number, self.cluster),
                       f"a read of list {number}", RECOVERY_SECONDS)
        return [each for each in self.workload.operations if each.list_number in lists]

    def check_everything(self):
        """A later fault may have damaged the lists of an earlier round."""
        operations = self.audit(range(self.workload.begin_new_lists().stop))
        self.workload.close()
        self.lost_count = self.check(operations)
        check_progress(operations, self.workload.kinds, least=2 * self.counts.total())
        self.collect_jobs()
        check_jobs(self.successes, [name for name in JOB_FAULTS if name in self.names],
                   self.counts.total())
        with contextlib.suppress(Failure):  # The checks below say what is wrong.
            wait_until(lambda: has_caught_up(self.watcher.reached, self.event_samples),
                       "the last event", WATCHER_LAG_SECONDS)
        self.event_count = check_events(self.watcher.segments, self.event_samples)
        check_delivery(self.event_count, self.watcher.reached, self.event_samples)

    def save(self):
        """After a failure, the cluster adds its logs, and its operations to the timeline."""
        operations = sorted(self.workload.operations, key=lambda operation: operation.called)
        files = {"operations.txt": operations, "events.txt": self.watcher.lines,
                 "timeline.txt": self.cluster.timeline.lines}
        for name, lines in files.items():
            with (self.directory / name).open("w") as file:
                file.writelines(f"{line}\n" for line in lines)

    def summary(self):
        def listed(counts):
            return ", ".join(f"{count:,} {name}" for name, count in sorted(counts.items()))

        operations = collections.Counter(
            each.kind for each in self.workload.operations if each.has_succeeded)
        worst = max(self.recoveries, key=lambda each: each.outage)
        return "\n  ".join((
            f"{self.title}: no violation",
            f"{self.counts.total()} faults: {listed(self.counts)}",
            "the shard that they aimed at had " + ", ".join(
                f"{replicas} replicas in {count}"
                for replicas, count in sorted(self.counts_by_replicas.items())),
            " and ".join(f"{self.successes[name]} of {self.counts[name]} {name}s"
                         for name in JOB_FAULTS) + " have succeeded",
            f"{len(self.failovers)} failovers",
            f"{len(self.raised_leases)} rounds ended with a raised lease; the longest lease was "
            f"{max(self.raised_leases, default=DEFAULT_LEASE_MS):,} ms",
            f"with all faults ended, a shard took no write for at most {worst.outage:.1f} s, "
            f"after {worst.title}",
            f"the longest recovery took {max(self.recoveries, key=lambda each: each.seconds)}",
            f"{operations.total():,} successful operations: {listed(operations)}",
            f"{self.lost_count:,} writes lost where the mode allows it",
            f"{self.event_count:,} events compared, with {len(self.watcher.segments) - 1} gaps"))
