"""The requests that both the recorder and the tests send to a stage."""

import functools
import json

from Tests.System.Compatibility import replies
from Tests.System.Compatibility.stage import Stage
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import Problem
from Tests.System.Support.tools import Failure

ALL_RISKS = "override=loses_keys,stops_writes"


def is_retryable(problem):
    text = str(problem)
    return json.loads(text[text.index("{"):]).get("retryable", False)


class Driver(Stage):
    @functools.cached_property
    def contract(self):
        return self.nodes[0].read("/openapi.json").decode()

    def offers(self, name):
        """Whether the build has this path or field."""
        return f'"{name}"' in self.contract

    def call(self, method, path, body=None, **options):
        """Repeats a request that the cluster calls retryable, such as one soon after a change."""
        def attempt():
            try:
                return [self.nodes[0].call(method, path, body, **options)]
            except Problem as problem:
                if is_retryable(problem):
                    raise
                raise Failure(str(problem)) from None

        return wait_until(attempt, f"{method} {path}", 60, interval=0.5)[0]

    def operate(self, path, body=None, seconds=120):
        """The path may have a query."""
        return self.finish(self.post(path, body), seconds)

    def await_state(self, job, state):
        wait_until(lambda: self.has_ended(job), f"the end of {job}", 120)
        if (job := self.operation(job))["state"] != state:
            raise Failure(f"an operation is not {state}: {job}")

    def await_phase(self, job, phase):
        def has_arrived():
            current = self.operation(job)
            if current["state"] != "running":
                raise Failure(f"an operation has ended before the phase {phase}: {current}")
            return current["phase"] == phase

        wait_until(has_arrived, f"the phase {phase} of {job}", 60)

    def steer(self, job, action, body=None):
        return self.post(f"/v1/operations/{job['id']}/{action}", body)

    def cancel(self, job):
        self.steer(job, f"cancel?{ALL_RISKS}")
        self.await_state(job, "cancelled")

    def reopen_slots(self):
        """Most builds keep the slots of an unsuccessful import or restore closed."""
        if self.offers("/v1/slots/closures"):
            self.call("DELETE", f"/v1/slots/closures?{ALL_RISKS}")

    def await_window(self):
        """Waits until the archive can restore the present."""
        def is_current():
            windows = self.get("/v1/archive")["windows"]
            is_busy = any(job["kind"] == "backup" and job["state"] == "running"
                          for job in self.list("/v1/operations", "operations"))
            return windows and not is_busy and windows[-1]["end_at"] > started

        started = self.timestamp()
        wait_until(is_current, "a restorable window", 120, interval=0.2)

    def create_point(self, name):
        """Returns when the restore point can be restored."""
        self.post("/v1/restore_points", {"name": name})
        self.await_window()

    def keys(self):
        return replies.keys(self.serving())

    def flush(self):
        for primary in self.serving():
            wait_until(lambda: primary.ask("FLUSHALL"), f"a flush of {primary.address}", 60)
