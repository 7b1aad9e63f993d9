// Why the cluster is slow: the causes that the nodes name, and then the nodes, clients, keys and
// commands. Each card has a request of its own, so one that fails or is late hides no other.

import { withQuery } from "./api.js";
import { select } from "./change-dialog.js";
import { loadCharts } from "./charts.js";
import { clientsCard, readClients } from "./clients.js";
import { chosenDatabase, databaseSelector } from "./databases.js";
import { el } from "./dom.js";
import { connectionFindingsCard } from "./findings.js";
import {
  age,
  byteRate,
  bytes,
  capitalized,
  count,
  duration,
  latency,
  percentage,
  plural,
  rate,
  shortID,
  sum,
} from "./format.js";
import { icon } from "./icons.js";
import { read } from "./live.js";
import { cluster } from "./model.js";
import { hrefWith, route, setQuery } from "./route.js";
import { hasRole } from "./session.js";
import { table } from "./table.js";
import {
  badge,
  card,
  empty,
  keyName,
  muted,
  nodeLink,
  notice,
  pageHead,
  pending,
  progressBar,
  slotLink,
} from "./widgets.js";

const NODE_LIMIT = 6;
const ROW_LIMIT = 6;
/** In milliseconds. Commands that are so much older than the newest are of an earlier incident. */
const INCIDENT_SPAN = 60_000;

const microseconds = (value) => latency(value * 1_000);

export function latencyPage() {
  const node = cluster.nodes.has(route().query.node) ? route().query.node : undefined;
  const report = cluster.latency;
  const nodes = report.value?.nodes.filter(({ node_id }) => !node || node_id === node);
  const details = hasRole("operator") ? readDetails(node) : null;
  return [
    pageHead({ title: "Latency", actions: [databaseSelector(), nodeSelector(node)] }),
    omissions({ latency: report, ...details }, node),
    connectionFindingsCard(),
    nodes
      ? [verdict(report.value, nodes), nodesCard(nodes, node)]
      : card("Nodes", {}, pending(report)),
    details
      ? [
          clientsCard(details.clients, node),
          slowCard(details["slow commands"]),
          el(
            "div.pair",
            keysCard("requests", details["keys by requests"], node),
            keysCard("bytes", details["keys by bytes"], node),
          ),
        ]
      : notice("info", "Only an operator or an admin can see clients, slow commands and keys."),
    loadCharts(node ? [node] : [...cluster.nodes.keys()]),
  ];
}

/** The results of `read`, by the names that `omissions` uses. */
function readDetails(node_id) {
  const options = { every: 3_000, isCostly: true };
  const keys = (order_by) =>
    read(
      withQuery("/v1/keys/hot?top_count=100", { order_by, database: chosenDatabase() }),
      options,
    );
  return {
    clients: readClients(node_id),
    "slow commands": read(withQuery("/v1/slow_commands?top_count=200", { node_id }), options),
    "keys by requests": keys("requests"),
    "keys by bytes": keys("bytes"),
  };
}

function nodeSelector(chosen = "") {
  const options = [...cluster.nodes.values()].map(({ id, address }) => [id, address]);
  return el(
    "form",
    { key: "node", oninput: ({ target }) => setQuery({ node: target.value }) },
    Object.assign(select("node", [["", "All nodes"], ...options], { chosen }), {
      ariaLabel: "Node",
    }),
  );
}

/** A node that does not respond may be the slowest of all, so the page must not look complete. */
function omissions(reads, node) {
  const missing = Object.entries(reads).flatMap(([part, { value }]) =>
    (value?.unreported_node_ids ?? [])
      .filter((id) => !node || id === node)
      .map((id) => ({ id, part })),
  );
  const byNode = [...Map.groupBy(missing, ({ id }) => id)];
  return [
    byNode.length > 0 &&
      notice(
        "warn",
        "These nodes did not respond in time, so their data is missing:",
        byNode
          .slice(0, NODE_LIMIT)
          .map(([id, rows]) =>
            el("div", nodeLink(id), " ", muted(rows.map(({ part }) => part).join(", "))),
          ),
        byNode.length > NODE_LIMIT && el("div", `and ${count(byNode.length - NODE_LIMIT)} more`),
      ),
    Object.entries(reads).map(
      ([part, { value, error }]) =>
        value && error && notice("warn", `Could not refresh the ${part}. ${error.message}`),
    ),
  ];
}

