"""The Swift libraries, used from another package as the manual describes.

That package depends on a tagged copy of the working tree, by its URL. SwiftPM is stricter with such
a dependency than with a path, and the compiler hides `package` declarations from its users.
"""

import json
import pathlib
import re
import shutil

import pytest

from Tests.System.Support.tools import REPOSITORY, prepared, require_swift, run

HERE = pathlib.Path(__file__).parent
PAGE = REPOSITORY / "deploy/docs/library.md"
MANIFEST = REPOSITORY / "Package.swift"
PRODUCTS = json.loads(re.search(r"^let libraries = (.*)", MANIFEST.read_text(), re.M)[1])
LANDING_PAGES = {path.stem: path for path in REPOSITORY.glob("Sources/**/*.docc/*.md")
                 if path.stem == path.parent.stem}
# The C libraries that the manual tells the users of each product to install.
C_LIBRARIES = {"WireCodec": {"isal"}, "SlotMigration": {"isal", "xxhash"}}
SYSTEM_LIBRARIES = {"c", "m", "dl", "pthread", "gcc_s", "stdc++"}


def blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```$", page.read_text(), re.M | re.S)


def announced_output(source):
    return "".join(line + "\n" for line in re.findall(r'^// Prints "(.*)"$', source, re.M))


@pytest.fixture(scope="module")
def origin(tmp_path_factory):
    """A repository of the working tree, with the tag that its release would get."""
    path = tmp_path_factory.mktemp("origin") / "ember-cluster"
    for name in "Sources", "Tests":
        shutil.copytree(REPOSITORY / name, path / name, symlinks=True)
    shutil.copy(MANIFEST, path)
    source = (path / "Sources/Server/APIDocuments/ReleaseVersion.swift").read_text()
    version = re.search(r'current = "(.+)"', source)[1]
    git = ["git", "-C", path, "-c", "user.name=test", "-c", "user.email=test@ember-cluster.example"]
    run(*git, "init")
    run(*git, "add", ".")
    run(*git, "commit", "--no-gpg-sign", "--message", version)
    run(*git, "tag", "--no-sign", f"v{version}")
    return path


@pytest.fixture(scope="module")
def run_example(origin, tmp_path_factory):
    """Builds a program with the page's manifest, and returns its output. The programs share one
    package, so that each library is compiled once."""
    prepared("ensure_build_packages")
    require_swift()
    package = tmp_path_factory.mktemp("example")
    (package / "Sources/example").mkdir(parents=True)
    shown = re.sub(r'url: "[^"]+"', f'url: "{origin.as_uri()}"', blocks(PAGE, "swift")[0])
    # The user's own cache and fingerprints must not learn of a tag that changes with each run.
    private = tmp_path_factory.mktemp("swiftpm")
    options = ["--cache-path", private / "cache", "--security-path", private / "security"]

    def build_and_run(source, products=None):
        manifest = shown
        if products:
            lines = "".join(f'.product(name: "{name}", package: "ember-cluster"),'
                            for name in products)
            manifest = re.sub(r"(\s*\.product\(.*)+", lines, shown)
        (package / "Package.swift").write_text(manifest)
        (package / "Sources/example/main.swift").write_text(source)
        output = run("swift", "run", *options, cwd=package)
        promised = set().union(*(C_LIBRARIES.get(name, ()) for name in imports(source)))
        assert linked_libraries(package / ".build/debug/example") == promised
        return output

    return build_and_run


def imports(source):
    return re.findall(r"^import (\w+)$", source, re.M)


def linked_libraries(program):
    """The C libraries that the program needs, apart from those of Swift and the system."""
    names = re.findall(r"NEEDED\s+lib(\S+?)\.so", run("objdump", "--private-headers", program))
    return {name for name in names if not name.startswith("swift")} - SYSTEM_LIBRARIES


def test_the_example_of_the_manual_prints_what_it_says(run_example):
    _, source = blocks(PAGE, "swift")
    assert run_example(source) == announced_output(source) != ""


def test_the_features_that_the_manual_names_are_public(run_example):
    source = (HERE / "library-features.swift").read_text()
    assert run_example(source, imports(source)) == announced_output(source) != ""


@pytest.mark.parametrize("product", PRODUCTS)
def test_the_example_of_a_product_needs_only_public_declarations(run_example, product):
    page = LANDING_PAGES[product]
    assert f"| `{product}` |" in PAGE.read_text()
    source = blocks(page, "swift")[0]
    assert run_example(source, imports(source)) == blocks(page, "text")[0]
