"""`/v1/events` must deliver each event of the log once and in order, also across reconnects.

A watcher changes its node all the time, and resumes with `Last-Event-ID`. What it gets is compared
with the latest events of a node, which are read in one request, without resuming.
"""

import contextlib
import itertools
import json
import random

from Tests.System.Support.processes import REFUSALS, Repeater
from Tests.System.Robustness.history import Violation

# These are not in the log, so each node sends its own.
LOCAL_TYPES = "stream_started", "gap", "leader_changed", "health_changed", "cluster_changed"
# A node that is starting or cut off answers with a gap, and the watcher asks another one. After so
# many gaps in a row it accepts that no node has the events.
GAP_LIMIT = 30


def stream(node, query, last_id=None):
    """Yields events until the response ends or breaks."""
    headers = {"Accept": "application/x-ndjson"} | ({"Last-Event-ID": last_id} if last_id else {})
    with (contextlib.suppress(*REFUSALS),
          node.open(f"/v1/events?{query}", timeout=1, headers=headers) as response):
        for line in response:
            if line.endswith(b"}\n"):
                event = json.loads(line)
                del event["occurred_at"]  # It is by the clock of the node that answers.
                yield event


def latest_events(node):
    events = stream(node, "tail=100&duration=100ms")
    unbroken = itertools.takewhile(lambda event: event["type"] != "gap", events)
    return [event for event in unbroken if event["type"] not in LOCAL_TYPES]


def position(event):
    """An id has the cluster, the term and index of an entry, and how many of its events follow."""
    index, remaining = event["id"].split("-")[2:4]
    return int(index), -int(remaining)


class Watcher(Repeater):
    def __init__(self, nodes, seed):
        super().__init__(pause=0.2)
        self.nodes = list(nodes)
        self.random = random.Random(f"{seed} watcher")
        self.last_id = None
        self.gaps_in_a_row = 0
        # The events of the log. A new segment begins after each gap that was accepted.
        self.segments = [[]]
        # The position of the last event of the log, or of the first accepted gap after it.
        self.reached = (0, 0)
        self.lines = []

    def step(self):
        node = self.random.choice(self.nodes)
        self.lines.append(f"asking {node.address} for the events after {self.last_id}")
        # It also hangs up between the events of one log entry.
        count = self.random.choice((1, 2, 3, None, None, None))
        for event in itertools.islice(stream(node, "duration=500ms", self.last_id), count):
            self.lines.append(json.dumps(event))
            if event["type"] == "gap":
                self.gaps_in_a_row += 1
                if self.gaps_in_a_row < GAP_LIMIT:
                    return
                if self.segments[-1]:
                    self.reached = position(event)
                self.segments.append([])
            elif event["type"] not in LOCAL_TYPES:
                self.segments[-1].append(event)
                self.reached = position(event)
            self.gaps_in_a_row = 0
            self.last_id = event["id"]


def check_events(segments, samples):
    """Each segment and each sample claims to be a part of the log with nothing left out.

    Returns the number of events that could be compared.
    """
    segments = [list(segment) for segment in segments]  # The watcher may go on meanwhile.
    for events in segments + samples:
        for earlier, later in itertools.pairwise(events):
            if position(earlier) >= position(later):
                raise Violation("events", f"{later['id']} was delivered after {earlier['id']}")
    compared = set()
    for pair in itertools.product(filter(None, segments), filter(None, samples)):
        first = max(position(events[0]) for events in pair)
        last = min(position(events[-1]) for events in pair)
        overlaps = ([each for each in events if first <= position(each) <= last] for events in pair)
        for watched, sampled in itertools.zip_longest(*overlaps):
            if watched != sampled:
                raise Violation("events", f"the watcher got {watched} where a node has {sampled}")
            compared.add(watched["id"])
    return len(compared)


def new_positions(samples):
    """The first sample is of the time before the faults, when the watcher had not begun."""
    before, *later = (set(map(position, sample)) for sample in samples)
    start = max(before, default=(0, 0))
    return {each for each in set().union(*later) if each > start}


def has_caught_up(reached, samples):
    return all(each <= reached for each in new_positions(samples))


def check_delivery(compared_count, reached, samples):
    """A stream that stalls, or has nothing but gaps, would pass the other check."""
    count = len(new_positions(samples))
    if not any(samples[1:]) or compared_count < count / 2:
        raise Violation("progress", f"the watcher got only {compared_count} of {count} events")
    if not has_caught_up(reached, samples):
        raise Violation("progress", f"the watcher got no event after the log entry {reached[0]}")
