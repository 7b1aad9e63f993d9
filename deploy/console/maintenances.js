// Maintenances: the permissions to stop nodes, and the waits for them.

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
} from "./widgets.js";

const PATH = "/v1/maintenance_windows";
const BLOCKER_LIMIT = 3;

const isOpen = ({ state }) => state === "waiting" || state === "granted";

export function scopeName({ nodes, host, zone }) {
  if (!nodes) return zone ? `zone ${zone}` : `host ${host}`;
  return nodes.length > 2 ? plural(nodes.length, "node") : nodes.map(nodeName).join(", ");
}

/** Why it waits, or what its owner may do. */
export function maintenanceState({ state, nodes, blockers, end_on_restart, overrides }) {
  if (state === "waiting") {
    const reasons = blockers.map(({ address, message }) =>
      [address, message].filter(Boolean).join(": "),
    );
    return [
      reasons.length === 0 && muted("It is being prepared."),
      reasons.slice(0, BLOCKER_LIMIT).map((reason) => el("div", reason)),
      reasons.length > BLOCKER_LIMIT &&
        muted(`and ${count(reasons.length - BLOCKER_LIMIT)} more`),
    ];
  }
  return [
    state === "granted"
      ? `${plural(nodes.length, "node")} may stop.${end_on_restart ? " A restart ends it." : ""}`
      : muted(plural(nodes.length, "node")),
    overrides.length > 0 && el("div.hint", `Accepted: ${overrides.map(words).join(", ")}`),
  ];
}

const COMMON = [
  { title: "Scope", kind: "text", cell: ({ id, scope }) => operationLink(id, scopeName(scope)) },
  { title: "State", kind: "corner", cell: ({ state }) => badge(state) },
  { title: "Owner", kind: "words.minor", cell: ({ owner }) => owner },
];

const OPEN_COLUMNS = [
  ...COMMON,
  { title: "State", kind: "text.whole", cell: maintenanceState },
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
  el("div.stacked", table(OPEN_COLUMNS, cluster.maintenances, { none: "No maintenance is open." }));

export const maintenancesCard = () =>
  cluster.maintenances.length > 0 && card("Maintenances", {}, openTable());

export function maintenancesPage() {
  const list = read(withQuery(PATH, { page_size: 50, page_token: route().query.page }));
  const past = list.value?.maintenance_windows.filter((one) => !isOpen(one));
  return [
    pageHead({ title: "Maintenances", actions: actionButton(startMaintenance()) }),
    card("Open, in the order of their requests", { key: "open" }, openTable()),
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
function safety({ plan, blockers }, isRefused) {
  if (isRefused) return notice("bad", el("strong", "It is refused. "), "Waiting would not help.");
  if (blockers.length > 0) {
    const outlook = "A request waits in order, or is refused if waiting cannot help.";
    return notice("warn", el("strong", "It is not safe now. "), outlook);
  }
  const when = plan.length === 0 ? "now" : "after these steps";
  return notice("good", el("strong", `It is safe ${when}. `), "Stop nothing before the grant.");
}

/** `scope` is `zone:`, `host:` or `node:` and a name or an id. Without it the form asks for one. */
export const startMaintenance = (scope) => ({
  label: scope ? "Safe to stop?" : "Request maintenance",
  confirmation: "Request maintenance",
  title: "Is it safe to stop these nodes?",
  startsOperation: true,
  about:
    "The cluster moves primaries away, and grants the stop when no shard and no quorum is lost.",
  fields: () => [
    field(
      "Nodes",
      select("scope", [["", "Choose what is to stop"], ...scopes()], {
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
        ["restart", "when its nodes have restarted"],
        ["owner", "when I end it"],
      ]),
    ),
  ],
  request({ scope, owner, minutes, end }) {
    const [kind, name] = parsed(scope);
    const nodes = kind === "node" ? { nodes: [name] } : { [kind]: name };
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
    title: `${label} the maintenance of ${scopeName(scope)}`,
    request: () => request,
    command: () => ["maintenance", label.toLowerCase(), id],
    commandLacksReason: label === "Renew",
  });
  const afterEnd =
    state === "granted"
      ? "Its nodes may serve again. One that is still down counts as failed."
      : "It stops waiting, and is never granted.";
  return [
    action("Renew", `Its ${duration(ttl_ms)} begin again.`, {
      method: "POST",
      path: `${PATH}/${id}/renew`,
    }),
    action("End", afterEnd, { method: "DELETE", path: `${PATH}/${id}` }),
  ];
}
