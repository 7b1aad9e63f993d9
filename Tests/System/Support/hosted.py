"""A cluster as users run it: a machine for each node, three zones, a spec, default settings."""

import contextlib
import json
import pathlib
import tempfile
import time

from Tests.System.Support.cluster import SHARDS
from Tests.System.Support.machines import Machine
from Tests.System.Support.processes import REFUSALS, Repeater, wait_until
from Tests.System.Support.resp import load
from Tests.System.Support.servers import DEFAULT_TIMINGS
from Tests.System.Support.tools import report
from Tests.System.Support.zones import ZonedCluster

DEFAULT_LEASE_MS = 1_500
# In seconds.
DEFAULT_REPAIR_WAIT = 60
VALUE = b"x" * 5_000


def write_megabytes(primary, tag, megabytes, *options):
    """Writes keys with this hash tag, and returns their number. `options` are those of SET."""
    count = megabytes * 1_000_000 // len(VALUE)
    load(primary, ([b"SET", f"{{{tag}}}bulk:{number}".encode(), VALUE, *options]
                   for number in range(count)), batch=100)
    return count


class Timeline(Repeater):
    """Records when each finding appears and ends, because many are gone when a test fails."""

    def __init__(self, cluster):
        super().__init__(pause=1)
        self.cluster = cluster
        self.current = {}
        self.lines = []

    def note(self, text):
        self.lines.append(f"{time.strftime('%T', time.gmtime())} {text}")

    def step(self):
        # A node that is killed in the middle of its headers seems to send an empty body.
        with contextlib.suppress(*REFUSALS, json.JSONDecodeError):
            found = {f"{each['code']} {each['subject']}": each for each in self.cluster.findings()}
            for name in self.current.keys() - found.keys():
                self.note(f"- {name}")
            for name in found.keys() - self.current.keys():
                self.note(f"+ {found[name]['code']}: {found[name]['evidence']}")
            self.current = found


class HostedCluster(ZonedCluster):
    """After a failure it prints what the cluster has said, and keeps the logs of the nodes."""

    host_kind = Machine

    def __init__(self, shards=SHARDS, replicas=1, spares=0, log_directory=None, **settings):
        super().__init__(shards=shards, replicas=replicas, has_hosts=True, has_spec=True,
                         timeouts=DEFAULT_TIMINGS, **settings)
        self.spare_count = spares
        self.log_directory = log_directory
        self.timeline = Timeline(self)

    def launch(self):
        super().launch()
        self.spares = self.add_spares(*(next(self.zones) for _ in range(self.spare_count)))
        self.await_shape()
        self.stack.enter_context(self.timeline)

    def stop_together(self, failure, *details):
        self.timeline.is_stopping = True
        if failure and issubclass(failure, Exception):
            self.explain()
        super().stop_together(failure, *details)

    def single_out(self, victim):
        """Sends requests to another node from now on, and returns the victim."""
        self.nodes = sorted(self.nodes, key=lambda node: node is victim)
        self.timeline.note(f"the victim is {victim.address}")
        return victim

    def make_leader(self, node):
        if wait_until(self.leader, "a leader") is not node:
            self.post("/v1/raft/transfer_leadership", {"target_node_id": node.id})
            wait_until(lambda: self.leader() is node, f"{node.address} leads")
            self.wait()

    def voters(self):
        return [self.at(address) for address, member in self.members().items()
                if member["raft_role"] == "voter"]

    def findings(self, code=None):
        return [finding for finding in self.list("/v1/cluster/findings", "findings")
                if code in (None, finding["code"])]

    def impairment(self, node):
        """The cause, or None if the node is not impaired."""
        return (self.members()[node.address].get("impairment") or {}).get("cause")

    def failovers(self, shard_id=None):
        """The records of the failovers and handovers that have changed a primary."""
        return [job["failover"] for job in self.list("/v1/failovers", "operations")
                if job["state"] == "succeeded" and shard_id in (None, job["failover"]["shard_id"])]

    def explain(self):
        directory = self.log_directory or pathlib.Path(tempfile.mkdtemp(prefix="ember-logs-"))
        self.copy_logs(directory)
        lines = list(self.timeline.lines)
        try:
            for path in ("cluster", "nodes", "operations", "cluster/findings", "cluster/plan"):
                (directory / f"{path.replace('/', '-')}.json").write_text(
                    json.dumps(self.get(f"/v1/{path}"), indent=2))
            lines += map(summary, self.get("/v1/operations")["operations"])
            lines.append(f"health: {self.get('/v1/cluster')['health']}; plan: {self.plan()}")
        except REFUSALS as error:
            lines.append(f"the cluster does not answer: {error}")
        text = "\n".join(sorted(lines, key=lambda line: line.split()[0]))
        (directory / "timeline.txt").write_text(text + "\n")
        report(f"--- what the cluster has said\n{text}\n--- the logs are in {directory}")


def summary(job):
    """One line of the timeline for an operation."""
    failover, error = job.get("failover") or {}, job.get("error") or {}
    details = (job["state"], job.get("reason"), error.get("detail"),
               *map(failover.get, ("mode", "cause", "skip_reason")))
    return (f"{job['created_at'][11:19]} {job['kind']} of {job['subject']} by {job['created_by']}: "
            + ", ".join(filter(None, details)))
