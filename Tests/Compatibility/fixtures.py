"""What the recorder and the tests share. The directory of each release has:

    openapi.json       the contract, for CompatibilityTests and the generated client
    values.yaml        the default values of the Helm chart, for test_chart.py
    names.txt          metrics, options of ember-node, and commands and options of emberctl
    KEYSPACE.tar.xz    the files of a cluster of one node:
        data/            its data directory after a crash
        archive/         its encrypted archive, with a backup and later writes
        backup/          a backup in a directory
        secrets/         its credentials, which protect nothing else
        expected.json    the replies that it gave, so that tests do not depend on today's recorder
"""

import json
import pathlib
import re

from Tests.Harness.tools import REPOSITORY, product, run

HERE = pathlib.Path(__file__).parent
# Oldest first.
RELEASES = sorted(HERE.glob("[0-9]*"), key=lambda path: [*map(int, path.name.split("."))])
KEYSPACES = "slots", "databases"


def node_settings(files):
    """The settings of a node that uses the archive and the secrets of an unpacked fixture."""
    return {"archive_url": files / "archive",
            "archive_key_file": files / "secrets/archive-key",
            "cluster_secret_file": files / "secrets/cluster-secret",
            "bootstrap_token_file": files / "secrets/bootstrap-token"}


def replies(node, commands):
    """Pairs of a command and its reply, in the form that JSON gives back."""
    with node.connect() as client:
        pairs = [(command, client(command)) for command in commands]
    return json.loads(json.dumps(pairs, default=lambda value: value.decode("latin-1")))


def metric_names():
    """A node leaves out metrics without a sample, but the generated reference has all."""
    page = (REPOSITORY / "deploy/docs/reference/metrics.md").read_text()
    for name, kind, labels in re.findall(r"^\| `(\w+)` \| (\w+) \|([^|]*)\|", page, re.M):
        yield f"metric {name} {kind}"
        yield from (f"metric {name} label {label}" for label in re.findall(r"`(\w+)`", labels))


def node_names():
    usage = run(product("ember-node"), "--help")
    return (f"ember-node {option}" for option in re.findall(r"^  (--[\w-]+)", usage, re.M))


def emberctl_names(command, parents=()):
    path = (*parents, command["commandName"])
    yield " ".join(path)
    for argument in command.get("arguments", []):
        for name in argument.get("names", []) if argument["shouldDisplay"] else []:
            dashes = "--" if name["kind"] == "long" else "-"
            yield " ".join([*path, dashes + name["name"]])
    for subcommand in command.get("subcommands", []):
        if subcommand.get("shouldDisplay", True):
            yield from emberctl_names(subcommand, path)


def public_names():
    """The lines of names.txt for this build."""
    usage = json.loads(run(product("emberctl"), "--experimental-dump-help"))
    return {*metric_names(), *node_names(), *emberctl_names(usage["command"])}
