// The list of shards, and the page of one.

import { actionButton, canFailOver, failOver, moveSlots, rebalance } from "./actions.js";
import { loadCharts } from "./charts.js";
import { databasesCard } from "./databases.js";
import { el } from "./dom.js";
import { eventsCard } from "./events.js";
import { skipExplanation, verdictBadge } from "./failover.js";
import { findingsCard } from "./findings.js";
import { compact, count, plural, shortID, slotRanges, sum } from "./format.js";
import { read } from "./live.js";
import { cluster, hasDatabases, isSpare, isUnserved, replicasInSync } from "./model.js";
import { NODE_COLUMNS } from "./nodes.js";
import { operationsTable } from "./operations.js";
import { slotMap } from "./slot-map.js";
import { filterField, longTable, table } from "./table.js";
import {
  NEARLY_FULL,
  badge,
  capacity,
  card,
  empty,
  facts,
  holdings,
  lag,
  muted,
  nodeLink,
  nodeName,
  pageHead,
  pending,
  shardLink,
  zoneTag,
} from "./widgets.js";

const SPARE_LIMIT = 4;

const replicasOf = (shard) => shard.members.filter(({ id }) => id !== shard.primary_id);

/** Null while the primary reports nothing, because the idle replicas would make it look like 0. */
function rateOf(shard) {
  if (shard.primary && !shard.primary.usage) return null;
  const rates = shard.members.map((node) => node.usage?.rate).filter((rate) => rate != null);
  return rates.length > 0 ? sum(rates) : null;
}

const numberColumn = (title, order, format) => ({
  title,
  kind: "number.minor",
  order,
  cell: (shard) => format(order(shard)),
});

/** The share of its limit that the primary uses, or else its bytes. */
const fullness = ({ primary }) =>
  primary?.usage && primary.usage.memory_bytes / (primary.usage.memory_limit_bytes || 2 ** 60);

/** `largest` is the most memory that a primary uses. */
const shardColumns = (largest) => [
  { title: "Shard", cell: (shard) => shardLink(shard.id), order: (shard) => shard.id },
  {
    title: "Memory",
    kind: "corner",
    order: fullness,
    cell: (shard) => capacity(shard.primary, largest),
  },
  {
    title: "Primary",
    kind: "whole",
    order: (shard) => nodeName(shard.primary_id),
    cell: (shard) =>
      el(
        "div.member",
        nodeLink(shard.primary_id),
        zoneTag(shard.primary),
        el("span.muted.role", "primary"),
        shard.state !== "alive" && badge(shard.state),
      ),
  },
  {
    title: "Replicas and lag",
    kind: "whole",
    order: (shard) => Math.max(-1, ...replicasOf(shard).map((node) => node.link?.lag_ms ?? 1e12)),
    cell: (shard) =>
      shard.replica_ids.length === 0
        ? muted("no replica")
        : replicasOf(shard).map((node) =>
            el("div.member", nodeLink(node.id), zoneTag(node), lag(node)),
          ),
  },
  ...(hasDatabases() ? [] : [numberColumn("Slots", (shard) => shard.slot_count, count)]),
  numberColumn("Keys", (shard) => shard.primary?.usage?.key_count, compact),
  numberColumn("Requests/s", rateOf, compact),
];

/** Shards with a member in trouble come first, then full ones, so that no page hides them. */
function shardsTable(pageSize) {
  const isWell = (shard) =>
    shard.state === "alive" && shard.members.every((node) => node.health === "alive");
  const isFull = (shard) => 100 * fullness(shard) >= NEARLY_FULL;
  const text = (shard) =>
    [shard.id, ...shard.members.flatMap((node) => [node.address, node.zone, node.health])].join(
      " ",
    );
  const shards = [...cluster.shards.values()]
    .filter((shard) => !isSpare(shard))
    .sort((a, b) => isWell(a) - isWell(b) || isFull(b) - isFull(a));
  const largest = Math.max(0, ...shards.map(({ primary }) => primary?.usage?.memory_bytes ?? 0));
  const { spares } = cluster;
  return [
    el("div.stacked", longTable(shardColumns(largest), shards, { text, pageSize })),
    spares.length > 0 &&
      el(
        "div.spares",
        muted(plural(spares.length, "spare")),
        spares
          .slice(0, SPARE_LIMIT)
          .map((node) => el("div.member", nodeLink(node.id), zoneTag(node))),
        spares.length > SPARE_LIMIT && el("a", { href: "#/nodes?filter=spare" }, "Show all"),
      ),
  ];
}

const shardFilter = () => filterField("Filter by id, address, zone, health");

export const shardsCard = () => card("Shards", { tools: shardFilter() }, shardsTable(8));

export const shardsPage = () => [
  pageHead({
    title: "Shards",
    badges: badge(count(cluster.shards.size - cluster.spares.length)),
    actions: [
      shardFilter(),
      ![...cluster.shards.values()].some(isUnserved) &&
        [moveSlots(), rebalance()].map(actionButton),
    ],
  }),
  el("section.card", shardsTable()),
];

export function shardPage(id) {
  const shard = cluster.shards.get(id);
  if (!shard)
    return [
      pageHead({ title: "Shard not found", parent: "shards" }),
      empty("It may have been removed."),
    ];
  const members = shard.members.map((node) => node.id);
  const operations = read(`/v1/operations?shard_id=${id}&page_size=8`);
  return [
    pageHead({
      title: `Shard ${shortID(id)}`,
      parent: "shards",
      badges: badge(shard.state),
      actions: [
        canFailOver(shard) && failOver(shard),
        !isUnserved(shard) && moveSlots(shard.slots),
      ].map(actionButton),
    }),
    el(
      "section.card",
      facts(
        ["Primary", nodeLink(shard.primary_id)],
        [
          "Replicas in sync",
          count(replicasInSync(shard).length),
          muted(` of ${shard.replica_ids.length}`),
        ],
        hasDatabases()
          ? ["Serves", holdings(shard.slot_count)]
          : ["Slots", count(shard.slot_count)],
        !hasDatabases() && ["Ranges", slotRanges(shard.slots) || "none"],
        ["Memory", capacity(shard.primary)],
        ["Epoch", count(shard.epoch)],
      ),
    ),
    findingsCard([id, ...members]),
    loadCharts(members),
    membersCard(shard),
    hasDatabases() ? shard.slot_count > 0 && databasesCard() : slotMap({ only: id }),
    card(
      "Operations",
      {},
      operations.value ? operationsTable(operations.value.operations) : pending(operations),
    ),
    eventsCard([id, ...members]),
  ];
}

function membersCard(shard) {
  const preview =
    shard.replica_ids.length > 0 && read(`/v1/shards/${shard.id}/failover_preview`).value;
  const candidate = (node) => preview?.candidates?.find(({ node_id }) => node_id === node.id);
  const columns = NODE_COLUMNS.map((column) =>
    column.title !== "Shard"
      ? column
      : {
          title: "Failover candidate",
          kind: "minor",
          cell: (node) => candidate(node) && verdictBadge(candidate(node)),
        },
  );
  const tools =
    preview &&
    muted(
      preview.skip_reason
        ? skipExplanation(preview.skip_reason)
        : preview.target_node_id &&
            `If the primary fails, ${nodeName(preview.target_node_id)} takes over.`,
    );
  return card("Members", { tools }, table(columns, shard.members));
}
