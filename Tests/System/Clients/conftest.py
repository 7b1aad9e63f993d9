import pathlib

import pytest

from Tests.System.Support.tools import prepared


@pytest.fixture(scope="session")
def applications_python():
    """The Python that has the packages of applications.txt."""
    return prepared('ensure_python_tools "$1" venv-applications; command -v python3',
                    pathlib.Path(__file__).with_name("applications.txt"))
