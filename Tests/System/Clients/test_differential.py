"""A real node and redis-server get the same random requests, valid and not.

Every reply is compared, in RESP2 and RESP3, and the data after each round. Only what
Tests/Data/CommandGrammar/Comparison/AllowedDifferences.swift and PeerVersion.swift list may differ.
"""

import os
import shutil

import pytest

from Tests.System.Support.tools import product, require, require_swift, run_visibly

REQUESTS, SMALL_REQUESTS = 10_000_000, 20_000
pytestmark = pytest.mark.timeout(0)


def agrees(server, requests, seed, words):
    require_swift()  # Its clang builds the frozen clock.
    return run_visibly(product("ember-differential"), product("ember-node"), server, requests, seed,
                       *words, LC_ALL="C")  # Redis sorts by the locale.


def test_replies_and_data_are_those_of_redis(size, pytestconfig):
    require("redis-server")
    assert agrees(shutil.which("redis-server"), size(REQUESTS, SMALL_REQUESTS),
                  pytestconfig.option.seed, pytestconfig.option.only)


def test_a_database_answers_as_a_standalone_redis(size, pytestconfig):
    require("redis-server")
    assert agrees(shutil.which("redis-server"), size(REQUESTS, SMALL_REQUESTS) // 10,
                  pytestconfig.option.seed, ["--databases", *pytestconfig.option.only])


@pytest.mark.skipif("REDIS" not in os.environ, reason="REDIS names no redis-server 8.8")
@pytest.mark.parametrize("options", [[], ["--databases"]], ids=["slots", "databases"])
def test_replies_and_data_are_those_of_a_later_redis(size, pytestconfig, options):
    assert agrees(os.environ["REDIS"], size(REQUESTS, SMALL_REQUESTS) // 10,
                  pytestconfig.option.seed, [*options, *pytestconfig.option.only])
