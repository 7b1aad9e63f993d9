"""Uses the generated client with a node that seems to be newer; test_contract.py runs it."""

import importlib
import json
import pathlib
import re
import sys

import httpx
from ember_client import AuthenticatedClient, models

api, token, contract_file = sys.argv[1:]
CONTRACT = json.loads(pathlib.Path(contract_file).read_text())
NEW_VALUE = "from_a_later_release"


def resolved(part):
    if "$ref" in part:
        section, name = part["$ref"].split("/")[-2:]
        return resolved(CONTRACT["components"][section][name])
    return resolved(part["allOf"][0]) if "allOf" in part else part


def upgraded(value, schema):
    """The document with an unknown value in every enum, and an unknown field in every object."""
    schema = resolved(schema)
    if isinstance(value, list):
        return [upgraded(item, schema["items"]) for item in value]
    if isinstance(value, dict) and "discriminator" in schema:
        return upgraded(value, {"$ref": schema["discriminator"]["mapping"][value["object"]]})
    if isinstance(value, dict) and "oneOf" in schema:
        return upgraded(value, next(each for each in schema["oneOf"] if "$ref" in each))
    if isinstance(value, dict) and "properties" in schema:
        # The node may really be newer than the contract, and send fields that it lacks.
        fields = {name: upgraded(value[name], field)
                  for name, field in schema["properties"].items()
                  if name in value and name != "object"}
        return value | fields | {"new_field": {"items": [1]}}
    return NEW_VALUE if "x-extensible-enum" in schema or "enum" in schema else value


class Proxy(httpx.HTTPTransport):
    """Passes the requests of one operation to the node, and upgrades its replies."""

    def __init__(self, operation):
        super().__init__()
        self.responses = operation["responses"]

    def handle_request(self, request):
        reply = super().handle_request(request)
        content = resolved(self.responses[str(reply.status_code)])["content"]
        schema = content[reply.headers["content-type"].split(";")[0]]["schema"]
        return httpx.Response(reply.status_code, json=upgraded(json.loads(reply.read()), schema))


def call(method, path, *arguments, **options):
    operation = CONTRACT["paths"][path][method]
    tag = operation["tags"][0]
    name = re.sub("([A-Z]+)", r"_\1", operation["operationId"]).lower()
    module = importlib.import_module(f"ember_client.api.{tag}.{name}")
    with AuthenticatedClient(api, token, httpx_args={"transport": Proxy(operation)}) as client:
        reply = module.sync(*arguments, client=client, **options)
    assert "new_field" in (reply[0] if isinstance(reply, list) else reply), (path, reply)
    return reply


def is_plain_read(operation):
    """Whether it needs no arguments, and answers with a JSON document."""
    content = resolved(operation["responses"].get("200", {})).get("content", {})
    return "application/json" in content and not any(
        resolved(parameter).get("required") for parameter in operation.get("parameters", []))


replies = {path: call("get", path) for path, item in CONTRACT["paths"].items()
           if re.fullmatch("/v1/[^{]+", path) and "get" in item and is_plain_read(item["get"])}
assert len(replies) > 20, list(replies)
assert replies["/v1/cluster"].health == NEW_VALUE
assert {each.kind for each in replies["/v1/operations"].operations} == {NEW_VALUE}
assert call("get", "/v1/nodes/{id}", "self").role == NEW_VALUE

problem = call("get", "/v1/nodes/{id}", "0" * 40)
assert isinstance(problem, models.Problem) and problem.code == NEW_VALUE, problem

body = models.KeyOperationRequest(action="count", pattern="*", all_keys=True)
plan = call("post", "/v1/key_operations", body=body, dry_run=True)
assert isinstance(plan, models.Plan), plan
done = call("post", "/v1/key_operations", body=body, wait="60s")
assert isinstance(done, models.Operation) and done.state == NEW_VALUE, done
