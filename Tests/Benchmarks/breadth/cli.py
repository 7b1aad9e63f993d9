"""The part `emberctl`: the processor time of the program itself, beside redis-cli."""

import resource

from Tests.Benchmarks.benchmark import NODE, baseline
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.tools import product, run

RUNS = 5
# A third of the baseline's start is gone.
START_RATIO_MIN = 1.5
# The words of emberctl, and those with which redis-cli shows the like.
ROWS = {
    "--version": "--version",
    "--help": "--help",
    "status": "--cluster info ADDRESS",
    "findings": "--cluster check ADDRESS",
    "node list": "CLUSTER NODES",
    "slots list": "CLUSTER SLOTS",
    "config show": "CONFIG GET *",
    "keys where name": "CLUSTER KEYSLOT name",
    "keys list": "--scan",
    "user list": "ACL LIST",
    "whoami": "ACL WHOAMI",
    "slowlog": "SLOWLOG GET",
}


def cost(words, count, node):
    """The microseconds of one run."""
    def used():
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return 1e6 * (usage.ru_utime + usage.ru_stime)

    before = used()
    for _ in range(count):
        run(*words, EMBER_ENDPOINTS=node.url)
    return (used() - before) / count


def measure(options, ranking):
    start = "emberctl --version, beside the baseline"
    if not ranking.wants(start, *(f"emberctl {words}" for words in ROWS)):
        return
    with Cluster(persistence="none") as cluster:
        node = cluster.nodes[0]

        def compare(title, words, other, other_words, **bars):
            programs = {NODE: [product("emberctl"), *words.split()], other: other_words}
            ranking.compare(title, programs, lambda name, _: cost(
                programs[name], options.size(RUNS, 1), node), is_in_mean=False, **bars)

        for ours, theirs in ROWS.items():
            words = theirs.replace("ADDRESS", node.address).split()
            compare(f"emberctl {ours}", ours, "redis-cli", ["redis-cli", "-p", node.port, *words])
        if other := baseline() and baseline()["cli"]:
            compare(start, "--version", "baseline", [other, "--version"], bar=START_RATIO_MIN)
