// The Redis connections of all nodes, alone or in groups, and the action that closes them.

import { actionButton } from "./actions.js";
import { withQuery } from "./api.js";
import { el } from "./dom.js";
import { byteRate, count, duration, percentage, plural, rate } from "./format.js";
import { read } from "./live.js";
import { table } from "./table.js";
import { card, choice, chosenValue, muted, nodeLink, nodeName, pending } from "./widgets.js";

const ORDERS = { time: "Time", commands: "Commands", bytes: "Bytes", connections: "Connections" };
/** The values of `group_by`, but for the last. */
const GROUPINGS = {
  "host,name,user": "Host and name",
  name: "Name",
  user: "User",
  none: "Nothing",
};
const ROW_LIMIT = 8;

export function readClients(node_id) {
  const grouping = chosenValue("group", GROUPINGS);
  const group_by = grouping === "none" ? null : grouping;
  const order = chosenValue("by", ORDERS);
  // Single connections have no number to sort by. Those of a leak are the idle ones.
  const order_by = order === "connections" && !group_by ? "idle" : order;
  const path = withQuery("/v1/clients", { node_id, group_by, order_by, top_count: ROW_LIMIT });
  return read(path, { every: 2_000, isCostly: true });
}

const who = ({ name, user, host, address }) => [
  name != null && [name ? el("strong", name) : muted("no name"), " "],
  (address ?? host) != null && [address ?? host, " "],
  user != null && muted(`user ${user}`),
];

const WHO = { title: "Client", kind: "text", cell: who };
const measure = (title, kind, format, field) => ({
  title,
  kind,
  cell: ({ usage }) => format(usage[field]),
});
const USAGE = [
  measure("Commands/s", "number.minor", rate, "commands_per_second"),
  measure("From client", "number.minor", byteRate, "received_bytes_per_second"),
  measure("To client", "number.minor", byteRate, "sent_bytes_per_second"),
  measure("Execution time", "number", percentage, "time_share"),
];
const GROUP_SIZE = {
  title: "Connections",
  kind: "number.minor",
  cell: ({ connection_count, idle_count, disconnects_per_second }) => [
    count(connection_count),
    idle_count > 0 && muted(` (${count(idle_count)} idle)`),
    disconnects_per_second >= 1 && muted(` (${rate(disconnects_per_second)} closed/s)`),
  ],
};
const CONNECTION = [
  { title: "Node", kind: "minor", cell: ({ node_id }) => nodeLink(node_id) },
  { title: "Last command", kind: "minor", cell: (row) => el("code", row.last_command) },
  measure("Idle", "number.minor", duration, "idle_ms"),
];

/** The fields of the request that closes this connection or group, and no others. */
const selection = ({ node_id, id, address, host, name, user }, node) =>
  id ? { node_id, id, address } : { node_id: node, host, name, user };

const rowKey = (row) => JSON.stringify(selection(row));

export function clientsCard(list, node) {
  const tools = [
    muted("Sort by"),
    choice("by", ORDERS),
    muted("Group by"),
    choice("group", GROUPINGS),
  ];
  if (!list.value) return card("Clients", { tools }, pending(list));
  const { groups, connections } = list.value;
  const close = {
    title: "",
    kind: "number",
    // The API refuses to close all connections without a name.
    cell: (row) =>
      Boolean(row.id || row.host || row.name || row.user) &&
      row.connection_count !== 0 &&
      actionButton(closeClients(selection(row, node))),
  };
  const columns = [WHO, ...(groups.length > 0 ? [GROUP_SIZE] : CONNECTION), ...USAGE, close];
  return card(
    "Clients",
    { tools },
    table(columns, [...groups, ...connections], { key: rowKey, none: "No client is connected." }),
  );
}

function closeClients(body) {
  const { node_id, ...filters } = body;
  const options = Object.entries({ node: node_id && nodeName(node_id), ...filters })
    .filter(([, value]) => value != null)
    // As a word of its own, a name that begins with a hyphen would be taken for an option.
    .flatMap(([name, value]) => (value === "" ? [`--${name}`, ""] : [`--${name}=${value}`]));
  return {
    label: "Disconnect",
    title: "Disconnect client",
    about: "The client can connect again. To keep it out, stop it or disable its user.",
    worksWithoutLeader: true,
    request: () => ({ method: "POST", path: "/v1/clients/close", body }),
    command: () => ["clients", "close", ...options],
    describe: ({ clients }) =>
      el(
        "ol.steps",
        el(
          "li",
          `Close ${plural(clients.connection_count, "connection")}`,
          clients.groups.map((group) =>
            el("div", `${count(group.connection_count)} of `, who(group)),
          ),
        ),
      ),
  };
}
