"""A plugin of pytest. The suite of limits asks for containers, but it gets a cluster."""

import unittest.mock

import pytest


@pytest.fixture(scope="session")
def docker_services():
    return unittest.mock.Mock()
