// Maintenance windows: requests for permission to stop nodes.

import { actionButton } from "./actions.js";
import { withQuery } from "./api.js";
import { field, select } from "./change-dialog.js";
import { el } from "./dom.js";
import { count, duration, plural, words } from "./format.js";
import { read } from "./live.js";
import { cluster, compareText, hostOf } from "./model.js";
import { route } from "./route.js";
import { session } from "./session.js";
import { pageLinks, table } from "./table.js";
import {
  badge,
  card,
  muted,
  nodeName,
  notice,
  operationLink,
  pageHead,
  pending,
  time,
  withAddresses,
} from "./widgets.js";

const PATH = "/v1/maintenance_windows";
const BLOCKER_LIMIT = 3;

const isOpen = ({ state }) => state === "waiting" || state === "granted";

export function scopeName({ node_ids: nodes, host, zone }) {
  if (!nodes) return zone ? `zone ${zone}` : `host ${host}`;
  return nodes.length > 2 ? plural(nodes.length, "node") : nodes.map(nodeName).join(", ");
}

/** Why it waits, or what its owner may do. */
export function maintenanceState({ state, node_ids, blockers, end_on_restart, overrides }) {
  if (state === "waiting") {
    const reasons = blockers.map(({ subject, message }) =>
      [subject.replace(/^address:/, ""), withAddresses(message)].filter(Boolean).join(": "),
    );
    return [
      reasons.length === 0 && muted("The cluster is preparing the nodes."),
      reasons.slice(0, BLOCKER_LIMIT).map((reason) => el("div", reason)),
      reasons.length > BLOCKER_LIMIT && muted(`and ${count(reasons.length - BLOCKER_LIMIT)} more`),
    ];
  }
  return [
    state === "granted"
      ? [
          `You can stop ${plural(node_ids.length, "node")}.`,
          end_on_restart && " The window ends after the restart.",
        ]
      : muted(plural(node_ids.length, "node")),
    overrides.length > 0 && el("div.hint", `Accepted risks: ${overrides.map(words).join(", ")}`),
  ];
}

const COMMON = [
  { title: "Scope", kind: "text", cell: ({ id, scope }) => operationLink(id, scopeName(scope)) },
  { title: "State", kind: "corner", cell: ({ state }) => badge(state) },
  { title: "Owner", kind: "words.minor", cell: ({ owner }) => owner },
];

const OPEN_COLUMNS = [
  ...COMMON,
  { title: "Details", kind: "text.whole", cell: maintenanceState },
  {
    title: "Expires",
    kind: "number",
    cell: ({ expires_at }) =>
      muted(`${duration(Math.max(0, Date.parse(expires_at) - Date.now()))} left`),
  },
  {
    title: "",
    kind: "number",
    cell: (one) => maintenanceActions(one).map((action) => [" ", actionButton(action)]),
  },
];

const PAST_COLUMNS = [
  ...COMMON,
  {
    title: "Granted",
    kind: "number.minor",
    cell: ({ granted_at }) => (granted_at ? time(granted_at) : muted("never")),
  },
  { title: "Ended", kind: "number", cell: ({ ended_at }) => time(ended_at) },
];

const openTable = () =>
  el(
    "div.stacked",
    table(OPEN_COLUMNS, cluster.maintenances, { none: "No maintenance window is open." }),
  );

export const maintenancesCard = () =>
  cluster.maintenances.length > 0 && card("Maintenance windows", {}, openTable());

export function maintenancesPage() {
  const list = read(withQuery(PATH, { page_size: 50, page_token: route().query.page }));
  const past = list.value?.maintenance_windows.filter((one) => !isOpen(one));
  return [
    pageHead({ title: "Maintenance windows", actions: actionButton(startMaintenance()) }),
    card("Open, oldest request first", { key: "open" }, openTable()),
    card("Past", {}, past ? [table(PAST_COLUMNS, past), pageLinks(list.value)] : pending(list)),
  ];
}

