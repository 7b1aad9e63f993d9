"""An S3 server with one bucket, for the archive.

    with Bucket() as bucket:
        node = Node(**bucket.settings())
        node.environment |= bucket.credentials

SeaweedFS checks signatures, and speaks TLS. It is installed where there is micromamba, and WEED
names another copy. Elsewhere moto stands in, which checks nothing and keeps all in memory.
"""

import contextlib
import functools
import json
import os
import pathlib
import re
import secrets
import shutil
import signal
import socket
import socketserver
import threading
import time
from collections.abc import Iterable

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import BUS_OFFSET, HOST, Process, free_ports, wait_until
from Tests.System.Support.servers import credentials
from Tests.System.Support.tools import REPOSITORY, attempt, conda_tools, prepared

SEAWEEDFS = "seaweedfs=4.18"
MINIO = "minio-server=2025.01.20.14.49.07"


@functools.cache
def weed():
    """The program of SeaweedFS; None where it cannot be had."""
    if "WEED" in os.environ:
        return os.environ["WEED"] or None
    return conda_tools("seaweedfs", SEAWEEDFS) / "weed" if shutil.which("micromamba") else None


@functools.cache
def moto():
    prepared('ensure_python_tools "$repository/deploy/lib/moto.txt" venv-moto')
    return REPOSITORY / ".build/venv-moto/bin/moto_server"


class Bucket(Process):
    """The bucket `archive` on loopback."""

    def __init__(self, tls=False):
        super().__init__("SeaweedFS" if weed() else "moto")
        self.tls = tls
        self.ports = free_ports(4)
        self.endpoint = f"{'https' if tls else 'http'}://{HOST}:{self.ports[0]}"
        self.credentials = {"AWS_ACCESS_KEY_ID": "ember",
                            "AWS_SECRET_ACCESS_KEY": secrets.token_urlsafe(30)}

    def settings(self, prefix="ember"):
        """Those of a node that uses the bucket. It also needs `credentials` as its environment."""
        trust = {"archive_ca_file": credentials() / "ca.crt"} if self.tls else {}
        return {"archive_url": f"s3://archive/{prefix}", "archive_endpoint": self.endpoint} | trust

    def command_line(self):
        certificate, key = credentials() / "node.crt", credentials() / "node.key"
        if not weed():
            tls = ["--ssl-cert", certificate, "--ssl-key", key] if self.tls else []
            return [moto(), "--host", HOST, "--port", self.ports[0], *tls]
        user, secret = self.credentials.values()
        (self.directory / "users.json").write_text(json.dumps({"identities": [{
            "name": user, "credentials": [{"accessKey": user, "secretKey": secret}],
            "actions": ["Admin", "Read", "Write", "List"]}]}))
        # Each server also listens 10,000 ports higher.
        ports = zip(("s3", "master", "volume", "filer"), self.ports)
        tls = [f"-s3.cert.file={certificate}", f"-s3.key.file={key}"] if self.tls else []
        return [weed(), "server", "-dir=.", f"-ip={HOST}", f"-ip.bind={HOST}", "-s3",
                "-s3.config=users.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock",
                "-filer.localSocket=filer.sock", "-master.telemetry=false",
                "-master.volumeSizeLimitMB=1024", "-volume.max=64", "-volume.minFreeSpace=0",
                "-volume.preStopSeconds=0", *(f"-{name}.port={port}" for name, port in ports), *tls]

    def await_start(self):
        def takes_objects():
            self.request("PUT", "")
            # SeaweedFS makes its volumes for the first object that has bytes.
            return (self.request("PUT", "/ready", "--data-binary", "x" * 10_000)
                    and self.request("DELETE", "/ready"))

        wait_until(takes_objects, f"{self.name} takes objects", 120, self, interval=0.3)

    def request(self, method, path, *options):
        """Whether a signed request for a path below the bucket succeeds. Options go to curl."""
        return attempt(
            "curl", "--silent", "--fail", "--max-time", 20, "--request", method,
            "--cacert", credentials() / "ca.crt", "--aws-sigv4", "aws:amz:us-east-1:s3",
            "--user", ":".join(self.credentials.values()),
            "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD", *options,
            f"{self.endpoint}/archive{path}").returncode == 0

    def pause(self):
        """From now on it takes connections, and answers nothing."""
        self.child.send_signal(signal.SIGSTOP)

    def resume(self):
        self.child.send_signal(signal.SIGCONT)

    def stop(self):
        """Its clean end takes seconds, and a paused server has none."""
        self.kill()
        for port in self.ports:
            for path in pathlib.Path("/tmp").glob(f"seaweedfs-*-grpc-{port + BUS_OFFSET}.sock"):
                path.unlink(missing_ok=True)


