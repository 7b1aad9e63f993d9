"""Runs programs. Ours are built, and those of Debian are installed, when they are first needed."""

import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
# Debian's package of each program or file that a test or a benchmark uses.
PACKAGES = {
    "chromium": "chromium", "curl": "curl", "dpkg-source": "dpkg-dev", "etcd": "etcd-server",
    "etcdctl": "etcd-client", "ip": "iproute2", "java": "default-jre-headless",
    "lintian": "lintian", "man": "man-db", "nginx": "nginx", "node": "nodejs",
    "objcopy": "binutils", "openssl": "openssl", "php": "php-cli", "prometheus": "prometheus",
    "redis-benchmark": "redis-tools", "redis-cli": "redis-tools", "redis-server": "redis-server",
    "systemd-analyze": "systemd", "tclsh": "tcl", "tsc": "node-typescript", "valgrind": "valgrind",
    "wrk": "wrk", "/usr/share/doc/php-redis": "php-redis",
    "/usr/include/mimalloc.h": "libmimalloc-dev",
    "/usr/share/php/Symfony/Component/Cache": "php-symfony-cache",
}
# A node would take the variable for a setting, and warn of it.
BUILT_NODE = os.environ.pop("EMBER_NODE", "")
# Debian keeps some servers there.
os.environ["PATH"] = os.environ.get("PATH", os.defpath) + ":/usr/sbin"
# A proxy cannot reach the nodes.
os.environ["no_proxy"] = ",".join(filter(None, [os.environ.get("no_proxy"), "127.0.0.1"]))


class Failure(Exception):
    """What has gone wrong, as one sentence."""


class Unavailable(Failure):
    """This machine cannot do it. A test is skipped then."""


def report(text):
    print(text, file=sys.stderr, flush=True)


def prepared(script, *arguments):
    """The output of a script that uses the functions of deploy/lib/prepare.sh."""
    result = subprocess.run(
        ["bash", "-c", f'source "$0"; {script}', REPOSITORY / "deploy/lib/prepare.sh", *arguments],
        stdout=subprocess.PIPE, text=True)
    if result.returncode != 0:
        raise Failure(f"this has failed: {script}, with {arguments}")
    return result.stdout.strip()


def require(*names):
    """Installs those of the `PACKAGES` that are missing."""
    missing = [name for name in names if name in PACKAGES
               and not (os.path.exists(name) if name.startswith("/") else shutil.which(name))]
    if not missing:
        return
    try:
        prepared('ensure_packages "$@"', *(f"{name}={PACKAGES[name]}" for name in missing))
    except Failure as failure:
        if os.geteuid() == 0 and shutil.which("apt-get"):
            raise
        raise Unavailable(f"install {' '.join(PACKAGES[name] for name in missing)}") from failure


def require_root(reason):
    if os.geteuid() != 0:
        raise Unavailable(f"{reason} need root")


@functools.cache
def require_swift():
    """Puts the toolchain, which also has clang, into PATH."""
    os.environ["PATH"] = prepared('require_swift; echo "$PATH"')


@functools.cache
def product(name):
    """The path of one of our programs: beside EMBER_NODE if it is there, or else built."""
    if BUILT_NODE:
        node = pathlib.Path(BUILT_NODE).resolve(strict=True)
        path = node if name == "ember-node" else node.with_name(name)
        if path.exists():
            return path
    return pathlib.Path(prepared('build_release "$1"; echo "$program"', name))


def command(words):
    """The words as strings, with their program installed."""
    require(str(words[0]))
    return [str(word) for word in words]


def attempt(*words, cwd=None, **environment):
    """Runs a program to its end, whatever its status."""
    return subprocess.run(command(words), cwd=cwd, env=os.environ | environment, text=True,
                          errors="replace", stdin=subprocess.DEVNULL, capture_output=True)


def run(*words, cwd=None, **environment):
    """The standard output of a program that must succeed."""
    result = attempt(*words, cwd=cwd, **environment)
    if result.returncode != 0:
        raise Failure(f"{words[0]} has failed: {(result.stdout + result.stderr).strip()[-3_000:]}")
    return result.stdout


def run_visibly(*words, cwd=None, **environment):
    """Whether a program succeeds. Its output is not captured."""
    return subprocess.run(command(words), cwd=cwd, env=os.environ | environment).returncode == 0


def redis_server():
    return os.environ.get("REDIS") or "redis-server"


def valkey_server():
    """None where Valkey is not installed."""
    return shutil.which(os.environ.get("VALKEY") or "valkey-server")


def programs_in(variable):
    """The paths in a variable that separates them by colons."""
    return [path for path in os.environ.get(variable, "").split(":") if path]


@functools.cache
def name_of(peer):
    """Such as `Valkey 9.1`."""
    text = run(peer, "--version")
    is_valkey = "valkey" in (os.path.basename(peer) + text).lower()
    return ("Valkey " if is_valkey else "Redis ") + re.search(r"v=(\d+\.\d+)", text)[1]
