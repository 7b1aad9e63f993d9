"""What the recorder and the tests share. The directory of each release has these files. One that
is named after a commit has only tarballs.

    openapi.json       the contract, for CompatibilityTests and the generated client
    values.yaml        the default values of the Helm chart, for test_chart.py
    names.txt          the stable metrics, options of ember-node, and commands of emberctl
    KEYSPACE.tar.xz    the files of a cluster of one node:
        data/            its data directory after a crash
        archive/         its encrypted archive, with a backup and later writes
        backup/          a backup in a directory
        secrets/         its credentials, which protect nothing else
        expected.json    the replies that it gave, so that tests do not depend on today's recorder
    SCENARIO-log.tar.xz, SCENARIO-snapshot.tar.xz
                       the files of a cluster after one of the scenarios, as recording.py describes:
        nodes/N/         the data directory of each node after a crash
        archive/, backup/, secrets/, expected.json
"""

import json
import pathlib
import re
import secrets
import tarfile

from Tests.System.Support.tools import REPOSITORY, product, run

HERE = pathlib.Path(__file__).resolve().parent
# Oldest first.
RELEASES = sorted(HERE.glob("[0-9]*.*"), key=lambda path: [*map(int, path.name.split("."))])
KEYSPACES = "slots", "databases"
# The directories of the releases, and those that are named after a commit.
BUILDS = sorted({tarball.parent for tarball in HERE.glob("*/*.tar.xz")})


def node_settings(files):
    """The settings of a node that uses the archive and the secrets of an unpacked fixture."""
    secret_files = {f"{path.name.replace('-', '_')}_file": path
                    for path in (files / "secrets").iterdir()}
    return {"archive_url": files / "archive"} | secret_files


def create_secrets(files, is_encrypted=True):
    for name in ("archive", "secrets"):
        (files / name).mkdir(parents=True)
    for name in ("cluster-secret", "bootstrap-token", *["archive-key"] * is_encrypted):
        (files / "secrets" / name).touch(0o600)
        (files / "secrets" / name).write_text(secrets.token_hex(32))


def without_owner(entry):
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = "root"
    return entry


def pack(files, tarball):
    with tarfile.open(tarball, "x:xz", preset=9) as packed:
        packed.add(files, ".", filter=without_owner)


def replies(node, commands):
    """Pairs of a command and its reply, in the form that JSON gives back."""
    with node.connect() as client:
        pairs = [(command, client(command)) for command in commands]
    return json.loads(json.dumps(pairs, default=lambda value: value.decode("latin-1")))


def section(page, heading):
    """The text of a page of the manual, from this heading to the next one."""
    text = (REPOSITORY / "deploy/docs" / page).read_text()
    return text.split(f"\n{heading}\n")[1].split("\n#")[0]


def metric_names():
    """A node leaves out metrics without a sample, but the generated reference has all."""
    page = section("reference/metrics.md", "## Stable metrics")
    for name, kind, labels in re.findall(r"^\| `(\w+)` \| (\w+) \|([^|]*)\|", page, re.M):
        yield f"metric {name} {kind}"
        yield from (f"metric {name} label {label}" for label in re.findall(r"`(\w+)`", labels))


def node_names():
    usage = run(product("ember-node"), "--help")
    return (f"ember-node {option}" for option in re.findall(r"^  (--[\w-]+)", usage, re.M))


def is_stable(entry):
    """Whether the help shows this command or argument of emberctl without the mark of beta."""
    return entry.get("shouldDisplay", True) and not entry.get("abstract", "").startswith("(beta)")


def emberctl_commands(command=None, parents=()):
    """Pairs of a command's words, such as "emberctl node list", and the parser's description."""
    command = command or json.loads(run(product("emberctl"), "--experimental-dump-help"))["command"]
    path = (*parents, command["commandName"])
    yield " ".join(path), command
    for subcommand in command.get("subcommands", []):
        yield from emberctl_commands(subcommand, path)


def emberctl_names():
    for path, command in emberctl_commands():
        if not is_stable(command):
            continue
        yield path
        for argument in filter(is_stable, command.get("arguments", [])):
            for name in argument.get("names", []):
                dashes = "--" if name["kind"] == "long" else "-"
                yield f"{path} {dashes}{name['name']}"


def stable_names():
    """The lines of names.txt for this build."""
    return {*metric_names(), *node_names(), *emberctl_names()}
