"""Whether reads of the API cost the same in a large cluster.

One of the nodes answers GET at 64 keep-alive connections. The reference of each path is
/v1/topology at the same node in the same round. That of /metrics is a node that is alone.
"""

from Tests.Benchmarks.benchmark import Benchmark, in_turn
from Tests.Benchmarks.ports import HTTP_SECONDS, wrk
from Tests.System.Support.cluster import Cluster

# The bar of each path.
RATIO_MIN = {"/v1/nodes": 0.5, "/v1/cluster": 0.5, "/v1/shards": None, "/metrics": None}


def measure(options, table):
    with Cluster(options.nodes, is_formed=False) as cluster, Cluster(1) as lone:
        cluster.bootstrap()
        cluster.await_health(120)
        node = cluster.nodes[0]
        urls = {path: node.url + path for path in ("/v1/topology", *RATIO_MIN)}
        urls["alone"] = lone.nodes[0].url + "/metrics"
        sizes = {path: len(node.read(path)) for path in RATIO_MIN}
        rates = in_turn("reads", options.rounds, urls,
                        lambda name: wrk(urls[name], options.size(HTTP_SECONDS, 1))[0])
    for path, bar in RATIO_MIN.items():
        reference = "alone" if path == "/metrics" else "/v1/topology"
        table.compare(f"{options.nodes} nodes, GET {path} ({sizes[path]:,} B): requests/s",
                      rates[path], rates[reference], True, bar)


BENCHMARK = Benchmark({"reads": measure}, rounds=5, nodes=96)
