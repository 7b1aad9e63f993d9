"""A real Prometheus that discovers the nodes of a cluster, and has our alerts."""

import json
import re
import urllib.error
import urllib.parse
import urllib.request

from Tests.System.Support.processes import HOST, Process, free_ports, wait_until
from Tests.System.Support.servers import credentials
from Tests.System.Support.tools import REPOSITORY


class Prometheus(Process):
    """It asks `nodes` for the others. With a token it uses TLS. With `hurry`, an alert fires
    when its trouble has lasted for so many seconds, and not for minutes or hours."""

    def __init__(self, nodes, token=None, hurry=None):
        self.address = f"{HOST}:{free_ports(1)[0]}"
        super().__init__("prometheus", "prometheus", "--web.listen-address", self.address,
                         "--config.file", "prometheus.yml", "--storage.tsdb.path", "samples")
        access = {"authorization": {"type": "Bearer", "credentials": token},
                  "tls_config": {"ca_file": str(credentials() / "ca.crt")}} if token else {}
        sources = [{"url": f"{node.url}/v1/discovery/prometheus", "refresh_interval": "1s"}
                   | access for node in nodes]
        shard = {"source_labels": ["__meta_ember_shard_id"], "target_label": "shard"}
        rules = (REPOSITORY / "deploy/prometheus/alerts.yml").read_text()
        if hurry:
            rules = re.sub(r"(?m)^( +for:) \w+$", rf"\1 {hurry}s", rules)
            rules = re.sub(r"(?m) > (600|900|93600)(?=\)?$)", f" > {hurry}", rules)
        (self.directory / "alerts.yml").write_text(rules)
        (self.directory / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["alerts.yml"],
            "scrape_configs": [{"job_name": "ember", "http_sd_configs": sources, **access,
                                # The dashboards must work without this label.
                                "relabel_configs": [] if token else [shard]}]}))

    def ask(self, path, **parameters):
        """The series of a query. Raises a ValueError if it is refused."""
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        try:
            with urllib.request.urlopen(url, timeout=30) as reply:
                return json.load(reply)["data"]["result"]
        except urllib.error.HTTPError as error:
            if error.code == 503:  # It starts.
                raise
            raise ValueError(f"{parameters}: {error.read().decode()}") from None

    def await_result(self, query, seconds=60):
        wait_until(lambda: self.ask("query", query=query), query, seconds, self, interval=0.5)
