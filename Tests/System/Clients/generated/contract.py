"""Reads a contract, and rewrites documents as a larger cluster or a later release could send them.

An *edit* is a function from a value and its schema to a new value. `Contract.edited` applies one
at every level of a document.
"""

import json
import re

METHODS = "get", "put", "post", "patch", "delete"
# Too large for 32 bits, but exact in JavaScript.
LARGE_NUMBER = 5_000_000_001
# The value of a field that is filled in, by its format or else its type.
SAMPLES = {"date-time": "2030-01-02T03:04:05.678Z", "uuid": "01a0fbe4-67c0-7dc7-8dc0-40953477d784",
           "string": "abcd1234", "integer": 1, "number": 0.5, "boolean": True, "object": {}}


class Contract:
    def __init__(self, path):
        self.document = json.loads(path.read_text())
        # By `operationId`. Each also has its `method`, its `path` and all its `parameters`.
        self.operations = {}
        for template, item in self.document["paths"].items():
            for method in filter(item.get, METHODS):
                parameters = item.get("parameters", []) + item[method].get("parameters", [])
                self.operations[item[method]["operationId"]] = item[method] | {
                    "method": method, "path": template,
                    "parameters": [*map(self.resolved, parameters)]}

    def resolved(self, part):
        """Follows references, also those that an `allOf` wraps."""
        if "$ref" in part:
            section, name = part["$ref"].split("/")[-2:]
            return self.resolved(self.document["components"][section][name])
        return self.resolved(part["allOf"][0]) if "allOf" in part else part

    def operation_id(self, method, path):
        """As in OpenAPI, a fixed path goes before a template."""
        found = [operation for operation in self.operations.values()
                 if operation["method"] == method.lower()
                 and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", operation["path"]), path)]
        return min(found, key=lambda operation: operation["path"].count("{"))["operationId"]

    def schema_of(self, reply):
        """Not resolved, so that it still has its name. Fails if the reply is not declared."""
        response = self.operations[reply.operation_id]["responses"][str(reply.status)]
        return self.resolved(response)["content"][reply.media_type]["schema"]

    def objects(self, schema):
        """The values that the field `object` can have in a document of the schema."""
        schema = self.resolved(schema)
        if "oneOf" in schema:
            return [name for each in schema["oneOf"] for name in self.objects(each)]
        return schema["properties"]["object"]["enum"]

    def alternative(self, value, schema):
        """The resolved schema. Of a union, it is the alternative that the value has."""
        schema = self.resolved(schema)
        if "oneOf" not in schema:
            return schema
        if "discriminator" in schema:
            return self.resolved({"$ref": schema["discriminator"]["mapping"][value["object"]]})
        kind = {str: "string", int: "integer"}.get(type(value), "object")
        return next(each for each in map(self.resolved, schema["oneOf"]) if each["type"] == kind)

    def edited(self, value, schema, edit):
        """Edits a value before its parts, so the edit also reaches the parts that it adds."""
        schema = self.alternative(value, schema)
        value = edit(value, schema)
        if isinstance(value, list):
            return [self.edited(item, schema["items"], edit) for item in value]
        if isinstance(value, dict):
            return value | {name: self.edited(value[name], field, edit)
                            for name, field in schema.get("properties", {}).items()
                            if name in value}
        return value

    def leaves(self, value, schema, path=()):
        """Yields the path, the value and the schema of each value that the contract describes.
        An object without declared fields counts as one value."""
        schema = self.alternative(value, schema)
        if isinstance(value, list):
            for index, item in enumerate(value):
                yield from self.leaves(item, schema["items"], (*path, index))
        elif isinstance(value, dict) and "properties" in schema:
            for name in value.keys() & schema["properties"].keys():
                yield from self.leaves(value[name], schema["properties"][name], (*path, name))
        else:
            yield path, value, schema


def unchanged(value, _):
    return value


def unknown_fields(value, schema):
    return value | {"new_field": {"items": [1]}} if value and "properties" in schema else value


def unknown_enum_values(value, schema):
    """The field `object` keeps its value, because that is its enum's only one."""
    is_enum = "x-extensible-enum" in schema or len(schema.get("enum", [])) > 1
    return "from_a_later_release" if is_enum else value


def large_numbers(value, schema):
    """Makes every integer large that is declared as 64 bits wide or has no maximum.

    No real reply has every field, so this also fills in missing fields, nulls and empty lists.
    """
    if "properties" in schema:
        return dict.fromkeys(schema["properties"]) | (value or {})
    if schema["type"] == "array":
        return value or [None]
    if schema["type"] == "integer" and (schema.get("format") == "int64" or "maximum" not in schema):
        return LARGE_NUMBER
    return sample(schema) if value is None else value


def no_beta_fields(value, schema):
    if not value or "properties" not in schema:
        return value
    return {name: field for name, field in value.items()
            if schema["properties"].get(name, {}).get("x-stability") != "beta"}


def sample(schema):
    if known := schema.get("enum") or schema.get("x-extensible-enum"):
        return known[0]
    return SAMPLES.get(schema.get("format"), SAMPLES[schema["type"]])
