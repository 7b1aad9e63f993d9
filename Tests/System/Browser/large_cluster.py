"""Serves the console's files with a made-up API of 500 nodes, whose events never rest."""

import contextlib
import http.server
import json
import pathlib
import threading
import time

FILES = pathlib.Path(__file__).parents[3] / "deploy/console"
SHARDS = 250
NOW = "2026-01-01T00:00:00.000Z"


def name(number):
    return f"{number * 2654435761 % 2**32:08x}" * 5


def node(number):
    host = f"10.0.{number // SHARDS}.{number % SHARDS + 1}"
    return {
        "id": name(number), "address": f"{host}:6379", "host": host, "http_port": 7379,
        "shard_id": name(1000 + number % SHARDS), "zone": f"zone-{number % 3}",
        "role": "primary" if number < SHARDS else "replica", "is_leader": number == 0,
        "health": "dead" if number == 499 else "alive"}


def shard(number):
    start, end = number * 16384 // SHARDS, (number + 1) * 16384 // SHARDS - 1
    replicas = [name(number + SHARDS)]
    return {
        "id": name(1000 + number), "primary_id": name(number), "health": "alive",
        "replica_ids": replicas, "in_sync_replica_ids": replicas, "slot_count": end - start + 1,
        "slots": [{"start": start, "end": end}]}


def usage(number, age_ms=0):
    then = time.time() - age_ms / 1_000
    link = {"node_id": name(number + SHARDS), "link": "connected", "lag_ms": number % 7,
            "lag_bytes": 0}
    return {
        "key_count": 1_000_000 + number, "memory_bytes": 2**30, "connected_clients": 40,
        "commands_total": int(then * 9_000), "errors_total": 0,
        "latency_counts": [int(then * rate) for rate in (8_000, 900, 100)],
        "memory_limit_bytes": 2**30 + number * 2**23, "replicas": [link] * (number < SHARDS)}


def statistics(has_history=False):
    """Each node takes its samples at its own times."""
    nodes = [{"node_id": name(number), "usage": usage(number)} for number in range(499)]
    if has_history:
        for number, one in enumerate(nodes):
            one["history"] = [{"age_ms": age, "usage": usage(number, age)}
                              for age in range(300_000 + 20 * number, -1, -10_000)]
    return {"nodes": nodes}


DOCUMENTS = {
    "/v1/whoami": lambda: {"user": "default", "role": "admin", "credential": "none"},
    "/v1/cluster": lambda: {
        "id": name(7), "health": "degraded", "node_id": name(0), "leader_id": name(0), "term": 3,
        "checks": [{"name": "nodes_alive", "is_ok": False, "message": "1 node is dead"}],
        "node_count": 500, "nodes_by_health": {"alive": 499}, "shard_count": SHARDS, "pauses": [],
        "serving_shard_count": SHARDS, "slots_served": 16384, "slots_unassigned": 0,
        "failure_tolerance": 2, "durability": "async"},
    "/v1/nodes": lambda: {"nodes": [node(number) for number in range(500)]},
    "/v1/shards": lambda: {"shards": [shard(number) for number in range(SHARDS)]},
    "/v1/nodes/stats": statistics,
    "/v1/latency": lambda: {"nodes": []},
    "/v1/cluster/findings": lambda: {"findings": []},
    "/v1/operations": lambda: {"operations": []},
}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        path = self.path.partition("?")[0]
        if path == "/v1/events":
            return self.stream()
        if "include_history=true" in self.path:
            return self.reply("application/json", json.dumps(statistics(has_history=True)).encode())
        if path in DOCUMENTS:
            return self.reply("application/json", json.dumps(DOCUMENTS[path]()).encode())
        if path.startswith("/v1/"):
            return self.send_error(404)
        file = FILES / (path.rpartition("/")[2] or "index.html")
        types = {".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}
        self.reply(types.get(file.suffix, "text/html"), file.read_bytes())

    def reply(self, media_type, body):
        self.send_response(200)
        self.send_header("Content-Type", media_type)
        self.end_headers()
        self.wfile.write(body)

    def stream(self):
        self.reply("application/x-ndjson", b'{"type": "stream_started"}\n')
        for number in range(10_000):
            event = {"id": str(number), "type": "health_changed", "occurred_at": NOW,
                     "old": "suspect", "new": "alive", "subject": f"node:{name(number % 500)}"}
            self.wfile.write(json.dumps(event).encode() + b"\n")
            time.sleep(0.02)

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass


def serve():
    """Returns the URL."""
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"
