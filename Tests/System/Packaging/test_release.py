"""The files that deploy/release builds."""

import hashlib
import json
import pathlib
import re
import shutil
import tarfile

import pytest
import yaml

from Tests.System.Support.tools import (
    REPOSITORY, attempt, prepared, product, require_swift, run, run_visibly)

HERE = pathlib.Path(__file__).parent
RELEASE = REPOSITORY / "deploy/release"
KEY = "release@ember-cluster.example"
RELATIVE_LINK = re.compile(r"(?:\]\(|^\[[^\]\n]+\]: )(?!\w+:)([^)#\s]+)", re.M)
VALIDATE_SBOM = """
import json, sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
from packageurl import PackageURL

text = open(sys.argv[1]).read()
for component in json.loads(text)["components"]:
    assert PackageURL.from_string(component["purl"]).name == component["name"]
sys.exit(JsonStrictValidator(SchemaVersion.V1_5).validate_str(text))
"""


@pytest.fixture(scope="module")
def version():
    return run(product("ember-node"), "--version").split()[1]


@pytest.fixture(scope="module")
def keyring(tmp_path_factory):
    prepared("ensure_packages gpg-agent=gnupg")
    home = str(tmp_path_factory.mktemp("gnupg"))
    run("gpg", "--batch", "--passphrase=", "--quick-generate-key", KEY, "ed25519", GNUPGHOME=home)
    yield home
    run("gpgconf", "--kill", "all", GNUPGHOME=home)


@pytest.fixture(scope="module")
def files(tmp_path_factory, keyring):
    output = tmp_path_factory.mktemp("release")
    run(RELEASE, "--programs", product("emberctl").parent, "--output", output, "--sign", KEY,
        GNUPGHOME=keyring)
    return output


@pytest.fixture(scope="module")
def tree(files, version, tmp_path_factory):
    parent = tmp_path_factory.mktemp("unpacked")
    run("tar", "--extract", "--file", *files.glob("*.tar.gz"), "--directory", parent)
    return parent / f"ember-cluster-{version}"


def test_the_signed_checksums_cover_every_file(files, keyring):
    run("gpg", "--verify", "SHA256SUMS.asc", "SHA256SUMS", cwd=files, GNUPGHOME=keyring)
    lines = run("sha256sum", "--check", "SHA256SUMS", cwd=files).splitlines()
    checked = {line.split(":")[0] for line in lines}
    assert {path.name for path in files.iterdir()} - checked == {"SHA256SUMS", "SHA256SUMS.asc"}


def test_everything_has_the_same_version(files, tree, version):
    (package,) = files.glob("ember-cluster_*.deb")
    assert run("dpkg-deb", "--field", package, "Version").strip() == version
    with tarfile.open(files / f"ember-cluster-{version}.tgz") as chart:
        metadata = yaml.safe_load(chart.extractfile("ember-cluster/Chart.yaml"))
    assert metadata["appVersion"] == version
    assert json.loads((tree / "openapi/openapi.json").read_text())["info"]["version"] == version
    assert run(tree / "bin/emberctl", "--version").split() == ["emberctl", version]


def test_the_tarball_has_the_documents(tree):
    for name in ("deploy/docs/README.md", "deploy/prometheus/alerts.yml",
                 "deploy/grafana/raft.json", "share/man/man1/emberctl.1.gz",
                 "share/man/man8/ember-node.8.gz", "third-party/swift-nio/NOTICE.txt"):
        assert (tree / name).stat().st_size > 0


def broken_links(directory):
    """Leaves out links to tests, which are not part of a release."""
    links = [(page, link) for page in directory.rglob("*.md")
             for link in RELATIVE_LINK.findall(page.read_text())
             if not re.search("/Tests/|/fuzz$", link)]
    assert links
    return [(page.name, link) for page, link in links if not (page.parent / link).exists()]


def test_the_links_in_the_tarball_work(tree):
    assert broken_links(tree) == []


def test_the_links_in_the_package_work(files, tmp_path):
    run("dpkg-deb", "--extract", *files.glob("ember-cluster_*.deb"), tmp_path)
    assert broken_links(tmp_path) == []


def test_the_sbom_is_valid(files):
    prepared('ensure_python_tools "$1" venv-sbom', HERE / "sbom.txt")
    run(REPOSITORY / ".build/venv-sbom/bin/python3", "-c", VALIDATE_SBOM, *files.glob("*.cdx.json"))


def test_every_library_is_in_the_sbom_and_has_its_notice(files, tree):
    (sbom,) = files.glob("*.cdx.json")
    listed = {}
    for component in json.loads(sbom.read_text())["components"]:
        notices = {path.name for path in (tree / "third-party" / component["name"]).iterdir()}
        assert notices & {"copyright", "LICENSE.txt", "GPL-3"}
        listed |= {file["name"]: file["hashes"][0]["content"] for file in component["components"]}
    assert listed == {f"lib/{path.name}": hashlib.sha256(path.read_bytes()).hexdigest()
                      for path in tree.glob("lib/*")}


def test_the_tarball_runs_on_a_bare_debian(namespaces, files):
    assert run_visibly(HERE / "tarball", *files.glob("*.tar.gz"))


def test_the_tarball_runs_with_each_glibc(namespaces, files):
    assert run_visibly(HERE / "systems", *files.glob("*.tar.gz"))


def test_a_binary_that_needs_a_newer_glibc_is_refused(tree, version, tmp_path):
    require_swift()
    shutil.copytree(tree / "bin", tmp_path / "bin")
    (tmp_path / "lib").mkdir()
    for path in re.findall(r"/\S*/swift/linux/\S*", run("ldd", product("emberctl"))):
        shutil.copy(path, tmp_path / "lib")
    # Debian's own build asks for arc4random.
    shutil.copy(run("gcc", "-print-file-name=libstdc++.so.6").strip(), tmp_path / "lib/libnew.so")
    result = attempt(REPOSITORY / "deploy/tarball/bundle", tmp_path, version,
                     REPOSITORY / ".build/gcc-runtime")
    assert result.returncode != 0 and "lib/libnew.so needs GLIBC_2.36" in result.stderr


def test_a_tag_of_another_version_is_refused(version):
    result = attempt(RELEASE, "--tag", "v0.0.1")
    assert result.returncode != 0 and f"the version in the code is {version}" in result.stderr


def test_binaries_of_another_version_are_refused(tmp_path):
    (tmp_path / "ember-node").write_text("#!/bin/sh\necho ember-node 0.0.1\n")
    (tmp_path / "ember-node").chmod(0o755)
    result = attempt(RELEASE, "--programs", tmp_path)
    assert result.returncode != 0 and "has ember-node 0.0.1" in result.stderr
