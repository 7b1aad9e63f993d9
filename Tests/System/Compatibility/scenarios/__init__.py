"""What happens to each recorded cluster before it crashes.

A scenario is a context manager that takes a `Recording`. The recorder copies the cluster's files
during the block, so a scenario keeps an operation unfinished by holding it until the block ends.
When a release has a new kind of operation or log entry, add it to a scenario.
"""

from Tests.System.Compatibility.scenarios import (
    autopilot, faults, history, reversals, transfers, unfinished)

SCENARIOS = (
    history.history, autopilot.autopilot, transfers.imports, transfers.restores, faults.outage,
    faults.recoveries, reversals.reversals, unfinished.busy, unfinished.importing,
    unfinished.cutover, unfinished.exporting, unfinished.restoring)
