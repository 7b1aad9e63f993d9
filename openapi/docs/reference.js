// The pages of the reference: the overview, an operation, a schema.

import { el } from "../console/dom.js";
import { inline, json, methodBadge, prose, statusBadge } from "./text.js";
import { requestPanel } from "./request.js";

export const schemaLink = (name) => el("a", { href: `#schema/${name}` }, name);

/** The operations that most readers come for, by task. */
const TASKS = {
  "See what is wrong": "listFindings",
  "Form a cluster": "bootstrapCluster",
  "Add a node": "addNode",
  "Set the number of shards and replicas": "updateSpec",
  "Stop nodes safely for maintenance": "startMaintenanceWindow",
  "Fail over a shard": "startFailover",
  "Balance the slots": "startRebalance",
  "Import from Redis": "startImport",
  "Go back to Redis": "startExport",
  "Back up all keys": "startBackup",
  "Restore a backup or a point in time": "startRestore",
  "Create a token": "createToken",
  "Wait for an operation to finish": "getOperation",
};

const indexLink = (operation, text = operation.summary) =>
  el("a", { href: `#${operation.operationId}` },
    methodBadge(operation.method), el("code", operation.path), el("span", text));

export function overviewPage(contract) {
  const { info } = contract.document;
  return el("article",
    el("h1", `${info.title} API reference`),
    el("p.muted", `Release ${info.version} · `,
      `${contract.operations.length} operations · `,
      el("a", { href: "/openapi.json" }, "openapi.json")),
    el("section", el("h2", "Common tasks"),
      el("div.index", Object.entries(TASKS).map(([task, name]) =>
        indexLink(contract.operations.find((one) => one.operationId === name), task)))),
    el("section", el("h2", "Conventions"), prose(info.description)),
    contract.groups().map((tag) => el("section",
      el("h2", tag["x-displayName"] ?? tag.name),
      prose(tag.description),
      el("div.index", tag.operations.map((operation) => indexLink(operation))))));
}

export function schemaPage(contract, name) {
  const schema = contract.schema(contract.schemas[name]);
  return el("article",
    el("p.eyebrow", "Schema"), el("h1", name), prose(schema.description),
    el("p.type", typeOf(contract, schema)), limits(schema), members(contract, schema));
}

export function operationPage(contract, operation) {
  const role = operation["x-ember-role"];
  const body = operation.requestBody;
  const places = { path: "Path", query: "Query", header: "Headers" };
  return el("div.columns",
    el("article",
      el("p.eyebrow", `${operation.tags[0]} · ${operation.operationId}`),
      el("h1", operation.summary),
      el("p.endpoint", methodBadge(operation.method), el("code", operation.path),
        role && el("span.role", `required role: ${role}`),
        el("span.role", operation["x-stability"] === "stable" ? "stable" : "beta: may change")),
      prose(operation.description),
      body && el("section",
        el("h2", body.required ? "Body" : "Body (optional)"), content(contract, body.content)),
      Object.entries(places).map(([place, title]) => {
        const parameters = operation.parameters.filter((parameter) => parameter.in === place);
        return parameters.length > 0 && el("section", el("h2", title), parameters.map((one) =>
          field(contract, one.name, one.schema, one.required, one.description)));
      }),
      el("section", el("h2", "Replies"), Object.entries(operation.responses).map(
        ([status, response], index) => reply(contract, status, response, index === 0)))),
    requestPanel(contract, operation));
}

/** A `details` whose content is made when it opens, because schemas can be deep. */
function disclosure(selector, summary, makeContent, isOpen = false) {
  const details = el(`details.${selector}`, { open: isOpen }, el("summary", summary));
  const fill = () => details.children.length === 1 && details.append(el("div", makeContent()));
  if (isOpen) fill();
  details.addEventListener("toggle", fill);
  return details;
}

function reply(contract, status, reference, isOpen) {
  const response = contract.resolve(reference);
  const summary = [statusBadge(status), el("span", inline(response.description))];
  return disclosure("reply", summary, () => [
    content(contract, response.content),
    response.headers && disclosure("more", "Headers", () =>
      Object.entries(response.headers).map(([name, header]) => {
        const { schema, description } = contract.resolve(header);
        return field(contract, name, schema, false, description);
      })),
    Object.values(response.content ?? {}).flatMap((media) => contract.examples(media)).map(
      ([name, value]) => disclosure("more", `Example: ${name}`, () =>
        typeof value === "string" ? el("pre", value) : json(JSON.stringify(value)))),
  ], isOpen);
}

function content(contract, mediaTypes = {}) {
  return Object.entries(mediaTypes).map(([mediaType, media]) => {
    const schema = contract.schema(media.schema);
    return [
      el("p.type", typeOf(contract, schema), ` as ${mediaType}`),
      prose(schema.description), members(contract, schema),
    ];
  });
}

/** The fields of an object, of the items of an array, or of each alternative. */
function members(contract, schema) {
  if (schema.items) return members(contract, contract.schema(schema.items));
  const choices = (schema.oneOf ?? []).map((choice) => contract.schema(choice));
  return [
    Object.entries(schema.properties).map(([name, property]) =>
      field(contract, name, property, schema.required.includes(name))),
    choices.filter((choice) => hasMembers(contract, choice)).map((choice) =>
      disclosure("more", `Fields of ${choice.name ?? "the object"}`, () => members(contract, choice))),
  ];
}

function hasMembers(contract, schema) {
  const inner = schema.items ? [schema.items] : schema.oneOf ?? [];
  return Object.keys(schema.properties).length > 0
    || inner.some((one) => hasMembers(contract, contract.schema(one)));
}

function field(contract, name, reference, isRequired, description) {
  const schema = contract.schema(reference);
  return el("div.field",
    el("div.signature", el("code.name", name), el("span.type", typeOf(contract, schema)),
      isRequired && el("span.required", "required")),
    prose(description ?? schema.description), limits(schema),
    hasMembers(contract, schema) && disclosure("more", "Fields", () => members(contract, schema)));
}

function typeOf(contract, schema) {
  const of = (inner) => typeOf(contract, contract.schema(inner));
  const type = schema.name ? schemaLink(schema.name)
    : schema.items ? ["array of ", of(schema.items)]
    : schema.oneOf ? schema.oneOf.map((choice, index) => [index > 0 && " or ", of(choice)])
    : schema.format ?? schema.type ?? "any";
  return [type, schema.nullable === true && " or null"];
}

function limits(schema) {
  const range = (low, high, unit) => {
    if (low === undefined && high === undefined) return null;
    const text = high === undefined ? `at least ${low}`
      : low === undefined ? `at most ${high}` : `${low} to ${high}`;
    return text + unit;
  };
  const values = schema.enum ?? schema["x-extensible-enum"];
  const pattern = schema.pattern ?? schema["x-ember-pattern"];
  const facts = [
    values && ["one of ", values.map((value) => [el("code", String(value)), " "])],
    values && !schema.enum && "later releases may add values",
    range(schema.minimum, schema.maximum, ""),
    range(schema.minLength, schema.maxLength, " characters"),
    range(schema.minItems, schema.maxItems, " items"),
    schema.default !== undefined && ["default ", el("code", String(schema.default))],
    // A long pattern helps no reader. The description says the same in words.
    pattern?.length <= 40 && ["matches ", el("code", pattern)],
  ].filter(Boolean);
  return facts.length > 0 && el("p.limits", facts.map((fact, index) => [index > 0 && " · ", fact]));
}
