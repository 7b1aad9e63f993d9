"""A directory for an archive, which can fail or be replaced while nodes write to it."""

import pathlib
import tempfile


class Location:
    """Nodes get `path`. It is a symbolic link, so that each change is one step."""

    def __init__(self, parent):
        self.path = parent / "archive"
        self.replace()

    def replace(self):
        """It becomes an empty directory."""
        self.link_to(pathlib.Path(tempfile.mkdtemp(dir=self.path.parent)))

    def fail(self):
        """It becomes something in which not even root can make a file."""
        self.link_to("/dev/null")

    def link_to(self, target):
        link = self.path.with_suffix(".new")
        link.symlink_to(target)
        link.replace(self.path)
