"""The processor time that each feature costs the server, beside the better of Valkey and Redis.

  commands     every family of commands, on small and large inputs

Times are in microseconds, of all threads. The servers run in cluster mode. A ratio is the median of
the rounds, in each of which all servers get the same requests. The worst row comes first.

--seed N repeats the sizes, keys and values of an earlier run; by default they are fresh.
--profile N sends each chosen row of `commands` to the node alone for N seconds, for a profiler.
"""

import random

from Tests.Benchmarks.benchmark import Benchmark
from Tests.Benchmarks.breadth import commands
from Tests.Benchmarks.breadth.ranking import Ranking
from Tests.System.Support.tools import report


class Breadth(Benchmark):
    """Its parts add their rows to one ranking."""

    def run(self, options, table):
        options.seed = options.seed or random.randrange(1, 1_000_000)
        report(f"breadth: --seed {options.seed}")
        ranking = Ranking(table)
        try:
            super().run(options, ranking)
        finally:
            ranking.show(options.seed)
        ranking.check()


BENCHMARK = Breadth(
    {"commands": commands.measure},
    patterns={"only": "only the rows whose title matches"}, rounds=3, seed=None, profile=None)
