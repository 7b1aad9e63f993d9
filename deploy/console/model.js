// The cluster as all pages see it: the replies of the API, joined, and the recent load.

import { shortID } from "./format.js";
import { pace, read, readSummary } from "./live.js";

export const SLOT_COUNT = 16_384;
/** In milliseconds. */
export const HISTORY_LIMIT = 300_000;
const USAGE_INTERVAL = 2_000;
/** The number of `.color-N` in the style sheet. */
const COLOR_COUNT = 8;

/** A shard keeps its colour while the page is open. */
const colors = new Map();
/** The reply that the last sample was made of. */
let statistics;

/**
 * - `summary`: the reply of `/v1/cluster`.
 * - `nodes`, `shards`: maps by id, in the order for people. A node also has `usage`, and as a
 *   replica `link`. A shard also has `members`, with the primary first, and `color`.
 * - `problems`: the result of `read`.
 * - `operations`: those that run.
 * - `samples`: `{time, isAfterGap, usages}`, oldest first. `usages` is a map by node id.
 */
export const cluster = { samples: [] };

/** Brings `cluster` up to date. Returns false until its main parts have arrived. */
export function readCluster() {
  const list = (path, options) => read(path, { isList: true, ...options }).value;
  const [summary, nodes, shards] = [readSummary().value, list("/v1/nodes"), list("/v1/shards")];
  // For these two the node asks all others.
  const load = read("/v1/nodes/stats", { isList: true, every: USAGE_INTERVAL, isCostly: true });
  cluster.problems = read("/v1/cluster/problems", { isList: true, gap: 1_500 });
  cluster.operations = list("/v1/operations?state=running") ?? [];
  if (!summary || !nodes || !shards) return false;
  if (load.value && load.value !== statistics) addSample(load.value, nodes);
  statistics = load.value;
  cluster.summary = summary;
  cluster.nodes = joinNodes(nodes, (!load.error && cluster.samples.at(-1)?.usages) || new Map());
  cluster.shards = joinShards(shards);
  return true;
}

export const isDown = (nodeOrShard) => ["dead", "left"].includes(nodeOrShard.health);

export const compareText = new Intl.Collator("en", { numeric: true }).compare;

function joinNodes(nodes, usages) {
  const links = new Map(
    [...usages.values()].flatMap((usage) => usage.replicas).map((link) => [link.node_id, link]),
  );
  return new Map(
    nodes
      // A member has no host when another node has taken its address over.
      .map((node) => (node.host ? node : { ...node, address: shortID(node.id) }))
      .toSorted((a, b) => compareText(a.address, b.address))
      .map((node) => [node.id, { ...node, usage: usages.get(node.id), link: links.get(node.id) }]),
  );
}

function joinShards(shards) {
  const firstSlot = (shard) => shard.slots[0]?.start ?? SLOT_COUNT;
  return new Map(
    shards
      .toSorted((a, b) => firstSlot(a) - firstSlot(b))
      .map((shard) => {
        if (!colors.has(shard.id)) colors.set(shard.id, `color-${colors.size % COLOR_COUNT}`);
        const [primary, ...replicas] = [shard.primary_id, ...shard.replica_ids].map((id) =>
          cluster.nodes.get(id),
        );
        // The two lists can be of different moments.
        const members = [primary, ...replicas].filter(Boolean);
        return [shard.id, { ...shard, primary, members, color: colors.get(shard.id) }];
      }),
  );
}

function addSample(reports, nodes) {
  const time = Date.now();
  const last = cluster.samples.at(-1);
  const isAfterGap = !last || time - last.time > 10 * USAGE_INTERVAL * pace();
  const primaries = new Set(nodes.filter((node) => node.role === "primary").map((node) => node.id));
  const usages = new Map(
    reports
      .filter((report) => report.usage)
      .map(({ node_id, usage }) => {
        const commands = usage.commands_total - last?.usages.get(node_id)?.commands_total;
        // The counter begins again when the node restarts.
        const rate = !isAfterGap && commands >= 0 ? (commands * 1_000) / (time - last.time) : null;
        return [node_id, { ...usage, rate, isPrimary: primaries.has(node_id) }];
      }),
  );
  cluster.samples = cluster.samples.filter((sample) => sample.time > time - HISTORY_LIMIT);
  cluster.samples.push({ time, isAfterGap, usages });
}
