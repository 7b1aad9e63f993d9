"""The measurements of Tests/Benchmarks/doors, which checks that everything needed is installed."""

import json
import os
import re
import socket
import threading
import time
import urllib.request

from bench import (
    Cluster, Server, Trouble, ask, certificate, cpu_seconds, free_ports, main, report,
    redis_server, request_rate, resident_mb, run, secret_file, wait_for_pong, wait_until)

# By the length of the pipeline.
RESP_RATIO_MIN = {1: 0.9, 16: 1.15}
HTTP_RATIO_MIN = 1.2
# With a user, with TLS, or with a token.
SECURED_RATIO_MIN = 0.9
SECURED_RESP_RATIO_AIM = 1.3
TOKEN_RATIO_AIM = 1.2
IDLE_MEMORY_MB_MAX = 25.0
IDLE_CPU_PERCENT_MAX = 1.0
PONG_MS_MAX = 200.0
# Requests of one run: about a second of work, so that a tick of the clock (10 ms) is 1 %.
REQUESTS = {1: 80_000, 16: 800_000}
HTTP_SECONDS = 3
IDLE_SECONDS = 30
REST_SECONDS = 5
STARTS = 7
EXPIRING_WRITES = 3_000_000
EXPIRY_SECONDS_MAX = 2.0


# --- RESP -------------------------------------------------------------------------------------


# redis-benchmark writes `key:NUMBER`, and does not start without CONFIG GET.
USER, PASSWORD = "app", "password-of-the-benchmark"
RULES = f"on >{PASSWORD} ~key:* +@read +@write -@dangerous +config|get"
# A system's configuration of OpenSSL can choose slower code or other ciphers.
OPENSSL_DEFAULTS = {"OPENSSL_CONF": os.devnull}


def measure_resp(part, program, rounds, table, directory):
    """The part `resp`, `user` or `tls`. Over TLS the clients log in too."""
    directory.mkdir()
    ours, theirs, our_tls, their_tls = free_ports(4)
    node_words = [program, "--data-dir", "node", "--port", str(ours), "--persistence", "none"]
    redis_words = [redis_server(), "--port", str(theirs), "--bind", "127.0.0.1", "--dir", directory,
                   "--cluster-enabled", "yes", "--save", "", "--appendonly", "no"]
    ports, options = (ours, theirs), []
    if part != "resp":
        node_words += ["--cluster-secret-file", secret_file(directory / "secret")]
        options += ["--user", USER, "-a", PASSWORD]
    if part == "tls":
        # The plain ports stay, for the preparation.
        ports, (cert, key) = (our_tls, their_tls), certificate(directory)
        for words, port in zip((node_words, redis_words), ports):
            words += ["--tls-port", str(port), "--tls-cert-file", cert, "--tls-key-file", key,
                      "--tls-auth-clients", "no"]
        options += ["--tls", "--cacert", cert]
    results = {}
    with (Server("ember-node", node_words, directory) as node,
          Server("redis-server", redis_words, directory, **OPENSSL_DEFAULTS) as redis):
        targets = list(zip((node, redis), ports))
        for (server, port), plain_port in zip(targets, (ours, theirs)):
            prepare(server, plain_port, has_user=part != "resp")
            redis_benchmark(server, port, "set", 16, options)  # Warm, and all keys are there.
        for turn in range(rounds):
            report(f"{part}: round {turn + 1} of {rounds}")
            for pipeline in REQUESTS:
                for command in ("get", "set"):
                    for server, port in targets[::1 if turn % 2 == 0 else -1]:
                        measurement = redis_benchmark(server, port, command, pipeline, options)
                        results.setdefault((command, pipeline, server), []).append(measurement)
    for pipeline in REQUESTS:
        for command in ("get", "set"):
            mine, other = (zip(*results[command, pipeline, server]) for server in (node, redis))
            what = f"{command.upper()}, 50 connections, P={pipeline}"
            if part == "resp":
                compare_doors(table, what, *mine, *other, RESP_RATIO_MIN[pipeline])
            else:
                what += ", user and TLS" if part == "tls" else ", user"
                compare_doors(table, what, *mine, *other, SECURED_RATIO_MIN, SECURED_RESP_RATIO_AIM)


