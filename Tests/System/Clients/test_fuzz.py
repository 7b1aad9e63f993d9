"""A long run of fuzz_commands.py. The tests in Swift have a short one."""

import sys

from Tests.System.Support.servers import Node
from Tests.System.Support.tools import REPOSITORY, run


def test_a_node_survives_every_command_of_its_table(size, pytestconfig):
    with Node(max_memory=16_000_000) as node:
        run(sys.executable, "-m", "Tests.System.Clients.fuzz_commands", "--port", node.port,
            "--seed", pytestconfig.option.seed, "--rounds", size(100_000, 1_000), cwd=REPOSITORY)
