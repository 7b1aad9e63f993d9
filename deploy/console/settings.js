// The settings of the whole cluster, and the parameters of Redis that hold for all its nodes.

import { actionButton, pauseFailover, resumeFailover } from "./actions.js";
import { field, select } from "./change-dialog.js";
import { el } from "./dom.js";
import { bytes } from "./format.js";
import { read } from "./live.js";
import { pauseOf } from "./model.js";
import { table } from "./table.js";
import { card, muted, pageHead, pending } from "./widgets.js";

const PATH = "/v1/cluster/config";
/** These can make a cache evict all its keys, so they need an admin. */
const EVICTING = ["maxmemory", "maxmemory-policy"];
/** These decide what can be restored, so they need an admin too. */
const ARCHIVING = ["continuous_archive", "archive_window_ms", "archive_interval_ms"];

/** The contract has the choices and the meaning of each setting. */
function schemaOf(name) {
  const contract = read("/openapi.json", { every: 3_600_000, isCostly: true }).value;
  return contract?.components.schemas.ClusterConfig.properties[name] ?? {};
}

/** The contract writes code between backticks. */
const prose = (text = "") =>
  text.split("`").map((part, index) => (index % 2 ? el("code", part) : part));

const patch = (body) => ({ method: "PATCH", path: PATH, body });
const input = (name, value, more) => el("input", { name, value, autocomplete: "off", ...more });
const roleFor = (name) => ([...EVICTING, ...ARCHIVING].includes(name) ? "admin" : "operator");

const shown = (value) => (value == null ? "unset" : el("code", `${value}` || '""'));
const step = (name, old, next) =>
  el("ol.steps", el("li", "Change ", el("code", name), " from ", shown(old), " to ", shown(next)));

function changeSetting(name, present) {
  const choices =
    typeof present === "boolean" ? ["true", "false"] : schemaOf(name)["x-extensible-enum"];
  const typed = (text) => ({ boolean: text === "true", number: Number(text) })[typeof present];
  return {
    label: "Change",
    title: `Change ${name}`,
    about: "The change takes effect immediately on all nodes.",
    role: roleFor(name),
    fields: () =>
      field(
        "Value",
        choices
          ? select("value", choices, { chosen: `${present}` })
          : input("value", present, { required: true, type: typeof present }),
      ),
    request: ({ value }) => patch({ [name]: typed(value) ?? value }),
    command: ({ value }) => ["config", "set", `${name}=${value}`],
    describe: (_, { value }) => step(name, present, value),
  };
}

/** `parameters` has the present values. Without a `name` the form asks for one. */
const setParameter = (parameters, name = "") => ({
  label: name ? "Change" : "Set a parameter",
  title: name ? `Change ${name}` : undefined,
  about: "Works like CONFIG SET, but applies to all nodes and overrides their own values.",
  role: roleFor(name),
  fields: () => [
    field("Name", input("parameter", name, { required: true, placeholder: "maxmemory-policy" })),
    field("Value", input("value", parameters[name], { placeholder: name ? "" : "allkeys-lru" })),
  ],
  request: ({ parameter, value }) => patch({ parameters: { [parameter]: value } }),
  command: ({ parameter, value }) => ["config", "set", `${parameter}=${value}`],
  describe: (_, { parameter, value }) =>
    step(parameter, parameters[parameter.toLowerCase()], value),
  isDangerous: ({ parameter }) => EVICTING.includes(parameter.toLowerCase()),
});

const unsetParameter = (parameters, name) => ({
  label: "Unset",
  title: `Unset ${name}`,
  about: "Each node returns to its own value for this parameter.",
  role: roleFor(name),
  request: () => patch({ parameters: { [name]: null } }),
  command: () => ["config", "unset", name],
  describe: () => step(name, parameters[name], null),
});

const NAME = { title: "Name", kind: "words.setting", cell: ([name]) => el("code", name) };
const VALUE = {
  title: "Value",
  kind: "words",
  cell: ([name, value]) => [
    shown(value),
    name === "maxmemory" && muted(` ${value > 0 ? bytes(Number(value)) : "no limit"}`),
  ],
};
const MEANING = {
  title: "Meaning",
  kind: "text.minor",
  cell: ([name]) => muted(prose(schemaOf(name).description)),
};

const buttons = (actions) => ({
  title: "",
  kind: "number.words",
  cell: ([name]) => actions(name).map((action) => [" ", actionButton(action)]),
});

const valuesTable = (columns, values, none) =>
  table(columns, Object.entries(values), { key: ([name]) => name, none });

export function settingsPage() {
  const config = read(PATH);
  const head = pageHead({
    title: "Settings",
    actions: actionButton(pauseOf("failover") ? resumeFailover() : pauseFailover()),
  });
  if (!config.value) return [head, pending(config)];
  const { parameters = {}, ...settings } = config.value;
  delete settings.object;
  return [
    head,
    card(
      "Cluster",
      {},
      valuesTable(
        [NAME, VALUE, MEANING, buttons((name) => [changeSetting(name, settings[name])])],
        settings,
      ),
    ),
    card(
      "Redis parameters",
      { tools: actionButton(setParameter(parameters)) },
      valuesTable(
        [
          NAME,
          VALUE,
          buttons((name) => [setParameter(parameters, name), unsetParameter(parameters, name)]),
        ],
        parameters,
        "No cluster-wide parameters are set, so each node uses its own values.",
      ),
    ),
  ];
}
