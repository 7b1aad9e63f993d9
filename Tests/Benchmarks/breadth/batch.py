"""Some steps of a row, which each server gets in the same pipelines."""

import re

from Tests.Benchmarks.benchmark import NODE
from Tests.Benchmarks.breadth.clock import timed
from Tests.Benchmarks.breadth.inputs import Step
from Tests.Benchmarks.breadth.row import Replies
from Tests.Benchmarks.breadth.wire import Wire, checked
from Tests.System.Support.processes import entered
from Tests.System.Support.tools import Failure

# A pipeline ends at so many steps, or when it has so many bytes.
PIPELINE_STEPS, PIPELINE_BYTES = 50, 64 * 1_024
NOTHING = re.compile(rb"(?:(?:\$-1|\*-1|\*[01]|:0|:-[12]|_)\r\n)*")


def pipelines(steps):
    joined, pipeline, size = [], [], 0
    for step in filter(None, steps):
        pipeline.append(step)
        size += len(step)
        if len(pipeline) == PIPELINE_STEPS or size >= PIPELINE_BYTES:
            joined.append(b"".join(pipeline))
            pipeline, size = [], 0
    return [*joined, b"".join(pipeline)] if pipeline else joined


def send_all(server, joined):
    if not joined:
        return
    with Wire(server.endpoint) as wire:
        for pipeline in joined:
            checked(wire.exchange(pipeline))


class Batch:
    def __init__(self, row, slots, count, random):
        self.row = row
        self.count = count
        first = random.randrange(len(slots))
        steps = [Step(slots[(first + number) % len(slots)], random) for number in range(count)]
        self.session, self.listening = map(steps[0].requests, (row.session, row.listening))
        self.before = pipelines(step.requests(row.before) for step in steps)
        self.beside = [step.requests(row.beside) for step in steps]
        self.timed = (pipelines if row.is_pipelined else list)(
            step.requests(row.timed) for step in steps)
        self.after = pipelines(step.requests(row.after) + step.clean_up() for step in steps)

    def run(self, server):
        """The microseconds for a step, and the replies."""
        with entered(Wire(server.endpoint) for _ in range(1 + self.row.listeners)) as wires:
            for wire, greeting in zip(wires, [self.session] + [self.listening] * len(wires)):
                checked(wire.exchange(greeting))
            send_all(server, self.before)
            try:
                cost, (replies, heard) = timed(server, lambda: self.play(*wires))
            finally:
                send_all(server, self.after)
        replies = checked(b"".join(replies))
        for each in heard:
            checked(each)
        if not self.row.may_be_empty and NOTHING.fullmatch(replies):
            raise Failure("the commands have found nothing to do")
        return cost / self.count, replies

    def play(self, wire, *listeners):
        replies, heard = [], []
        for requests, beside in zip(self.timed, self.beside):
            if beside:
                listeners[0].send(beside)
            replies.append((wire.exchange if self.row.is_pipelined else wire.ask)(requests))
            if beside:
                heard.append(listeners[0].receive(b"\r\n"))
        if self.row.listening:
            heard += [listener.exchange() for listener in listeners]
        return replies, heard

    def compare(self, servers):
        """The microseconds for a step, by the name of the server."""
        costs, replies, failures = {}, {}, []
        # The others go on after a failure, so that all keep the same keys.
        for server in servers:
            try:
                costs[server.name], replies[server.name] = self.run(server)
            except (Failure, OSError) as failure:
                failures.append(f"{server.name}: {failure}")
        if failures:
            raise Failure("; ".join(failures))
        if self.row.replies is Replies.UNORDERED:
            replies = {name: sorted(each.split(b"\r\n")) for name, each in replies.items()}
        ours = replies.pop(NODE)
        if replies and self.row.replies is not Replies.VARYING and ours not in replies.values():
            raise Failure("the node's replies differ from those of the peers")
        return costs
