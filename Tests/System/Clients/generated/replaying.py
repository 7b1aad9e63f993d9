"""Serves recorded replies to a generated client, and compares what the client decodes."""

import contextlib
import datetime
import http.server
import json
import threading

from Tests.System.Clients.generated.contract import sample
from Tests.System.Support.processes import HOST


def is_json(reply):
    return reply.media_type.endswith("json")


def with_all_changes(contract, replies):
    """Adds a reply for each change, each of its success codes, and each object that it returns.

    The recording cannot make every change, so a change gets the real reply of another operation
    that returns the same object.
    """
    by_object = {document["object"]: reply for reply in replies if is_json(reply)
                 if isinstance(document := json.loads(reply.body), dict) and "object" in document}
    replies = list(replies)
    for name, operation in contract.operations.items():
        for status, response in operation["responses"].items():
            if operation["method"] != "get" and status.startswith("2"):
                schema = contract.resolved(response)["content"]["application/json"]["schema"]
                replies += [by_object[each]._replace(operation_id=name, status=int(status))
                            for each in contract.objects(schema)]
    return list(dict.fromkeys(replies))


def edited(contract, reply, edit):
    if not is_json(reply):
        return reply
    document = contract.edited(json.loads(reply.body), contract.schema_of(reply), edit)
    return reply._replace(body=json.dumps(document).encode())


@contextlib.contextmanager
def serving(replies):
    """Gives the URL of a server that answers every request under /N/ with reply N."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self):
            self.discard_body()
            reply = replies[int(self.path.split("/")[1])]
            self.send_response(reply.status)
            self.send_header("Content-Type", reply.media_type)
            self.send_header("Content-Length", len(reply.body))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(reply.body)

        def discard_body(self):
            """Closing a connection with unread bytes would reset it."""
            self.rfile.read(int(self.headers.get("Content-Length", 0)))

        def log_message(self, *_):
            pass

        do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = answer

    with http.server.HTTPServer((HOST, 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://{HOST}:{server.server_port}"
        finally:
            server.shutdown()


def name_of(schema):
    return schema.get("$ref", "").split("/")[-1]


def call_for(contract, reply, url):
    """What a `replay` program needs to know to make the call that gets the reply.

    `arguments` are the required parameters. `body` is the contract's example of the model
    `body_type`, and `has_file` says that the body is a file instead. `error_type` is the model of
    a refusal.
    """
    operation = contract.operations[reply.operation_id]
    bodies = operation.get("requestBody", {}).get("content", {})
    call = {"url": url, "tag": operation["tags"][0], "operation": reply.operation_id,
            "arguments": {parameter["name"]: sample(contract.resolved(parameter["schema"]))
                          for parameter in operation["parameters"] if parameter.get("required")},
            "has_file": "application/octet-stream" in bodies,
            "error_type": name_of(contract.schema_of(reply))}
    if media := bodies.get("application/json"):
        call["body_type"] = name_of(media["schema"])
        call["body"] = media.get("example") or next(iter(media["examples"].values()))["value"]
    return call


def plain(name):
    """Generators spell `node_id` as `nodeId`, and `import` as `_import`."""
    return name.replace("_", "").lower()


def find(decoded, path):
    """None if the client has lost the value."""
    for step in path:
        if isinstance(decoded, dict):
            decoded = {plain(name): value for name, value in decoded.items()}.get(plain(str(step)))
        else:
            decoded = decoded[step] if isinstance(decoded, list) and step < len(decoded) else None
    return decoded


def faults(contract, reply, result):
    """`result` has the decoded `value` as JSON, or the `failure` of the call. A file is in hex."""
    if "failure" in result:
        yield result["failure"][:300]
    elif not is_json(reply):
        if result["value"] not in (reply.body.decode(errors="replace"), reply.body.hex()):
            yield f"the content has become {result['value']!r:.100}"
    else:
        document = json.loads(reply.body)
        for path, sent, schema in contract.leaves(document, contract.schema_of(reply)):
            found = find(result["value"], path)
            if schema.get("format") == "date-time" and sent and found:
                sent, found = map(datetime.datetime.fromisoformat, (sent, found))
            if found != sent:
                yield f"{path} was {sent!r:.100}, and has become {found!r:.100}"


def replay(client, contract, replies):
    """Returns a line for each reply that the client rejects, and for each value that it changes.

    Some clients check nothing, and silently drop what they do not expect. So it is not enough
    that a call succeeds.
    """
    with serving(replies) as url:
        calls = [call_for(contract, reply, f"{url}/{number}")
                 for number, reply in enumerate(replies)]
        (client.directory / "calls.json").write_text(json.dumps(calls))
        results = json.loads(client.run("replay", "calls.json"))
    return [f"{reply.operation_id} {reply.status}: {fault}"
            for reply, result in zip(replies, results, strict=True)
            for fault in faults(contract, reply, result)]
