"""Runs programs. Ours are built, and those of Debian are installed, when they are first needed."""

import contextlib
import functools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

REPOSITORY = pathlib.Path(__file__).resolve().parents[3]
# Debian's package of each program or file that a test or a benchmark uses.
PACKAGES = {
    "chromium": "chromium", "curl": "curl", "dpkg-source": "dpkg-dev", "etcd": "etcd-server",
    "etcdctl": "etcd-client", "haproxy": "haproxy", "ip": "iproute2",
    "java": "default-jre-headless", "jq": "jq", "mkfs.ext4": "e2fsprogs", "nft": "nftables",
    "lintian": "lintian", "man": "man-db", "nginx": "nginx", "node": "nodejs",
    "objcopy": "binutils", "openssl": "openssl", "php": "php-cli", "prometheus": "prometheus",
    "redis-benchmark": "redis-tools", "redis-cli": "redis-tools", "redis-server": "redis-server",
    "systemd-analyze": "systemd", "tclsh": "tcl", "tsc": "node-typescript", "valgrind": "valgrind",
    "wrk": "wrk", "/usr/share/doc/php-redis": "php-redis", "/usr/share/php/Predis": "php-predis",
    "ruby": "ruby", "sidekiq": "ruby-sidekiq", "/usr/share/doc/ruby-redis": "ruby-redis",
    "/usr/share/doc/ruby-activesupport": "ruby-activesupport",
    "/usr/include/mimalloc.h": "libmimalloc-dev", "gcc": "gcc", "spin": "spin",
    "/usr/share/php/Symfony/Component/Cache": "php-symfony-cache",
    "strace": "strace", "go": "golang-go", "javac": "default-jdk-headless",
    "/usr/share/gocode/src/gopkg.in/validator.v2": "golang-gopkg-validator.v2-dev",
    "/usr/share/java/geronimo-annotation-1.3-spec.jar": "libgeronimo-annotation-1.3-spec-java",
}
# How long an interrupted program may clean up.
CLEAN_UP_SECONDS = 60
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


def on_termination(handler):
    """Python would end at once. Nodes would stay, because SIGHUP only makes them read files."""
    for ending in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(ending) != signal.SIG_IGN:
            signal.signal(ending, handler)


def family(pid):
    """The process and its descendants."""
    children = []
    with contextlib.suppress(OSError):  # It has ended.
        for path in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
            with contextlib.suppress(OSError):
                children += map(int, path.read_text().split())
    return [pid, *(member for child in children for member in family(child))]


def execute(words, **options):
    """Like `subprocess.run`. After a timeout or an interrupt, that would kill only the program, and
    a script could not end the servers that it has started."""
    with subprocess.Popen(words, text=True, errors="replace", **options) as child:
        try:
            output = child.communicate()
        except BaseException:
            for pid in family(child.pid) if child.poll() is None else ():
                with contextlib.suppress(OSError):
                    os.kill(pid, signal.SIGTERM)
            with contextlib.suppress(subprocess.TimeoutExpired):
                child.communicate(timeout=CLEAN_UP_SECONDS)
            child.kill()
            raise
    return subprocess.CompletedProcess(words, child.returncode, *output)


def prepared(script, *arguments):
    """The output of a script that uses the functions of deploy/lib/prepare.sh."""
    result = execute(
        ["bash", "-c", f'source "$0"; {script}', REPOSITORY / "deploy/lib/prepare.sh", *arguments],
        stdout=subprocess.PIPE)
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


def conda_tools(name, *packages):
    """Installs packages of conda-forge in .build/NAME, and returns the directory of programs."""
    if not shutil.which("micromamba"):
        raise Unavailable(f"install micromamba, to get {' '.join(packages)}")
    prepared('ensure_conda_tools "$@"', name, *packages)
    return REPOSITORY / ".build" / name / "bin"


def require_root(reason):
    if os.geteuid() != 0:
        raise Unavailable(f"{reason} need root")


@contextlib.contextmanager
def needing(feature):
    """A failure of the block means that this machine lacks the feature, as many containers do."""
    try:
        yield
    except Failure as failure:
        raise Unavailable(f"{feature} are not available: {failure}") from failure


@functools.cache
def require_swift():
    """Puts the toolchain, which also has clang, into PATH."""
    os.environ["PATH"] = prepared('require_swift; echo "$PATH"')


def prebuilt(name):
    """The path of a program beside EMBER_NODE, or None if it is not there."""
    if not BUILT_NODE:
        return None
    node = pathlib.Path(BUILT_NODE).resolve(strict=True)
    path = node if name == "ember-node" else node.with_name(name)
    return path if path.exists() else None


@functools.cache
def product(name):
    """The path of one of our programs: beside EMBER_NODE if it is there, or else built."""
    return prebuilt(name) or pathlib.Path(prepared('build_product "$1"; echo "$binaries/$1"', name))


def debian_package():
    """DEBIAN_PACKAGE names one that is built already."""
    options = ["--programs", product("emberctl").parent] if BUILT_NODE else []
    return pathlib.Path(os.environ.get("DEBIAN_PACKAGE")
                        or run(REPOSITORY / "deploy/debian/build", *options).strip())


def command(words):
    """The words as strings, with their program installed."""
    require(str(words[0]))
    return [str(word) for word in words]


def attempt(*words, cwd=None, **environment):
    """Runs a program to its end, whatever its status."""
    return execute(command(words), cwd=cwd, env=os.environ | environment, stdin=subprocess.DEVNULL,
                   stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def run(*words, cwd=None, **environment):
    """The standard output of a program that must succeed."""
    result = attempt(*words, cwd=cwd, **environment)
    if result.returncode != 0:
        raise Failure(f"{words[0]} has failed: {(result.stdout + result.stderr).strip()[-3_000:]}")
    return result.stdout


def run_visibly(*words, cwd=None, **environment):
    """Whether a program succeeds. Its output is not captured."""
    return execute(command(words), cwd=cwd, env=os.environ | environment).returncode == 0


def swift_tests(pattern, **environment):
    """Whether the Swift tests that match the pattern pass on our programs, and their output.

    It uses the test runner beside EMBER_NODE. Without one, deploy/test builds all Swift tests.
    """
    words = [REPOSITORY / "deploy/test"]
    if runner := prebuilt("ember-clusterPackageTests.xctest"):
        require("curl", "jq", "openssl", "prometheus", "redis-cli", "redis-server")
        words = [runner, "--testing-library", "swift-testing", "--no-parallel"]
    # The `production` build has no test runner, so only the programs come from the chosen variant.
    result = attempt(*words, "--filter", pattern, EMBER_NODE=str(product("ember-node")),
                     BUILD_VARIANT="shared", NO_COLOR="1", **environment)
    output = result.stderr + result.stdout
    # The runner also reports success if the pattern matches nothing.
    return result.returncode == 0 and bool(re.search("Test run with [1-9]", output)), output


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
