// The settings of the whole cluster, and the parameters of Redis that hold for all its nodes.

import { actionButton } from "./actions.js";
import { field, select } from "./change-dialog.js";
import { el } from "./dom.js";
import { read } from "./live.js";
import { table } from "./table.js";
import { card, pageHead, pending } from "./widgets.js";

const PATH = "/v1/cluster/config";
const CHOICES = { durability: ["async", "sync"], sync_without_replicas: ["refuse", "degrade"] };

const patch = (body) => ({ method: "PATCH", path: PATH, body });
const input = (name, value, placeholder) =>
  el("input", { name, value, placeholder, required: true, autocomplete: "off" });

function changeSetting(name, present) {
  const choices = typeof present === "boolean" ? ["true", "false"] : CHOICES[name];
  const typed = (text) => ({ boolean: text === "true", number: Number(text) })[typeof present];
  return {
    label: "Change",
    title: `Change ${name}`,
    about: "The change takes effect at once on all nodes.",
    fields: () =>
      field(
        "Value",
        choices
          ? select(
              "value",
              choices.map((one) => [one, one]),
              { chosen: `${present}` },
            )
          : input("value", present),
      ),
    request: ({ value }) => patch({ [name]: typed(value) ?? value }),
    command: ({ value }) => ["config", "set", `${name}=${value}`],
  };
}

const setParameter = (name = "", present = "") => ({
  label: name ? "Change" : "Set a parameter",
  title: name ? `Change ${name}` : undefined,
  about: "It takes what CONFIG SET takes, and replaces the value that each node has.",
  fields: () => [
    field("Name", input("parameter", name, "maxmemory-policy")),
    field("Value", input("value", present, "allkeys-lru")),
  ],
  request: ({ parameter, value }) => patch({ parameters: { [parameter]: value } }),
  command: ({ parameter, value }) => ["config", "set", `${parameter}=${value}`],
  // These two can make a cache evict all its keys.
  isDangerous: ({ parameter }) => ["maxmemory", "maxmemory-policy"].includes(parameter),
});

const unsetParameter = (name) => ({
  label: "Unset",
  title: `Unset ${name}`,
  about: "Each node gets the value back that it had before.",
  request: () => patch({ parameters: { [name]: null } }),
  command: () => ["config", "unset", name],
});

function valuesTable(values, actions, none) {
  const columns = [
    { title: "Name", kind: "text", cell: ([name]) => el("code", name) },
    { title: "Value", kind: "text", cell: ([, value]) => `${value}` },
    {
      title: "Actions",
      kind: "number",
      cell: (row) => actions(...row).map((action) => [" ", actionButton(action)]),
    },
  ];
  // A button keeps its action, so a new value gets a new row.
  return table(columns, Object.entries(values), { key: (row) => row.join("="), none });
}

export function settingsPage() {
  const config = read(PATH);
  const head = pageHead({ title: "Settings" });
  if (!config.value) return [head, pending(config)];
  const { parameters = {}, ...settings } = config.value;
  return [
    head,
    card(
      "Cluster",
      {},
      valuesTable(settings, (name, value) => [changeSetting(name, value)]),
    ),
    card(
      "Parameters of Redis",
      { tools: actionButton(setParameter()) },
      valuesTable(
        parameters,
        (name, value) => [setParameter(name, value), unsetParameter(name)],
        "None is set for all nodes, so each node has its own values.",
      ),
    ),
  ];
}
