"""The programs of this build, and those of earlier commits."""

import functools
import os
import pathlib
import subprocess
from typing import NamedTuple

from Tests.System.Support.tools import REPOSITORY, Failure, execute, product, run

# Release 0.8.0. It is the last commit with the feature level before that of this build.
PREVIOUS_RELEASE = "8a47e078"
# The first commit whose stored data every later release opens.
OLDEST_RELEASE = "5dd1be41"


class Build(NamedTuple):
    """`Node` and `Cluster` take it as `**build._asdict()`."""

    program: pathlib.Path
    cli: pathlib.Path


def current():
    return Build(product("ember-node"), product("emberctl"))


@functools.cache
def built_from(commit):
    """The first call in a clone compiles the commit, which takes about ten minutes."""
    result = execute([pathlib.Path(__file__).with_name("build-release"), commit],
                     stdout=subprocess.PIPE)
    if result.returncode != 0:
        raise Failure(f"the commit {commit} could not be built; see the error above")
    directory = pathlib.Path(result.stdout.strip())
    return Build(directory / "ember-node", directory / "emberctl")


def previous_files(directory, *paths):
    """Unpacks these paths of the previous release into the directory, and returns it."""
    archive = directory / "previous.tar"
    run("git", "-C", REPOSITORY, "archive", "--output", archive, PREVIOUS_RELEASE, *paths)
    run("tar", "--extract", "--file", archive, "--directory", directory)
    return directory


def previous():
    """OLD_NODE names another ember-node, with its emberctl beside it."""
    if not (name := os.environ.get("OLD_NODE")):
        return built_from(PREVIOUS_RELEASE)
    program = pathlib.Path(name).resolve(strict=True)
    return Build(program, program.with_name("emberctl"))
