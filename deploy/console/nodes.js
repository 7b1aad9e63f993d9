// The list of nodes, and the page of one.

import {
  actionButton,
  addNode,
  canFailOver,
  drain,
  failOver,
  markLeaving,
  removeNode,
  replicate,
} from "./actions.js";
import { loadCharts } from "./charts.js";
import { el } from "./dom.js";
import { eventsCard } from "./events.js";
import { findingsCard } from "./findings.js";
import { UNKNOWN, bytes, compact, count, words } from "./format.js";
import { icon } from "./icons.js";
import { read } from "./live.js";
import { startMaintenance } from "./maintenances.js";
import { cluster, hasDatabases, hostOf, isDown } from "./model.js";
import { hasRole } from "./session.js";
import { readSpec } from "./spec.js";
import { filterField, longTable } from "./table.js";
import {
  badge,
  capacity,
  card,
  empty,
  facts,
  holdings,
  lag,
  muted,
  nodeLink,
  nodeMarks,
  pageHead,
  pending,
  shardLink,
  withAddresses,
  zoneTag,
} from "./widgets.js";

const LOG_LINES = 30;

const usageColumn = (title, field, format) => ({
  title,
  kind: "number.minor",
  cell: (node) => format(node.usage?.[field]),
  order: (node) => node.usage?.[field],
});

export const NODE_COLUMNS = [
  { title: "Node", cell: (node) => nodeLink(node.id), order: (node) => node.address },
  { title: "Health", cell: (node) => badge(node.health), order: (node) => node.health },
  {
    title: "Role",
    kind: "words",
    cell: (node) => [node.role, " ", nodeMarks(node)],
    order: (node) => node.role,
  },
  {
    title: "Shard",
    kind: "minor",
    cell: (node) => node.role !== "spare" && shardLink(node.shard_id),
    order: (node) => node.shard_id,
  },
  { title: "Zone", kind: "minor", cell: zoneTag, order: (node) => node.zone },
  {
    title: "Lag",
    kind: "number.minor",
    cell: (node) => !isDown(node) && lag(node),
    order: (node) => node.link?.lag_ms,
  },
  usageColumn("Keys", "key_count", compact),
  usageColumn("Memory", "memory_bytes", bytes),
  usageColumn("Requests/s", "rate", compact),
];

export function nodesPage() {
  const text = (node) =>
    [
      node.address,
      node.id,
      node.shard_id,
      node.zone,
      hostOf(node),
      node.role,
      node.health,
      node.is_leader ? "leader" : "",
    ].join(" ");
  return [
    pageHead({
      title: "Nodes",
      badges: badge(count(cluster.nodes.size)),
      actions: [filterField("Filter by address, zone, role, health"), actionButton(addNode())],
    }),
    el("section.card", longTable(NODE_COLUMNS, [...cluster.nodes.values()], { text })),
  ];
}

export function nodePage(id) {
  const node = cluster.nodes.get(id);
  if (!node)
    return [
      pageHead({ title: "Node not found", parent: "nodes" }),
      empty("It may have been removed."),
    ];
  const shard = cluster.shards.get(node.shard_id);
  const version =
    !isDown(node) && read(`/v1/nodes/${id}/version`, { every: 30_000, isCostly: true }).value;
  const actions = [
    !isDown(node) && startMaintenance(`node:${id}`),
    shard && canFailOver(shard) && failOver(shard, isDown(node) ? null : node),
    !isDown(node) && drain(node),
    !isDown(node) && node.slot_count === 0 && replicate(id),
    readSpec().spec.value && markLeaving(node),
    removeNode(id),
  ];
  return [
    pageHead({
      title: node.address,
      parent: "nodes",
      badges: [badge(node.health), badge(node.role), nodeMarks(node)],
      actions: actions.map(actionButton),
    }),
    el(
      "section.card",
      facts(
        ["Shard", shardLink(node.shard_id)],
        node.role === "replica"
          ? ["Lag", lag(node)]
          : hasDatabases()
            ? ["Serves", holdings(node.slot_count)]
            : ["Slots", count(node.slot_count)],
        ["Zone", node.zone || UNKNOWN],
        ["Host", hostOf(node) || UNKNOWN],
        ["Raft", node.is_leader ? "leader" : node.raft_role],
        ["Memory", capacity(node)],
        ["Version", version?.version ?? UNKNOWN],
        ["Promotion rule", words(node.promotion_rule)],
        ["Times started", count(node.boot_epoch)],
        ["HTTP port", node.http_port],
        ["ID", el("code.id", id)],
      ),
    ),
    findingsCard(node.role === "primary" ? [id, node.shard_id] : [id]),
    loadCharts([id]),
    el("div.pair", checksCard(node), eventsCard([id])),
    hasRole("admin") && !isDown(node) && logCard(node),
  ];
}

function checksCard(node) {
  if (isDown(node))
    return card("Checks", {}, empty("Checks are unavailable because the node is down."));
  const report = read(`/v1/nodes/${node.id}/health`, { isCostly: true });
  if (report.error || !report.value) return card("Checks", {}, pending(report));
  return card(
    "Checks",
    {},
    el(
      "ul.checks",
      report.value.checks
        .toSorted((a, b) => a.is_ok - b.is_ok)
        .map(({ name, is_ok, is_advisory, message }) => {
          const tone = is_ok ? "good" : is_advisory ? "warn" : "bad";
          return el(
            `li.check.${tone}`,
            { key: name },
            icon(tone),
            el("span", words(name)),
            muted(message && withAddresses(message)),
          );
        }),
    ),
  );
}

function logCard({ id }) {
  const log = read(`/v1/nodes/${id}/logs?page_size=${LOG_LINES}`, { isCostly: true });
  const text = log.value?.lines.map((line) => line.text).join("\n");
  return card(
    "Log",
    { tools: muted("newest first") },
    log.value ? el("pre.log", text) : pending(log),
  );
}
