"""One ember-node, or one peer: a redis-server or a valkey-server."""

import atexit
import functools
import json
import pathlib
import re
import secrets
import shutil
import ssl
import tempfile
import urllib.error
import urllib.request

from Tests.System.Support.processes import HOST, HTTP_OFFSET, Process, free_ports, wait_until
from Tests.System.Support.resp import SLOTS, Connection, TLSConnection
from Tests.System.Support.tools import REPOSITORY, name_of, product, run

# Variables with which a busy machine causes no election and no failover.
GENEROUS_TIMEOUTS = dict(
    re.findall(r"^(\w+)=(.*)$", (REPOSITORY / "Tests/timeouts.env").read_text(), re.M))
# What users get. Only benchmarks and tests about timing ask for it.
DEFAULT_TIMINGS = {}


@functools.cache
def credentials(key="ec -pkeyopt ec_paramgen_curve:P-256"):
    """A directory with `secret`, `token`, `ca.crt`, `node.crt` and `node.key`. `key` is what
    follows `openssl req -newkey`."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="ember-credentials-"))
    atexit.register(shutil.rmtree, directory)
    for name in ("secret", "token"):
        (directory / name).touch(0o600)
        (directory / name).write_text(secrets.token_hex(32))
    extensions = {"ca": "-addext keyUsage=keyCertSign",
                  "node": "-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE "
                          f"-addext subjectAltName=DNS:localhost,IP:{HOST}"}
    for name, more in extensions.items():
        run(*f"openssl req -x509 -newkey {key} -nodes -days 90 -subj "
            f"/CN={name} -keyout {name}.key -out {name}.crt {more}".split(), cwd=directory)
    return directory


def with_secret():
    """The settings that users and tokens need."""
    return {"cluster_secret_file": credentials() / "secret"}


def with_token():
    """The settings of a node that asks everybody to log in."""
    return with_secret() | {"bootstrap_token_file": credentials() / "token"}


def with_tls():
    return {"tls_cert_file": credentials() / "node.crt", "tls_key_file": credentials() / "node.key"}


def with_archive(directory):
    """The settings of nodes whose archive is in the directory."""
    (location := directory / "archive").mkdir()
    return {"archive_url": location}


class Server(Process):
    """Serves RESP. A setting `some_name=1` becomes the option `--some-name 1`."""

    def __init__(self, name, program, port, settings, host=HOST):
        super().__init__(name)
        self.program = program
        self.port = port or free_ports(1)[0]
        self.endpoint = host, self.port
        self.address = f"{host}:{self.port}"
        self.settings = {"port": self.port, "bind": host} | settings
        # A program that runs this one.
        self.prefix = ()
        self.login = {}

    def command_line(self):
        """A setting that is `True` is an option without a value."""
        options = [word for name, value in self.settings.items()
                   for word in ("--" + name.replace("_", "-"), value) if word is not True]
        return [*self.prefix, self.program, *options]

    def await_start(self):
        wait_until(lambda: self.ask("PING"), f"{self.name} answers", 120, self)

    def connect(self, timeout=60):
        return Connection(self.port, self.endpoint[0], timeout, **self.login)

    def ask(self, *words):
        """The reply to one command, on a new connection. Raises a `Refusal`."""
        with self.connect() as connection:
            return connection(*words)

    def attempt(self, *words):
        with self.connect() as connection:
            return connection.attempt(*words)

    def info(self, *sections, command="INFO"):
        with self.connect() as connection:
            return connection.info(*sections, command=command)

    def takes_write(self, key):
        return self.attempt("SET", key, 1) == b"OK"

    def serves(self):
        return self.info(command="CLUSTER INFO")["cluster_state"] == "ok"

    def is_linked(self):
        """Whether it is a replica that follows its primary."""
        return self.info("replication").get("master_link_status") == "up"

    def take_all_slots(self):
        self.ask("CLUSTER ADDSLOTSRANGE", 0, SLOTS - 1)
        self.await_slots()

    @property
    def id(self):
        return self.ask("CLUSTER MYID").decode()


class Peer(Server):
    """By default in cluster mode, without persistence, and without a delay before a copy."""

    def __init__(self, program="redis-server", port=None, host=None, **settings):
        defaults = {"cluster_enabled": "yes", "save": "", "repl_diskless_sync_delay": 0}
        super().__init__(name_of(program), program, port, defaults | settings,
                         host.address if host else HOST)
        self.host = host
        if host:
            self.prefix = host.prefix
            self.settings["protected_mode"] = "no"

    def await_slots(self):
        wait_until(self.serves, f"{self.name} serves all slots", 120, self)


class PeerSentinel(Server):
    """A Sentinel of peers. It takes their primary for dead after a second."""

    def __init__(self, primary, name="mymaster", quorum=1, password=None, host=None):
        super().__init__("sentinel", primary.program, None, {}, host.address if host else HOST)
        self.prefix = host.prefix if host else ()
        self.watched = name
        self.login = {"password": password}
        (self.directory / "sentinel.conf").write_text(
            f"port {self.port}\nbind {self.endpoint[0]}\n"
            + (f"requirepass {password}\n" if password else "")
            + f"sentinel monitor {name} {primary.endpoint[0]} {primary.port} {quorum}\n"
            f"sentinel down-after-milliseconds {name} 1000\n"
            f"sentinel failover-timeout {name} 3000\n")

    def command_line(self):
        return [*self.prefix, self.program, self.directory / "sentinel.conf", "--sentinel"]

    def names(self, server):
        return int(self.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", self.watched)[1]) == server.port

    def knows(self, replicas, sentinels):
        """Whether it has found so many replicas, and so many other sentinels."""
        return [len(self.ask("SENTINEL", kind, self.watched))
                for kind in ("REPLICAS", "SENTINELS")] == [replicas, sentinels]


class Problem(OSError):
    """An answer of the API with a status of 400 or more."""

    def __init__(self, request, status, body):
        super().__init__(f"{request}: {status} {body}")
        self.status = status


class Node(Server):
    """Its clients use the token and the certificate that its settings name. `program` and `cli`
    are the ember-node and the emberctl of another build."""

    # For nodes that are created without `timeouts`. The benchmarks replace it.
    timeouts = GENEROUS_TIMEOUTS

    def __init__(self, program=None, port=None, host=None, timeouts=None, cli=None, **settings):
        data = host.data if host else "data"
        super().__init__("ember-node", program or product("ember-node"), port,
                         {"data_dir": data} | settings, host.address if host else HOST)
        self.environment |= self.timeouts if timeouts is None else timeouts
        self.cli = cli
        self.data = self.directory / data
        self.host = host
        if host:
            self.prefix = host.prefix
            self.settings["insecure_bind"] = "yes"
        self.token = None
        if "bootstrap_token_file" in settings:
            self.token = settings["bootstrap_token_file"].read_text()
            self.login = {"username": "bootstrap", "password": self.token}
        has_tls = "tls_cert_file" in settings
        scheme = "https" if has_tls and "tls_port" not in settings else "http"
        self.url = f"{scheme}://{self.endpoint[0]}:{self.port + HTTP_OFFSET}"
        self.tls = ssl.create_default_context(cafile=credentials() / "ca.crt") if has_tls else None
        self.opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.tls))

    def await_start(self):
        wait_until(lambda: self.read("/readyz"), f"{self.address} is ready", 120, self)

    def connect(self, timeout=60):
        if self.url.startswith("http:"):
            return super().connect(timeout)
        return TLSConnection(self.port, self.endpoint[0], timeout, **self.login,
                             ssl_ca_certs=credentials() / "ca.crt")

    def emberctl(self, *words):
        """The output of an `emberctl` command that is sent to this node, and must succeed."""
        variables = {"EMBER_ENDPOINTS": self.url}
        if self.token:
            variables["EMBER_TOKEN"] = self.token
        if self.url.startswith("https:"):
            variables["EMBER_CA_FILE"] = str(credentials() / "ca.crt")
        return run(self.cli or product("emberctl"), *words, **variables)

    def wait(self, *options, seconds=60):
        """Waits until its cluster has settled. The options are those of `emberctl wait`."""
        self.emberctl("wait", *options, "--timeout", f"{seconds}s")

    def await_slots(self):
        self.wait("--healthy", seconds=120)

    def take_all_databases(self):
        """Forms a cluster of this node alone, with the keyspace `databases`."""
        self.call("POST", "/v1/cluster/bootstrap?wait=60s",
                  {"addresses": [self.address], "keyspace": "databases",
                   "write_spec": False})
        self.await_slots()

    @property
    def sentinel(self):
        """Host and port, if it has the setting `sentinel_port`."""
        return self.endpoint[0], self.settings["sentinel_port"]

    def open(self, path, method="GET", body=None, timeout=90, url=None, headers=None):
        """The response of the API. Raises a `Problem`."""
        request = urllib.request.Request((url or self.url) + path, method=method,
                                         headers=headers or {})
        if self.token:
            request.add_header("Authorization", f"Bearer {self.token}")
        if body is not None:
            request.data = json.dumps(body).encode()
            request.add_header("Content-Type", "application/json")
        try:
            return self.opener.open(request, timeout=timeout)
        except urllib.error.HTTPError as error:
            raise Problem(f"{method} {path}", error.code, error.read().decode()) from None

    def read(self, path):
        with self.open(path, timeout=10) as response:
            return response.read()

    def get(self, path):
        return json.loads(self.read(path))

    def call(self, method, path, body=None, **options):
        with self.open(path, method, body, **options) as response:
            return json.loads(response.read() or "null")

    def metric(self, name):
        return float(re.search(rf"^{name} (\S+)", self.read("/metrics").decode(), re.M)[1])

    @property
    def shard_id(self):
        return self.ask("CLUSTER MYSHARDID").decode()
