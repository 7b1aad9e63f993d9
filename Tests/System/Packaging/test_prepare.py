"""The README's commands refuse a system that cannot compile the project, before they compile."""

import os
import shutil

import pytest

from Tests.System.Support.tools import REPOSITORY, attempt

pytestmark = [pytest.mark.ci, pytest.mark.parametrize("script", ["local-cluster", "test"])]


def refusal(script, **environment):
    result = attempt(REPOSITORY / "deploy" / script, **environment)
    assert result.returncode != 0 and "building" not in result.stderr
    assert "use the tarball" in result.stderr
    return result.stderr


def test_an_old_library_is_named(script, tmp_path):
    # The version in Ubuntu 22.04.
    (tmp_path / "jansson.pc").write_text("Name: jansson\nDescription: old\nVersion: 2.13.1\n")
    assert "jansson 2.13.1 (needs 2.14)" in refusal(script, PKG_CONFIG_PATH=str(tmp_path))


def test_an_old_system_is_refused(script, tmp_path):
    (tmp_path / "getconf").write_text("#!/bin/sh\necho glibc 2.35\n")
    (tmp_path / "getconf").chmod(0o755)
    assert "glibc 2.35 is older" in refusal(script, PATH=f"{tmp_path}:{os.environ['PATH']}")


def test_a_system_without_apt_is_refused(script, tmp_path):
    (tmp_path / "dirname").symlink_to(shutil.which("dirname"))
    assert "not based on Debian" in refusal(script, PATH=str(tmp_path))