// The nodes

function verdict({ threshold_ms, window_ms }, nodes) {
  if (nodes.length === 0) return null;
  const slow = nodes.filter(({ is_slow }) => is_slow).length;
  const isAbove = threshold_ms > 0 && nodes[0].p99_us > threshold_ms * 1_000;
  const calm = threshold_ms > 0 ? ["good", "No slow node"] : ["info", "No latency threshold"];
  const [tone, title] =
    slow > 0
      ? ["warn", `${plural(slow, "node")} ${slow === 1 ? "is" : "are"} slow`]
      : isAbove
        ? ["warn", "Latency is high"]
        : calm;
  const explained = nodes
    .filter(({ causes }) => causes.length > 0)
    .toSorted((a, b) => b.is_slow - a.is_slow)
    .slice(0, Math.min(Math.max(slow, 3), NODE_LIMIT));
  return el(
    `section.verdict.card.${tone}`,
    el(
      "div.statement",
      { role: "status" },
      icon(tone),
      el(
        "div",
        el("h2", title),
        el(
          "p",
          `The highest 99th percentile of the last ${duration(window_ms)} is `,
          `${microseconds(nodes[0].p99_us)}. `,
          threshold_ms > 0
            ? `A node counts as slow if it stays above ${duration(threshold_ms)}.`
            : "No node counts as slow, because the setting slow_latency_ms is 0.",
        ),
      ),
    ),
    explained.map(({ node_id, p99_us, causes }) =>
      el(
        "div.causes",
        { key: node_id },
        el("div", nodeLink(node_id), el("div.muted", `p99 ${microseconds(p99_us)}`)),
        el(
          "ul",
          causes.map(({ kind, description }) =>
            el("li", el("span.tag", kind), el("span", `${capitalized(description)}.`)),
          ),
        ),
      ),
    ),
  );
}

function nodesCard(nodes, chosen) {
  const time = (title, field, kind) => ({ title, kind, cell: (row) => microseconds(row[field]) });
  const columns = [
    {
      title: "Node",
      cell: ({ node_id, is_slow }) => [
        nodeLink(node_id),
        " ",
        is_slow ? badge("slow", "warn") : muted(cluster.nodes.get(node_id)?.role),
      ],
    },
    time("Median", "p50_us", "number.minor"),
    time("p99", "p99_us", "number"),
    time("Highest", "max_us", "number.minor"),
    { title: "Busiest thread", kind: "minor", cell: busiestThread },
    { title: "Commands by execution time", kind: "words.minor", cell: busiestCommands },
    {
      title: "",
      kind: "number.minor",
      cell: ({ node_id }) =>
        el(
          "a",
          { href: hrefWith({ node: chosen ? null : node_id }) },
          chosen ? "All" : "Only this",
        ),
    },
  ];
  // Most replicas get no requests, and have no latency.
  const shown = nodes.filter(({ max_us, is_slow }) => max_us > 0 || is_slow).slice(0, NODE_LIMIT);
  return card(
    "Slowest nodes",
    { tools: !chosen && muted(`${shown.length} of ${count(nodes.length)}`) },
    table(columns, shown, {
      key: (row) => row.node_id,
      none: nodes.length > 0 ? "No requests have arrived lately." : "The node did not respond.",
    }),
  );
}

function busiestThread({ threads }) {
  const [{ name, busy } = { busy: 0 }] = threads.toSorted((a, b) => b.busy - a.busy);
  return el(
    "div.work",
    `${percentage(busy)} `,
    muted(name),
    progressBar(100 * busy, busy >= 0.8 ? "warn" : "info"),
  );
}

const busiestCommands = ({ commands }) =>
  el(
    "div.others",
    commands
      .slice(0, 3)
      .map(({ name, time_share, calls_per_second }) =>
        el(
          "span",
          el("code", name),
          ` ${percentage(time_share)} `,
          muted(`(${rate(calls_per_second)}/s)`),
        ),
      ),
  );

