"""The processor time that each feature costs the server, beside the better of Valkey and Redis.

  commands     every family of commands, on small and large inputs, mostly in pipelines of 50
  pipelines    GET and SET from 50 clients in pipelines of 16, on two million keys
  connections  new connections, also with TLS and with the handshake of redis-py; requests over TLS
  restarts     starts, loading, rewriting, saving, flushing, expiry and eviction of 500,000 keys
  api          the reads and the common writes of the REST API, on three nodes; it has no peer
  emberctl     the time of emberctl itself, beside redis-cli; with BASELINE=/path/to/ember-node,
               also beside the emberctl of that build

Times are in microseconds, of all threads. The servers run in cluster mode. A ratio is the median of
the rounds, in each of which all servers get the same requests. The worst row comes first.
The mean covers the rows in which a peer's server does the same work: those of the first four parts.
redis-cli does other work than emberctl, so those ratios only give a scale.

A row fails on an error reply, or if the node's replies differ from those of both peers. So does a
command of the node that has neither a row nor an exemption. The times of --small mean nothing.

--seed N repeats the sizes, keys and values of an earlier run; by default they are fresh.
--profile N sends each chosen row of `commands` to the node alone for N seconds, for a profiler.
"""

import random

from Tests.Benchmarks.benchmark import Benchmark
from Tests.Benchmarks.breadth import api, cli, commands, connections, pipelines, restarts
from Tests.Benchmarks.breadth.ranking import Ranking
from Tests.System.Support.tools import report


class Breadth(Benchmark):
    """Its parts add their rows to one ranking."""

    def run(self, options, table):
        options.seed = options.seed or random.randrange(1, 1_000_000)
        report(f"breadth: --seed {options.seed}")
        ranking = Ranking(options, table)
        try:
            super().run(options, ranking)
        finally:
            ranking.show()
        ranking.check()


BENCHMARK = Breadth(
    {"commands": commands.measure, "pipelines": pipelines.measure,
     "connections": connections.measure, "restarts": restarts.measure, "api": api.measure,
     "emberctl": cli.measure},
    patterns={"only": "only the rows whose title matches"}, rounds=3, seed=None, profile=None)
