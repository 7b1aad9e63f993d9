"""How fast the ports of a node are, beside programs that everybody knows, and what a node costs
that does nothing.

  resp    GET and SET at 50 connections, without and with pipelining, against redis-server
  user    the same as a user with a key pattern and categories, on both servers
  tls     the same as that user and over TLS, with one P-256 certificate
  databases
          as resp, with the keyspace `databases` and against a standalone server; it has no bar
  expiry  three million writes with PX 10, in one slot and in all: when the dead keys are gone, and
          how long another client waits meanwhile
  idle    the time to the first PONG of a node that starts, and memory and processor time of three
          that nobody talks to
  http    GET /v1/topology at 64 keep-alive connections, against nginx with the same bytes
  token   the same with a bearer token, which nginx does not check
"""

import contextlib
import functools
import json
import re
import time
import urllib.request

from Tests.Benchmarks.benchmark import Benchmark, cpu_percents, in_turn
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import HOST, Process, Repeater, free_ports, wait_until
from Tests.System.Support.resp import request_rate
from Tests.System.Support.servers import Node, Peer, credentials, with_secret, with_tls
from Tests.System.Support.tools import Failure, run

# By the length of the pipeline.
RESP_RATIO_MIN = {1: 0.9, 16: 1.15}
HTTP_RATIO_MIN = 1.2
# With a user, with TLS, or with a token.
SECURED_RATIO_MIN, SECURED_RESP_RATIO_AIM, TOKEN_RATIO_AIM = 0.9, 1.3, 1.2
IDLE_MEMORY_MB_MAX = 25.0
IDLE_CPU_PERCENT_MAX = 1.0
PONG_MS_MAX = 200.0
EXPIRY_SECONDS_MAX = 2.0
# Requests of one run: about a second of work, so that a tick of the clock (10 ms) is 1 %.
REQUESTS = {1: 80_000, 16: 800_000}
HTTP_SECONDS = 3

# redis-benchmark writes `key:NUMBER`, and does not start without CONFIG GET.
USER, PASSWORD = "app", "password-of-the-benchmark"
RULES = f"on >{PASSWORD} ~key:* +@read +@write -@dangerous +config|get".split()

# As an administrator would tune it for one small file. `user` lets the workers read the temporary
# directory, and only counts when we are root.
NGINX = """
user root;
worker_processes 2;
daemon off;
pid nginx.pid;
events { worker_connections 1024; }
http {
    access_log off;
    error_log stderr;
    default_type application/json;
    sendfile on;
    tcp_nopush on;
    open_file_cache max=16;
    keepalive_requests 1000000000;
    server { listen 127.0.0.1:%d; root web; }
}
"""


def with_cost(server, measure):
    """`measure` gives a rate and a count. Returns the rate, and the server's µs for one request."""
    before = server.cpu_seconds(with_children=True)
    rate, count = measure()
    # The smallest runs take less than a tick.
    return rate, max(server.cpu_seconds(with_children=True) - before, 0.001) / count * 1e6


def compare(table, what, results, *bars):
    (our_rates, our_costs), (their_rates, their_costs) = (zip(*each) for each in results.values())
    table.compare(f"{what}: requests/s", our_rates, their_rates, True, *bars)
    table.compare("  CPU µs/request", our_costs, their_costs, False)


def measure_resp(part, options, table):
    """Over TLS the clients log in too."""
    has_user, is_standalone = part in ("user", "tls"), part == "databases"
    node = Node(persistence="none", **(with_secret() if has_user else {}))
    redis = Peer(options.redis, cluster_enabled="no" if is_standalone else "yes")
    flags = ["--user", USER, "-a", PASSWORD] if has_user else []
    if part == "tls":
        flags += ["--tls", "--cacert", credentials() / "ca.crt"]
        # The plain ports stay, for the preparation.
        for server, port in zip((node, redis), free_ports(2)):
            server.settings |= with_tls() | {"tls_port": port, "tls_auth_clients": "no"}
        node.settings |= {"http_port": node.port + 1_000, "http_tls_port": 0}

    def benchmark(command, pipeline, server):
        port = server.settings.get("tls_port", server.port)
        count = REQUESTS[pipeline] // options.size(1, 20)
        return with_cost(server, lambda: (request_rate(
            port, count, "-t", command, *flags, pipeline=pipeline), count))

    with node, redis:
        if is_standalone:
            node.take_all_databases()
        for server in (node, redis):
            if not is_standalone:
                server.take_all_slots()
            if has_user:
                server.ask("ACL SETUSER", USER, *RULES)
                server.ask("ACL SETUSER", "default", "off")
            benchmark("set", 16, server)  # Warm, and all keys are there.
        for pipeline in REQUESTS:
            for command in ("get", "set"):
                what = f"{command.upper()}, 50 connections, P={pipeline}"
                what += {"resp": "", "tls": ", user and TLS"}.get(part, f", {part}")
                bars = {"resp": [RESP_RATIO_MIN[pipeline]], "databases": []}.get(
                    part, [SECURED_RATIO_MIN, SECURED_RESP_RATIO_AIM])
                measure = functools.partial(benchmark, command, pipeline)
                compare(table, what, in_turn(what, options.rounds, (node, redis), measure), *bars)


