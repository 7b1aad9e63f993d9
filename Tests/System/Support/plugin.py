"""The options of `Tests/System/long`, its build, and its table.

This is a plugin and not a conftest.py, because pytest must know the options before it looks for
such files. Otherwise it takes the 5 of `--seed 5` for the directory of the tests.
"""

import collections
import os
import signal
import ssl

import pytest

from Tests.System.Support.tools import Failure, Unavailable, on_termination, product

# The row of each test, and the reports of each row.
programs = {}
reports = collections.defaultdict(list)


def pytest_addoption(parser):
    add = parser.getgroup("ember-cluster").addoption
    add("--small", action="store_true", help="each part in its smallest size, to try it")
    add("--rounds", type=int, help="kills, rounds or requests, for the parts that repeat something")
    add("--seed", type=int, default=1, help="of the random commands")
    add("--only", action="append", default=[], metavar="NAME",
        help="a unit of the Tcl suite, or a family of the differential test; it may be repeated")
    add("--no-skips", action="store_true", help="the run fails if a test was skipped")
    add("--screenshots", metavar="DIR", help="the browser leaves some there")
    add("--against-redis", action="store_true",
        help="the applications run on redis-server, which checks the checks")


def pytest_configure():
    """`Tests/System/long` has set the variable for this process alone.

    A context makes OpenSSL read it.
    """
    ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    os.environ.pop("OPENSSL_CONF", None)


@pytest.fixture
def size(pytestconfig):
    """`size(full, small)` is the one that the options ask for."""
    option = pytestconfig.option
    return lambda full, small: option.rounds or (small if option.small else full)


def pytest_collection_finish(session):
    for item in session.items:
        marker = item.get_closest_marker("program")
        name = marker.args[0] if marker else item.path.stem.removeprefix("test_")
        programs[item.nodeid] = f"{item.path.parent.name}/{name}"
    if session.items and not session.config.option.collectonly:
        # As after Ctrl-C, the fixtures then end their processes.
        on_termination(signal.default_int_handler)
        try:
            product("ember-node")
            product("emberctl")
        except Failure as failure:
            pytest.exit(str(failure), returncode=1)


def skip_unavailable(item):
    try:
        return (yield)
    except Unavailable as reason:
        if item.get_closest_marker("ci"):
            raise
        pytest.skip(str(reason))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item):
    earlier = reports[programs[item.nodeid]]
    if item.get_closest_marker("sequential") and any(report.failed for report in earlier):
        pytest.skip("an earlier step has failed")
    return (yield from skip_unavailable(item))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    return (yield from skip_unavailable(item))


def pytest_runtest_logreport(report):
    reports[programs[report.nodeid]].append(report)


def pytest_sessionfinish(session):
    has_skipped = any(report.skipped for some in reports.values() for report in some)
    if has_skipped and session.config.option.no_skips:
        session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED


def result(some):
    passed = sum(report.passed and report.when == "call" for report in some)
    failed = len({report.nodeid for report in some if report.failed})
    reasons = [report.longrepr[2].removeprefix("Skipped: ") for report in some if report.skipped]
    counts = {"FAILED": failed, "passed": passed, "skipped": len(reasons)}
    text = ", ".join(f"{count} {what}" for what, count in counts.items() if count)
    return f"{text}: {reasons[0]}" if reasons else text or "interrupted"


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter):
    yield
    rows = [(name, result(some), f"{sum(report.duration for report in some):,.0f} s")
            for name, some in reports.items()]
    if not rows:
        return
    rows.insert(0, ("program", "result", "time"))
    widths = [max(map(len, column)) for column in zip(*rows)]
    terminalreporter.section("the long tier")
    for name, text, time in rows:
        terminalreporter.line(f"{name:{widths[0]}}  {text:{widths[1]}}  {time:>{widths[2]}}")
