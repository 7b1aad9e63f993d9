"""Narrows the replies of a client that openapi-python-client has generated as `ember_client`.

A generated call returns any document that its operation can answer with, such as
`Operation | Plan | Problem | None`. These functions return the one that the caller wants, with its
type, and raise an exception for all others. Copy this file beside the generated package.
"""

from typing import TypeVar

from ember_client import AuthenticatedClient, Client
from ember_client.api.operations import get_operation
from ember_client.models import Operation, OperationState, Problem

Document = TypeVar("Document")


class Refused(Exception):
    """The API has answered with a problem. Branch on `problem.code`."""

    def __init__(self, problem: Problem):
        super().__init__(f"{problem.status} {problem.code}: {problem.detail}")
        self.problem = problem


def expect(kind: type[Document], reply: object) -> Document:
    """The reply, if it is a document of this kind. Expect a `Plan` of a dry run."""
    if isinstance(reply, kind):
        return reply
    if isinstance(reply, Problem):
        raise Refused(reply)
    raise TypeError(f"expected {kind.__name__}, got {reply!r}")


def finish(client: AuthenticatedClient | Client, reply: object) -> Operation:
    """Waits until the operation in the reply has succeeded. Raises `Refused` if it fails."""
    operation = expect(Operation, reply)
    while operation.state == OperationState.RUNNING:
        operation = expect(Operation, get_operation.sync(operation.id, client=client, wait="60s"))
    return operation
