"""Clients that are generated from the contract, and the examples for them in the API guide."""

import functools
import importlib
import re
import shutil

import pytest

from Tests.System.Clients.generated import contract as edits
from Tests.System.Clients.generated.clients import Go, Java, Python, TypeScript, go_environment
from Tests.System.Clients.generated.contract import Contract
from Tests.System.Clients.generated.recording import record
from Tests.System.Clients.generated.replaying import edited, replay, with_all_changes
from Tests.System.Compatibility.fixtures import RELEASES
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.servers import credentials, with_archive, with_tls, with_token
from Tests.System.Support.tools import REPOSITORY, require, run
from Tests.System.Support.zones import ZonedCluster

CONTRACT = REPOSITORY / "openapi/openapi.json"
GUIDE = REPOSITORY / "openapi/README.md"
MANUAL = REPOSITORY / "deploy/docs"
LANGUAGES_OF_GUIDE = "Python", "Go", "TypeScript"
# The options that the guide names. All others have their defaults, except for `openApiNullable`,
# which needs a library that only Maven Central has.
GO_OPTION = "disallowAdditionalPropertiesIfNotPresent=false"
JAVA_OPTION = "containerDefaultToNull=true"
CLIENTS = {
    "go": (Go, CONTRACT),
    "go_with_option": (Go, CONTRACT, GO_OPTION),
    "typescript": (TypeScript, CONTRACT),
    "python": (Python, CONTRACT),
    "python_of_first_release": (Python, RELEASES[0] / "openapi.json"),
    "java": (Java, CONTRACT, JAVA_OPTION, "openApiNullable=false"),
}
EDITS = (edits.unchanged, edits.unknown_fields, edits.unknown_enum_values, edits.large_numbers,
         edits.no_beta_fields)


@pytest.fixture(scope="module")
def client_named(tmp_path_factory):
    """Builds each client once, when a test first needs it."""
    @functools.cache
    def build(name):
        kind, *arguments = CLIENTS[name]
        directory = tmp_path_factory.mktemp(name)
        shutil.copy(credentials() / "ca.crt", directory)
        return kind(directory, *arguments)

    return build


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    return record(Contract(CONTRACT), tmp_path_factory.mktemp("recording"))


@pytest.mark.parametrize("name", CLIENTS)
def test_a_client_makes_the_common_changes(name, client_named, tmp_path):
    client = client_named(name)
    settings = with_token() | with_tls() | with_archive(tmp_path)
    with Cluster(4, is_formed=False, **settings) as cluster:
        first = cluster.nodes[0]
        client.run("tour", first.url, first.token, *(node.address for node in cluster.nodes))


@pytest.mark.parametrize("edit", EDITS, ids=lambda edit: edit.__name__)
@pytest.mark.parametrize("name", CLIENTS)
def test_a_client_decodes_the_replies_of_every_operation(name, edit, client_named, recorded):
    client = client_named(name)
    contract = Contract(client.contract)
    if client.contract != CONTRACT:
        # A later release only promises the stable part.
        contract.operations = {key: operation for key, operation in contract.operations.items()
                               if operation["x-stability"] == "stable"}
        recorded = [reply for reply in recorded if reply.operation_id in contract.operations]
    replies = [edited(contract, reply, edit) for reply in with_all_changes(contract, recorded)]
    assert {reply.operation_id for reply in replies if reply.status < 300} == {*contract.operations}
    if name == "java":
        # It takes other text for JSON. That affects the events and the files for the browser.
        replies = [reply for reply in replies
                   if reply.media_type == "text/plain" or not reply.media_type.startswith("text/")]
    faults = replay(client, contract, replies)
    if (name, edit) == ("go", edits.unknown_fields):
        assert any("unknown field" in fault for fault in faults), f"{GO_OPTION} is needless now"
    else:
        assert not faults, "\n".join(faults[:30])


def test_the_python_client_does_an_operators_week(client_named, tmp_path, monkeypatch):
    """It forms a secured cluster, grows and shrinks it, loses a node, restarts all nodes, and
    restores its keys in every way."""
    monkeypatch.syspath_prepend(client_named("python").directory)
    week = importlib.import_module("Tests.System.Clients.generated.week")
    settings = with_token() | with_tls() | with_archive(tmp_path)
    with ZonedCluster(shards=3, replicas=1, is_formed=False, **settings) as cluster:
        week.Week(cluster).run()


def script_of(text):
    """The blocks of a part of the guide as one script. ManualPage.swift has the rules."""
    lines = []
    for kind, name, body in re.findall(r"^```(\w+) ?(\S*)\n(.*?)^```", text, re.M | re.S):
        if kind == "sh":
            lines.append(body)
        elif kind == "python":
            lines.append(f"python3 - <<'END'\n{body}END\n")
        elif name:
            lines.append(f"mkdir -p $(dirname {name})\ncat >{name} <<'END'\n{body}END\n")
    return "".join(lines)


def parts_of_guide():
    """The section on clients: its introduction under the name "", and each language's part."""
    section = re.search(r"^## Generating a client(.*?)^## ", GUIDE.read_text(), re.M | re.S)[1]
    return dict(part.split("\n", 1) for part in section.split("\n### "))


def test_the_guide_names_the_tested_options_and_no_block_is_left_out():
    parts = parts_of_guide()
    assert GO_OPTION in script_of(parts["Go"]) and JAVA_OPTION in parts["Java"]
    mark = "<!-- long tier: "
    pages = REPOSITORY / "README.md", GUIDE, *MANUAL.rglob("*.md")
    assert (sum(page.read_text().count(mark) for page in pages)
            == sum(parts[name].count(mark) for name in ("", *LANGUAGES_OF_GUIDE)))


@pytest.mark.parametrize("language", LANGUAGES_OF_GUIDE)
def test_the_example_of_the_guide_works_on_a_secured_cluster(language, tmp_path):
    """All examples print what the guide shows for the first."""
    parts = parts_of_guide()
    shown = re.search(r"^```text\n(.*?)^```", parts["Python"], re.M | re.S)[1]
    api = re.search(r"^api\(\) \{.*?^\}\n", (MANUAL / "README.md").read_text(), re.M | re.S)[0]

    require("curl", "java", "node", "tsc")
    # Go finds the example's import `github.com/example/ember` there.
    (directory := tmp_path / "src/github.com/example").mkdir(parents=True)
    for name in "ca.crt", "token":
        shutil.copy(credentials() / name, directory)
    with Cluster(**with_token(), **with_tls()) as cluster:
        script = api + script_of(parts[""] + parts[language])
        script = script.replace("https://127.0.0.1:8001", cluster.nodes[0].url)
        script = script.replace("127.0.0.1:7002", cluster.nodes[1].address)
        output = run("bash", "-euc", script, cwd=directory, **go_environment(tmp_path))
    assert output.endswith(shown), output[-1_000:]
