import pytest

from Tests.System.Support.tools import attempt, require_root


@pytest.fixture(scope="module")
def namespaces():
    require_root("namespaces")
    if attempt("unshare", "--mount", "--net", "--pid", "--fork", "true").returncode != 0:
        pytest.skip("this machine allows no namespaces")
