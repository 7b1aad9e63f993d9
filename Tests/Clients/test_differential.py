"""A real node and redis-server 7.0 get the same random requests, valid and not.

Every reply is compared, in RESP2 and RESP3, and the data after each round. Only what
Tests/Data/CommandGrammar/Comparison/AllowedDifferences.swift lists may differ.
"""

import os
import shutil

import pytest

from Tests.Harness.tools import product, require, require_swift, run_visibly

REQUESTS, SMALL_REQUESTS = 10_000_000, 20_000
pytestmark = pytest.mark.timeout(0)


def agrees(server, requests, seed, families):
    require_swift()  # Its clang builds the frozen clock.
    return run_visibly(product("ember-differential"), product("ember-node"), server, requests, seed,
                       *families, LC_ALL="C")  # Redis sorts by the locale.


def test_replies_and_data_are_those_of_redis(size, pytestconfig):
    require("redis-server")
    assert agrees(shutil.which("redis-server"), size(REQUESTS, SMALL_REQUESTS),
                  pytestconfig.option.seed, pytestconfig.option.only)


@pytest.mark.skipif("REDIS" not in os.environ, reason="REDIS names no redis-server 7.4 or later")
def test_fields_expire_as_in_a_later_redis(size, pytestconfig):
    assert agrees(os.environ["REDIS"], size(REQUESTS, SMALL_REQUESTS) // 10,
                  pytestconfig.option.seed, ["hashes"])
