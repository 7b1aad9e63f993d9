"""The console sends the request of each remedy. `RemedyFormTests` shows the same of curl and
emberctl, and writes the specimens."""

import json
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

import pytest

from Tests.System.Browser.test_console import Console
from Tests.System.Support.cluster import Cluster
from Tests.System.Support.servers import with_token
from Tests.System.Support.tools import require

pytestmark = [pytest.mark.ci, pytest.mark.sequential, pytest.mark.timeout(300)]
SPECIMENS = Path(__file__).with_name("remedies.jsonl")
ADDRESS = "10.0.0.7:6379"

# Changes never leave the page. Each gets a plan that the dialog lets the user confirm.
RECORDER = """
    const send = window.fetch;
    const step = {action: "recorded", subject: "cluster:-", slot_count: 0};
    const plan = {steps: [step], blockers: [], warnings: [], based_on_revision: 1};
    window.fetch = async (path, options) => {
      if ((options.method ?? "GET") === "GET") return send(path, options);
      window.sent.push({method: options.method, path, body: options.body});
      return path.includes("dry_run")
        ? Response.json(plan)
        : Response.json({detail: "recorded"}, {status: 400});
    };
    true"""


def essence(request):
    """A request without the parameters that choose when the reply comes."""
    url = urlsplit(request["path"].replace("HOST:PORT", ADDRESS))
    query = {name: value for name, value in parse_qsl(url.query)
             if name not in ("wait", "dry_run")}
    body = json.loads((request.get("body") or "null").replace("HOST:PORT", ADDRESS))
    return request["method"], unquote(url.path), query, body


def confirm(page, specimen):
    """Returns the dry run and the change that the remedy's button sends, and the command shown."""
    # The page offers a request for one node only if that is its own node.
    request = json.dumps({name: value for name, value in specimen.items() if name != "node_id"})
    page.run("window.sent = []; import('/console/remedies.js')"
             f".then(({{remedyControl}}) => remedyControl({request}, 'Advice.').click())")
    if "HOST:PORT" in request:
        page.type("dialog [name=address]", ADDRESS)
    page.wait("$('dialog .primary')?.disabled === false")
    command = page.run("$('dialog pre').textContent")
    page.run("$('dialog .primary').click()")
    page.see("recorded", "dialog .notice")
    page.dismiss()
    return *page.run("window.sent"), command


def test_the_console_sends_the_request_of_each_remedy(tmp_path):
    require("chromium")
    specimens = [json.loads(line) for line in SPECIMENS.read_text().splitlines()]
    changes = [one for one in specimens if one["method"] != "GET"]
    assert any("target_node_id" in one.get("body", "") for one in changes)
    with (Cluster(1, 0, **with_token()) as cluster,
          Console(cluster.nodes[0].token, tmp_path) as page):
        page.visit(cluster.nodes[0].url)
        page.log_in(page.token)
        page.see("Live", "header")
        page.see("Rebalance")
        page.run(RECORDER)
        for specimen in changes:
            dry_run, change, command = confirm(page, specimen)
            assert essence(dry_run) == essence(specimen)
            # Like emberctl, the console confirms a rebalance with the steps of its dry run.
            if specimen["path"] != "/v1/rebalances":
                assert essence(change) == essence(specimen)
            wanted = specimen["emberctl_command"].replace("HOST:PORT", ADDRESS)
            assert command.split(" \\\n")[0] == wanted.removesuffix(" --dry-run")
