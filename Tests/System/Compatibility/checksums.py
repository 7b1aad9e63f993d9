"""SHA256SUMS lists every recorded file, so that a tidy test fails if one changes or is missing."""

import hashlib

from Tests.System.Compatibility.fixtures import HERE

LIST = HERE / "SHA256SUMS"


def listed():
    """The path of each file, whether it exists or not."""
    return [HERE / line.split(maxsplit=1)[1] for line in LIST.read_text().splitlines()]


def lists(path):
    """Whether the list has this file, or a file in this directory."""
    return any(path in (file, file.parent) for file in listed())


def add(files):
    """It only appends, so that no run can accept a changed fixture."""
    with LIST.open("a") as lines:
        for file in files:
            digest = hashlib.sha256(file.read_bytes()).hexdigest()
            lines.write(f"{digest}  {file.relative_to(HERE)}\n")
