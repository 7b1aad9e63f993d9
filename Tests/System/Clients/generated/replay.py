"""Makes the calls in a file with the generated client. See `call_for` in replaying.py."""

import importlib
import io
import json
import pathlib
import re
import sys

from ember_client import Client, models
from ember_client.types import File


def encoded(value):
    if isinstance(value, list):
        return [encoded(item) for item in value]
    if isinstance(value, File):
        return value.payload.read().hex()
    return value.to_dict() if hasattr(value, "to_dict") else value


def result_of(call):
    name = re.sub("([A-Z]+)", r"_\1", call["operation"]).lower()
    endpoint = importlib.import_module(f"ember_client.api.{call['tag']}.{name}")
    arguments = call["arguments"]
    if "body" in call:
        arguments["body"] = getattr(models, call["body_type"]).from_dict(call["body"])
    elif call["has_file"]:
        arguments["body"] = File(io.BytesIO(b"content"))
    try:
        with Client(call["url"], verify_ssl=False, raise_on_unexpected_status=True) as client:
            return {"value": encoded(endpoint.sync(client=client, **arguments))}
    except Exception as error:
        return {"failure": repr(error)}


print(json.dumps([result_of(call) for call in json.loads(pathlib.Path(sys.argv[1]).read_text())]))