class VersionedBucket(Bucket):
    """The bucket `archive` in MinIO, with Object Lock and therefore with versioning."""

    def __init__(self) -> None:
        super().__init__()
        self.name = "MinIO"
        user, secret = self.credentials.values()
        self.environment = {"MINIO_ROOT_USER": user, "MINIO_ROOT_PASSWORD": secret,
                            "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"}

    def command_line(self) -> list:
        return [conda_tools("minio", MINIO) / "minio", "server", "--quiet", "--certs-dir", "certs",
                "--address", f"{HOST}:{self.ports[0]}", "data"]

    def await_start(self) -> None:
        wait_until(
            lambda: self.request("PUT", "", "--header", "x-amz-bucket-object-lock-enabled: true"),
            "MinIO makes a bucket", 120, self, interval=0.3)

    def path(self, name: str) -> pathlib.Path:
        """MinIO has a directory for each name, with all its versions in the file `xl.meta`."""
        return self.directory / "data/archive" / name

    def has(self, name: str) -> bool:
        return self.request("GET", f"/{name}", "--output", os.devnull)

    def add_markers(self, names: Iterable[str]) -> None:
        """Leaves these names as if an object had been stored and deleted. The file of one such
        object is copied, because two requests for each would take many minutes."""
        assert self.request("PUT", "/model", "--data-binary", "x" * 500)
        assert self.request("DELETE", "/model")
        versions = (self.path("model") / "xl.meta").read_bytes()
        for name in names:
            self.path(name).mkdir(parents=True, exist_ok=True)
            (self.path(name) / "xl.meta").write_bytes(versions)


class BucketProxy(socketserver.ThreadingTCPServer):
    """Stands for a bucket without TLS. It notes each request, and delays it by `delay` seconds.
    It denies the requests whose first line matches the pattern `denied`."""

    DENIAL = b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, bucket, delay=0):
        super().__init__((HOST, 0), None)
        self.bucket = bucket
        self.credentials = bucket.credentials
        self.delay = delay
        self.denied = None
        # Each is a method and a target.
        self.requests = []

    def __enter__(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def settings(self):
        endpoint = f"http://{HOST}:{self.server_address[1]}"
        return self.bucket.settings() | {"archive_endpoint": endpoint}

    def finish_request(self, request, client_address):
        with socket.create_connection((HOST, self.bucket.ports[0])) as server:
            threading.Thread(target=self.relay, args=(server, request), daemon=True).start()
            self.relay(request, server)

    def relay(self, source, target):
        """A client waits for each reply, so a request begins with a read."""
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 18):
                if line := re.match(rb"([A-Z]+) (/\S*) HTTP/1", data):
                    self.requests.append((line[1].decode(), line[2].decode()))
                    time.sleep(self.delay)
                    if self.denied and re.search(self.denied, line[0].decode()):
                        source.sendall(self.DENIAL)
                        break
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)


class BucketCluster(Cluster):
    """A cluster whose nodes archive to the bucket."""

    def __init__(self, bucket, *shape, **settings):
        super().__init__(*shape, **bucket.settings(), **settings)
        self.bucket = bucket

    def make_node(self, port, **settings):
        node = super().make_node(port, **settings)
        node.environment |= self.bucket.credentials
        return node

    def await_window(self):
        """Returns the archive's document when its first moment can be restored."""
        wait_until(lambda: self.get("/v1/archive")["windows"], "a restorable window", 60, self, 0.2)
        return self.get("/v1/archive")
