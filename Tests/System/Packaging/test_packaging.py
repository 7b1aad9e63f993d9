"""The Debian package and the container image.

The scenarios beside this file are in bash, because they run the commands of the manual in their own
shell, with mounts of their own. Each says at its head what it tries.
"""

import os
import pathlib

import pytest

from Tests.System.Support.tools import attempt, debian_package, require, run, run_visibly
from Tests.System.Upgrade import builds

HERE = pathlib.Path(__file__).parent
UNIT = "ember@6379.service"


@pytest.fixture(scope="module")
def package():
    return debian_package()


@pytest.mark.program("package")
def test_the_package_is_small_and_has_no_lint(package):
    assert package.stat().st_size <= 16_000_000
    run("lintian", "--allow-root", "--fail-on", "error", package)


@pytest.mark.program("package")
def test_the_unit_is_valid_and_exposes_little(package, tmp_path):
    require("systemd-analyze", "man")
    # The root has the package, and what the unit needs of a system.
    run("dpkg-deb", "--extract", package, tmp_path)
    run("cp", "-r", "/lib/systemd/system", tmp_path / "lib/systemd")
    run("install", "-D", os.devnull, tmp_path / "bin/sh")
    result = attempt("systemd-analyze", "verify", f"--root={tmp_path}", UNIT,
                     MANPATH=str(tmp_path / "usr/share/man"))
    assert (result.returncode, result.stdout + result.stderr) == (0, "")
    # The threshold is in tenths.
    run("systemd-analyze", "security", "--offline=true", "--threshold=30", f"--root={tmp_path}",
        UNIT)


@pytest.fixture
def systemd(namespaces):
    if attempt("findmnt", "--types", "cgroup2").returncode != 0:
        pytest.skip("systemd needs version 2 of control groups")


@pytest.mark.program("first-day")
def test_a_first_day_with_the_package_and_the_manual(systemd, package):
    assert run_visibly(HERE / "first-day", package)


@pytest.mark.program("access")
def test_a_new_service_needs_credentials_and_an_upgraded_one_does_not(systemd, package, tmp_path):
    source = builds.previous_files(tmp_path, "deploy", "openapi", ".github")
    old = run(source / "deploy/debian/build", "--programs", builds.previous().program.parent,
              "--version", "0.8.0", DEB_BUILD_OPTIONS="noautodbgsym").strip()
    assert run_visibly(HERE / "access", old, package)


@pytest.mark.program("image")
def test_the_image_and_the_compose_file(namespaces, package):
    assert run_visibly(HERE / "image", package)
