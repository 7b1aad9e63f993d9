"""The finding `slots_emptied` names every slot that has lost its keys, until all are restored."""

import re

from Tests.System.Support.cluster import Cluster
from Tests.System.Support.processes import wait_until
from Tests.System.Support.servers import with_archive

# As text, these slots are twice as long as an audit record.
SCATTERED = [str(slot) for slot in range(1000, 2000, 10)]


def emptied(cluster):
    findings = cluster.get("/v1/cluster/findings")["findings"]
    return [slot for finding in findings if finding["code"] == "slots_emptied"
            for slot in re.findall(r"\d+", finding["evidence"])]


def test_the_finding_ends_with_the_last_restored_slot(tmp_path):
    with Cluster(2, **with_archive(tmp_path)) as cluster:
        wait_until(lambda: cluster.get("/v1/archive")["windows"], "a window", 60)
        cluster.emberctl("restore-point", "create", "before", "--yes")
        receiver = cluster.owners()[-1]
        cluster.nodes[0].ask("CLUSTER", "DELSLOTS", *SCATTERED)
        wait_until(lambda: receiver.attempt("CLUSTER", "ADDSLOTS", *SCATTERED) == b"OK",
                   "the slots have a new owner", 60)
        wait_until(lambda: emptied(cluster) == SCATTERED, "the finding names all slots", 10)
        for restored, rest in (SCATTERED[:-1], SCATTERED[-1:]), (SCATTERED[-1:], []):
            cluster.operate("/v1/restores",
                            {"point": "before", "slots": restored, "on_conflict": "keep"})
            wait_until(lambda rest=rest: emptied(cluster) == rest, f"{rest} are left", 10)