def prepare(server, port, has_user):
    """Gives the server all slots. With a user, nobody else gets in afterwards."""
    wait_until(lambda: ask(port, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
               .startswith((b"+OK", b"-ERR Slot 0 is already busy")),
               f"{server.name} takes all slots", server=server)
    wait_until(lambda: b"cluster_state:ok" in ask(port, "CLUSTER", "INFO"),
               f"{server.name} serves", server=server)
    for user in (f"{USER} {RULES}", "default off") if has_user else ():
        if not (reply := ask(port, "ACL", "SETUSER", user)).startswith(b"+OK"):
            raise Trouble(f"{server.name} answers ACL SETUSER with {reply}")


def redis_benchmark(server, port, command, pipeline, options):
    """Requests per second, and the server's processor time for one in microseconds."""
    count = REQUESTS[pipeline]
    before = server.cpu_seconds()
    rate = request_rate(port, command, pipeline, count, *options, **OPENSSL_DEFAULTS)
    server.check()
    return rate, (server.cpu_seconds() - before) / count * 1e6


def compare_doors(table, what, our_rates, our_costs, their_rates, their_costs, bar, aim=None):
    table.compare(f"{what}: requests/s", our_rates, their_rates, True, bar, aim)
    table.compare("  CPU µs/request", our_costs, their_costs, False)


# --- doing nothing --------------------------------------------------------------------------


def measure_idle(cluster, table):
    report(f"idle: {IDLE_SECONDS} s of nothing")
    time.sleep(REST_SECONDS)
    pids = cluster.pids()
    start = time.monotonic()
    before = [cpu_seconds(pid) for pid in pids]
    time.sleep(IDLE_SECONDS)
    after = [cpu_seconds(pid) for pid in pids]
    seconds = time.monotonic() - start
    loads = [(b - a) / seconds * 100 for a, b in zip(before, after)]
    table.limit("idle node of three: RSS", [resident_mb(pid) for pid in pids], " MB",
                IDLE_MEMORY_MB_MAX)
    table.limit("idle node of three: CPU", loads, " %", IDLE_CPU_PERCENT_MAX)


def measure_start(program, table, directory):
    report(f"idle: {STARTS} starts")
    [port] = free_ports(1)
    times = []
    for turn in range(STARTS):
        words = [program, "--data-dir", directory / f"start-{turn}", "--port", str(port)]
        start = time.monotonic()
        with Server("ember-node", words, directory) as node:
            wait_for_pong(node, port)
            times.append((time.monotonic() - start) * 1e3)
    table.limit("exec to the first PONG", times, " ms", PONG_MS_MAX)


# --- HTTP -------------------------------------------------------------------------------------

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


class Node:
    """The first node of the cluster, as far as its processor time goes."""

    def __init__(self, pid):
        self.pid = pid

    def cpu_seconds(self):
        return cpu_seconds(self.pid)


def close_api(cluster):
    """Makes a token of a viewer, and turns the user `default` off. Returns the header fields."""
    request = urllib.request.Request(
        f"http://127.0.0.1:{cluster.base_port + 1_000}/v1/users/reader", b'{"role": "viewer"}',
        {"Content-Type": "application/json"}, method="PUT")
    urllib.request.urlopen(request, timeout=10).close()
    token = cluster.post("/v1/tokens", '{"name": "reader-1", "user": "reader"}')["secret"]
    cluster.patch("/v1/users/default", {"is_enabled": False})
    return {"Authorization": f"Bearer {token}"}


def measure_http(part, cluster, rounds, table, directory):
    """The part `http` or `token`. nginx gets the same header, and does not check it."""
    headers = close_api(cluster) if part == "token" else {}
    request = urllib.request.Request(cluster.topology_url, headers=headers)
    with urllib.request.urlopen(request) as reply:
        body = reply.read()
    json.loads(body)
    (directory / "web" / "v1").mkdir(parents=True, exist_ok=True)
    (directory / "web" / "v1" / "topology").write_bytes(body)
    [port] = free_ports(1)
    (directory / "nginx.conf").write_text(NGINX % port)
    url = f"http://127.0.0.1:{port}/v1/topology"
    words = ["nginx", "-p", directory, "-c", directory / "nginx.conf", "-e", "stderr"]
    results = {}
    with Server("nginx", words, directory) as nginx:
        wait_until(lambda: urllib.request.urlopen(url).read() == body, "nginx serves the body",
                   server=nginx)
        targets = [(Node(cluster.pids()[0]), cluster.topology_url), (nginx, url)]
        for server, address in targets:
            wrk(server, address, 1, headers)
        for turn in range(rounds):
            report(f"{part}: round {turn + 1} of {rounds}")
            for server, address in targets[::1 if turn % 2 == 0 else -1]:
                results.setdefault(server, []).append(wrk(server, address, HTTP_SECONDS, headers))
    ours, theirs = (zip(*results[server]) for server, _ in targets)
    what = f"GET /v1/topology ({len(body):,} B), 64 connections"
    if headers:
        compare_doors(table, f"{what}, token", *ours, *theirs, SECURED_RATIO_MIN, TOKEN_RATIO_AIM)
    else:
        compare_doors(table, what, *ours, *theirs, HTTP_RATIO_MIN)


def wrk(server, url, seconds, headers=None):
    """Requests per second, and the server's processor time for one in microseconds."""
    options = [f"--header={name}: {value}" for name, value in (headers or {}).items()]
    before = server.cpu_seconds()
    output = run("wrk", "-t", 1, "-c", 64, "-d", f"{seconds}s", "--timeout", "30s", *options, url)
    used = server.cpu_seconds() - before
    if "Non-2xx" in output or "Socket errors" in output:
        raise Trouble(f"wrk says: {output}")
    count = int(re.search(r"(\d+) requests in", output)[1])
    return float(re.search(r"Requests/sec:\s+([\d.]+)", output)[1]), used / count * 1e6


# --- expiry -----------------------------------------------------------------------------------


def measure_expiry(program, rounds, table, directory):
    [port] = free_ports(1)
    words = [program, "--data-dir", directory / "expiry-node", "--port", str(port)]
    with Server("ember-node", words, directory) as node:
        wait_until(lambda: ask(port, "CLUSTER", "ADDSLOTSRANGE", "0", "16383").startswith(b"+OK"),
                   "the node takes all slots", server=node)
        wait_until(lambda: ask(port, "EXISTS", "k") == b":0\r\n", "the node serves", server=node)
        for where, key in (("one slot", "{t}:__rand_int__"), ("all slots", "__rand_int__")):
            report(f"expiry: {where}")
            gone, most, waits = zip(*(expire(node, port, key) for _ in range(rounds)))
            table.limit(f"PX 10 in {where}: last write to no key", gone, " s", EXPIRY_SECONDS_MAX)
            table.limit("  most keys in memory, thousands", most, "", None)
            table.limit("  another client waits, 99th percentile", waits, " ms", None)


def expire(node, port, key):
    """Seconds until the keys are gone, their largest number in thousands, and a latency in ms."""
    samples, done = [], threading.Event()

    def count_keys():
        with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
            while not done.wait(0.005):
                start = time.monotonic()
                connection.sendall(b"DBSIZE\r\n")
                count = int(connection.recv(64)[1:])
                samples.append((time.monotonic() - start, count))

    observer = threading.Thread(target=count_keys)
    observer.start()
    try:
        run("redis-benchmark", "-h", "127.0.0.1", "-p", port, "-n", EXPIRING_WRITES, "-P", 64,
            "-r", 2_000_000_000, "-q", "set", key, "v", "px", 10)
        last_write = time.monotonic()
        wait_until(lambda: ask(port, "DBSIZE") == b":0\r\n", "the keys are gone", 900, node)
        gone = time.monotonic() - last_write
    finally:
        done.set()
        observer.join()
    waits = sorted(wait for wait, _ in samples)
    return gone, max(count for _, count in samples) / 1_000, waits[len(waits) * 99 // 100] * 1_000


# --- all of it --------------------------------------------------------------------------------


def measure(arguments, table, directory):
    parts = arguments.parts or ["resp", "user", "tls", "http", "token", "expiry", "idle"]
    for part in ("resp", "user", "tls"):
        if part in parts:
            measure_resp(part, arguments.program, arguments.rounds, table, directory / part)
    if "expiry" in parts:
        measure_expiry(arguments.program, arguments.rounds, table, directory)
    if "idle" in parts:
        measure_start(arguments.program, table, directory)
    if "idle" in parts or "http" in parts:
        with Cluster(arguments.program, directory) as cluster:
            if "idle" in parts:
                measure_idle(cluster, table)
            if "http" in parts:
                measure_http("http", cluster, arguments.rounds, table, directory)
    if "token" in parts:
        secret = secret_file(directory / "secret")
        with Cluster(arguments.program, directory, EMBER_CLUSTER_SECRET_FILE=secret) as cluster:
            measure_http("token", cluster, arguments.rounds, table, directory)


if __name__ == "__main__":
    main("doors", measure)