/** Pairs of a value, such as `zone:a`, and a label. */
function scopes() {
  const nodes = [...cluster.nodes.values()];
  const named = (kind, label) =>
    [...new Set(nodes.map(label))]
      .filter(Boolean)
      .sort(compareText)
      .map((name) => [`${kind}:${name}`, `${kind} ${name}`]);
  return [
    ...named("zone", (node) => node.zone),
    ...named("host", hostOf),
    ...nodes.map(({ id, address }) => [`node:${id}`, `node ${address}`]),
  ];
}

const parsed = (scope) => scope.match(/^(\w+):(.*)/s).slice(1);

/** The blockers of a dry run may pass. Only the request itself tells whether waiting can help. */
function safety({ steps, blockers }, isRefused) {
  if (isRefused)
    return notice("bad", el("strong", "The request was refused. "), "Waiting would not help.");
  if (blockers.length > 0) {
    const outlook = "Your request will be queued, or refused if waiting cannot help.";
    return notice("warn", el("strong", "Stopping is not safe now. "), outlook);
  }
  const when = steps.length === 0 ? "now" : "after these steps";
  return notice(
    "good",
    el("strong", `Stopping is safe ${when}. `),
    "Wait until the window is granted before you stop a node.",
  );
}

/** `scope` is `zone:`, `host:` or `node:` and a name or an id. Without it the form asks for one. */
export const startMaintenance = (scope) => ({
  label: scope ? "Safe to stop?" : "Request maintenance window",
  confirmation: "Request maintenance window",
  title: "Is it safe to stop these nodes?",
  startsOperation: true,
  about:
    "The cluster moves primaries off these nodes. It grants the window once the nodes " +
    "can stop without taking down a shard or the Raft quorum.",
  fields: () => [
    field(
      "Nodes",
      select("scope", [["", "Choose the nodes to stop"], ...scopes()], {
        chosen: scope,
        required: true,
      }),
    ),
    field("Owner", el("input", { name: "owner", value: session.identity.user, required: true })),
    field(
      "Expires after",
      select("minutes", [
        ["15", "15 minutes"],
        ["60", "1 hour"],
        ["480", "8 hours"],
      ]),
    ),
    field(
      "Ends",
      select("end", [
        ["restart", "when the nodes have restarted"],
        ["owner", "when I end it"],
      ]),
    ),
  ],
  request({ scope, owner, minutes, end }) {
    const [kind, name] = parsed(scope);
    const nodes = kind === "node" ? { node_ids: [name] } : { [kind]: name };
    const body = { ...nodes, owner, ttl_ms: minutes * 60_000, end_on_restart: end === "restart" };
    return { method: "POST", path: PATH, body };
  },
  command({ scope, owner, minutes, end }) {
    const [kind, name] = parsed(scope);
    const nodes = kind === "node" ? [nodeName(name)] : [`--${kind}`, name];
    const flags = end === "restart" ? [] : ["--keep-open"];
    return ["maintenance", "start", ...nodes, "--owner", owner, "--ttl", `${minutes}m`, ...flags];
  },
  verdict: safety,
});

export function maintenanceActions({ id, scope, state, ttl_ms }) {
  const action = (label, about, request) => ({
    label,
    about,
    title: `${label} the maintenance window for ${scopeName(scope)}`,
    request: () => request,
    command: () => ["maintenance", label.toLowerCase(), id],
    commandLacksReason: label === "Renew",
  });
  const afterEnd =
    state === "granted"
      ? "The nodes return to normal service. A node that is still down is treated as failed."
      : "Cancels the request for this maintenance window.";
  return [
    action("Renew", `The window will expire ${duration(ttl_ms)} from now.`, {
      method: "POST",
      path: `${PATH}/${id}/renew`,
    }),
    action("End", afterEnd, { method: "DELETE", path: `${PATH}/${id}` }),
  ];
}