// Slow commands

/**
 * The repeats of a client's command are one row, which has the key of the longest. The row with the
 * highest total time comes first.
 */
function groupedCommands(commands) {
  const newest = Math.max(...commands.map(({ started_at }) => Date.parse(started_at)));
  const recent = commands.filter(
    (one) => one.is_running || Date.parse(one.started_at) >= newest - INCIDENT_SPAN,
  );
  const groups = Map.groupBy(recent, (one) =>
    JSON.stringify([one.node_id, one.command, one.script, clientOf(one)]),
  );
  return [...groups]
    .map(([id, all]) => {
      const [{ key, slot, duration_us }] = all.toSorted((a, b) => b.duration_us - a.duration_us);
      return {
        ...all[0],
        id,
        key,
        slot,
        longest: duration_us,
        repeats: all.length,
        hasOtherKeys: all.some((one) => one.slot !== slot || one.key?.key !== key?.key),
        total: sum(all.map((one) => one.duration_us)),
        size: Math.max(...all.map((one) => one.request_bytes + one.reply_bytes)),
      };
    })
    .sort((a, b) => b.total - a.total);
}

/** The port is left out, so that the connections of one pool are one client. */
const clientOf = ({ client_name, client_address }) =>
  client_name || client_address.replace(/:\d+$/, "");

/** The server leaves the name out for roles that may not read keys. */
const keyOrSlot = (name, slot) =>
  name ? keyName(name) : slot != null && [muted("hidden, in "), slotLink(slot)];

const SLOW_COLUMNS = [
  {
    title: "Command",
    kind: "text",
    cell: ({ command, script, is_running }) => [
      el("code", command),
      script && [" ", el("code", { title: script }, script.replace(/^[0-9a-f]{40}$/, shortID))],
      is_running && [" ", badge("running", "warn")],
    ],
  },
  {
    title: "Key",
    kind: "text.minor",
    cell: ({ key, slot, hasOtherKeys }) => [
      keyOrSlot(key, slot),
      hasOtherKeys && muted(" and others"),
    ],
  },
  { title: "Client", kind: "text", cell: (row) => [clientOf(row), " ", muted(`user ${row.user}`)] },
  { title: "Node", kind: "minor", cell: ({ node_id }) => nodeLink(node_id) },
  { title: "Count", kind: "number.minor", cell: ({ repeats }) => count(repeats) },
  { title: "Longest", kind: "number", cell: ({ longest }) => microseconds(longest) },
  { title: "Largest", kind: "number.minor", cell: ({ size }) => bytes(size) },
  { title: "Last", kind: "number.minor", cell: ({ started_at }) => age(started_at) },
];

const slowCard = (log) =>
  card(
    "Slow and large commands",
    {},
    log.value
      ? table(SLOW_COLUMNS, groupedCommands(log.value.commands).slice(0, ROW_LIMIT), {
          none: "No node has logged a slow or large command.",
        })
      : pending(log),
  );

// Keys

const KEY_COLUMNS = [
  { title: "Key", kind: "text", cell: ({ name, slot }) => keyOrSlot(name, slot) },
  { title: "Node", kind: "minor", cell: ({ node_ids }) => nodeLink(node_ids[0]) },
  {
    title: "Requests",
    kind: "number",
    cell: (row) => `${rate(row.reads_per_second + row.writes_per_second)}/s`,
  },
  { title: "Traffic", kind: "number", cell: (row) => byteRate(row.bytes_per_second) },
];

function keysCard(order, hot, node) {
  const title = `Keys by ${order}`;
  if (!hot.value) return card(title, {}, hot.error ? pending(hot) : empty("Measuring…"));
  const keys = hot.value.keys.filter(({ node_ids }) => !node || node_ids.includes(node));
  return card(
    title,
    {},
    table(KEY_COLUMNS, keys.slice(0, ROW_LIMIT), {
      key: ({ slot, name }) => `${slot} ${name?.key}`,
      none: `No hot keys during the last ${duration(hot.value.window_ms)}.`,
    }),
  );
}
