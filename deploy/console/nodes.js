// The list of nodes, and the page of one.

import { actionButton, drain, failOver } from "./actions.js";
import { loadCharts } from "./charts.js";
import { el } from "./dom.js";
import { eventsCard } from "./events.js";
import { UNKNOWN, bytes, compact, count, words } from "./format.js";
import { icon } from "./icons.js";
import { read } from "./live.js";
import { cluster, isDown } from "./model.js";
import { problemsCard } from "./problems.js";
import { filterField, longTable } from "./table.js";
import {
  badge,
  card,
  empty,
  facts,
  lag,
  muted,
  nodeLink,
  pageHead,
  pending,
  shardLink,
  zoneTag,
} from "./widgets.js";

const usageColumn = (title, field, format) => ({
  title,
  kind: "number.minor",
  cell: (node) => format(node.usage?.[field]),
  order: (node) => node.usage?.[field],
});

const leaderBadge = (node) => node.is_leader && badge("Raft leader", "info");

export const NODE_COLUMNS = [
  { title: "Node", cell: (node) => nodeLink(node.id), order: (node) => node.address },
  { title: "Health", cell: (node) => badge(node.health), order: (node) => node.health },
  {
    title: "Role",
    cell: (node) => [node.role, " ", leaderBadge(node)],
    order: (node) => node.role,
  },
  {
    title: "Shard",
    kind: "minor",
    cell: (node) => shardLink(node.shard_id),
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
      node.role,
      node.health,
      node.is_leader ? "leader" : "",
    ].join(" ");
  return [
    pageHead({
      title: "Nodes",
      badges: badge(count(cluster.nodes.size)),
      actions: filterField("Filter by address, zone, role, health"),
    }),
    el("section.card", longTable(NODE_COLUMNS, [...cluster.nodes.values()], { text })),
  ];
}

export function nodePage(id) {
  const node = cluster.nodes.get(id);
  if (!node)
    return [
      pageHead({ title: "No such node", parent: "nodes" }),
      empty("It may have been removed."),
    ];
  const shard = cluster.shards.get(node.shard_id);
  const version =
    !isDown(node) && read(`/v1/nodes/${id}/version`, { every: 30_000, isCostly: true }).value;
  const limit =
    node.usage && (node.usage.memory_limit_bytes ? bytes(node.usage.memory_limit_bytes) : "none");
  return [
    pageHead({
      title: node.address,
      parent: "nodes",
      badges: [badge(node.health), badge(node.role), leaderBadge(node)],
      actions: [shard?.replica_ids.length > 0 && failOver(shard, node), drain(node)].map(
        actionButton,
      ),
    }),
    el(
      "section.card",
      facts(
        ["Shard", shardLink(node.shard_id)],
        node.role === "primary" ? ["Slots", count(node.slot_count)] : ["Lag", lag(node)],
        ["Zone", node.zone || UNKNOWN],
        ["Raft", node.is_leader ? "leader" : node.raft_role],
        ["Memory limit", limit ?? UNKNOWN],
        ["Version", version?.version ?? UNKNOWN],
        ["Promotion rule", words(node.promotion_rule)],
        ["Starts", count(node.boot_epoch)],
        ["HTTP port", node.http_port],
        ["Id", el("code.id", id)],
      ),
    ),
    problemsCard([id]),
    loadCharts([id]),
    el("div.pair", checksCard(node), eventsCard([id])),
  ];
}

function checksCard(node) {
  if (isDown(node)) return card("Checks", {}, empty("The node is down, so it cannot be asked."));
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
            muted(message),
          );
        }),
    ),
  );
}
