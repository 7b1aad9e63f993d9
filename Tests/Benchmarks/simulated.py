"""What Raft, gossip and the planner promise, measured in virtual time with the engines that nodes
run. Here a missed bar is a failure. All parts take about two hours of one core.

  elections     a lost leader is replaced, and a live one is kept: whole clusters
  mass-failure  500 shards lose their primaries at once: the time until all serve again
  scale         100 and 1,000 whole nodes form, idle, grow by a tenth, and lose a zone
  balance       a Zipf load is balanced, and then a day of noisy reports moves no slot
  planning      1,000 nodes: the processor time of one plan, which is not virtual
  detection     1,000 nodes: how soon a dead one is known
  topology      10,000 nodes: how soon a change is known everywhere
  stalls-1000   1,000 nodes for half an hour, some of which stall: who is declared dead and is not
  stalls-100    the same with 100 nodes for a day

--kills is the number of lost leaders (400) or dead nodes (200), --seconds the length of the runs
with stalls, --nodes the larger size of `scale`, and --seed chooses another course of events.
"""

from Tests.Benchmarks.benchmark import Benchmark
from Tests.System.Support.tools import Failure, product, run_visibly

COMMANDS = {"elections": ["ember-sim", "bars"],
            "mass-failure": ["ember-sim", "bars", "--shards", 500],
            "scale": ["ember-sim", "bars", "--nodes"],
            "balance": ["ember-sim", "bars", "--noise-hours", 24],
            "planning": ["ember-sim", "bars", "--plan-nodes", 1000],
            **{part: ["gossip-bars", part]
               for part in ("detection", "topology", "stalls-1000", "stalls-100")}}


class Simulated(Benchmark):
    """Its programs are in Swift, and print their own bars."""

    def run(self, options, _):
        missed = []
        for part in options.parts or self.parts:
            name, *words = self.parts[part]
            if part == "scale":
                words += options.size([100, options.nodes], [15, 30])
            for option in ("seed", "kills") + (() if name == "ember-sim" else ("seconds",)):
                if value := getattr(options, option):
                    words += [f"--{option}", value]
            if not run_visibly(product(name), *words):
                missed.append(part)
        if missed:
            raise Failure(f"bars are missed in {', '.join(missed)}")


BENCHMARK = Simulated(COMMANDS, seed=None, kills=None, seconds=None, nodes=1_000)
