"""Each benchmark measures a release build, and prints a table with the bars that this project sets
itself. It is no test: a missed bar is a line of the table, and not a failure. A ratio says how the
node does beside the other program; above 1 it is the better one.

EMBER_NODE=/path/to/ember-node takes that program and those beside it, and builds none of them.
REDIS=/path/to/redis-server and VALKEY=/path/to/valkey-server name peers that are not in PATH.
"""

import argparse
import re
import sys

from Tests.Benchmarks.benchmark import Options, load
from Tests.Benchmarks.table import Table
from Tests.System.Support.servers import DEFAULT_TIMINGS, Node
from Tests.System.Support.tools import Failure, on_termination

NAMES = """aging archive backups breadth cache connections control costs cutovers datatypes durable
    endurance failovers fairness impairments imports instructions key-reads large-database
    large-values measurements memory messages moves ports readers reads replication scale
    simulated slowness stalls""".split()


def positive(text):
    if (number := int(text)) < 1:
        raise ValueError(text)
    return number


def pattern(text):
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def parse():
    form = {"formatter_class": argparse.RawDescriptionHelpFormatter}
    top = argparse.ArgumentParser("Tests/Benchmarks/run", description=__doc__, **form)
    top.add_argument("name", choices=NAMES, help="NAME --help says more")
    name = top.parse_args(sys.argv[1:2]).name
    module = load(name)
    benchmark = module.BENCHMARK
    parser = argparse.ArgumentParser(f"{top.prog} {name}", description=module.__doc__, **form)
    parser.add_argument("parts", nargs="*", metavar="PART",
                        help=f"of {', '.join(benchmark.parts)}; by default all" + "".join(
                            f", but not {part}" for part in benchmark.optional))
    parser.add_argument("--small", action="store_true", help="little of everything, to try it")
    for option, default in benchmark.numbers.items():
        parser.add_argument(f"--{option.replace('_', '-')}", type=positive, metavar="N",
                            help=f"by default {default}" if default else None)
    for option, text in benchmark.switches.items():
        parser.add_argument(f"--{option.replace('_', '-')}", action="store_true", help=text)
    for option, text in benchmark.patterns.items():
        parser.add_argument(f"--{option}", type=pattern, metavar="REGEX", help=text)
    arguments = parser.parse_intermixed_args(sys.argv[2:])
    if unknown := set(arguments.parts) - set(benchmark.parts):
        parser.error(f"there is no part {unknown.pop()}")
    return name, benchmark, Options(benchmark, **vars(arguments))


def main():
    name, benchmark, options = parse()
    on_termination(lambda ending, _: sys.exit(128 + ending))
    Node.timeouts = DEFAULT_TIMINGS
    table = Table()
    try:
        benchmark.run(options, table)
    except Failure as failure:
        sys.exit(f"{name}: {failure}")
    finally:
        table.show()


main()