def wrk(url, seconds, *options):
    """Requests per second, and their number."""
    output = run("wrk", "-t", 1, "-c", 64, "-d", f"{seconds}s", "--timeout", "30s", *options, url)
    if "Non-2xx" in output or "Socket errors" in output:
        raise Failure(f"wrk says: {output}")
    return (float(re.search(r"Requests/sec:\s+([\d.]+)", output)[1]),
            int(re.search(r"(\d+) requests in", output)[1]))


@contextlib.contextmanager
def nginx_with(body):
    """Gives the process, and the URL at which it serves the body."""
    [port] = free_ports(1)
    nginx = Process("nginx", "nginx", "-p", ".", "-c", "nginx.conf", "-e", "stderr")
    (nginx.directory / "web/v1").mkdir(parents=True)
    (nginx.directory / "web/v1/topology").write_bytes(body)
    (nginx.directory / "nginx.conf").write_text(NGINX % port)
    url = f"http://{HOST}:{port}/v1/topology"
    with nginx:
        wait_until(lambda: urllib.request.urlopen(url).read() == body, "nginx serves", 20, nginx)
        yield nginx, url


def measure_http(has_token, options, table):
    """nginx gets the same header, and does not check it."""
    with Cluster(**(with_secret() if has_token else {})) as cluster:
        node, flags, bars = cluster.nodes[0], [], [HTTP_RATIO_MIN]
        if has_token:
            token = cluster.make_token("reader", "viewer")
            cluster.call("PATCH", "/v1/users/default", {"is_enabled": False})
            node.token = token
            flags = [f"--header=Authorization: Bearer {token}"]
            bars = [SECURED_RATIO_MIN, TOKEN_RATIO_AIM]
        body = node.read("/v1/topology")
        json.loads(body)
        what = f"GET /v1/topology ({len(body):,} B), 64 connections{', token' * has_token}"
        with nginx_with(body) as (nginx, their_url):
            urls = {node: node.url + "/v1/topology", nginx: their_url}
            for url in urls.values():
                wrk(url, 1, *flags)
            results = in_turn(what, options.rounds, urls, lambda server: with_cost(
                server, lambda: wrk(urls[server], options.size(HTTP_SECONDS, 1), *flags)))
    compare(table, what, results, *bars)


def expire(node, key, count):
    """Seconds until the keys are gone, their largest number in thousands, and a latency in ms."""
    waits, sizes = [], []

    def count_keys():
        start = time.monotonic()
        sizes.append(connection("DBSIZE"))
        waits.append(time.monotonic() - start)

    with node.connect(30) as connection, Repeater(count_keys, pause=0.005):
        run("redis-benchmark", "-h", HOST, "-p", node.port, "-n", count, "-P", 64,
            "-r", 2_000_000_000, "-q", "set", key, "v", "px", 10)
        last_write = time.monotonic()
        wait_until(lambda: node.ask("DBSIZE") == 0, "the keys are gone", 900, node)
        gone = time.monotonic() - last_write
    return gone, max(sizes) / 1_000, sorted(waits)[len(waits) * 99 // 100] * 1_000


def measure_expiry(options, table):
    count = options.size(3_000_000, 30_000)
    with Node() as node:
        node.take_all_slots()
        for where, key in (("one slot", "{t}:__rand_int__"), ("all slots", "__rand_int__")):
            gone, most, waits = zip(*(expire(node, key, count) for _ in range(options.rounds)))
            table.limit(f"PX 10 in {where}: last write to no key", gone, " s", EXPIRY_SECONDS_MAX)
            table.limit("  most keys in memory, thousands", most)
            table.limit("  another client waits, 99th percentile", waits, " ms")


def milliseconds_to_pong():
    with contextlib.closing(Node()) as node:
        start = time.monotonic()
        node.start()
        wait_until(lambda: node.ask("PING"), "PONG", 10, node, interval=0.001)
        return (time.monotonic() - start) * 1e3


def measure_idle(options, table):
    starts = [milliseconds_to_pong() for _ in range(options.size(7, 1))]
    table.limit("exec to the first PONG", starts, " ms", PONG_MS_MAX)
    with Cluster() as cluster:
        time.sleep(options.size(5, 0))
        loads = cpu_percents(cluster.nodes, options.size(30, 1))
        sizes = [node.resident_mb() for node in cluster.nodes]
    table.limit("idle node of three: RSS", sizes, " MB", IDLE_MEMORY_MB_MAX)
    table.limit("idle node of three: CPU", loads, " %", IDLE_CPU_PERCENT_MAX)


BENCHMARK = Benchmark(
    {part: functools.partial(measure_resp, part) for part in ("resp", "user", "tls", "databases")}
    | {"expiry": measure_expiry, "idle": measure_idle,
       "http": functools.partial(measure_http, False),
       "token": functools.partial(measure_http, True)}, rounds=5)
