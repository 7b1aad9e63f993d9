// The cluster as all pages see it: the replies of the API, joined, and the recent load.

import { shortID } from "./format.js";
import { pace, read, readSummary } from "./live.js";

export const SLOT_COUNT = 16_384;
/** In milliseconds. */
export const HISTORY_LIMIT = 300_000;
const USAGE_INTERVAL = 2_000;
/** In milliseconds: how often a node adds a sample to its own history. */
const HISTORY_INTERVAL = 10_000;
/** The number of `.color-N` in the style sheet. */
const COLOR_COUNT = 8;

/** A shard keeps its colour while the page is open. */
const colors = new Map();
/** The reply that the last sample was made of. */
let statistics;
/** True when the page opens, and after it has missed samples, for example in a hidden tab. */
let needsHistory = true;

/**
 * - `summary`: the reply of `/v1/cluster`.
 * - `nodes`, `shards`: maps by id, in the order for people. A node also has `usage`,
 *   and as a replica `link`. A shard also has `members`, with the primary first, `color`,
 *   and `state`, which is what clients experience.
 * - `spares`: the nodes without slots, replicas or a primary. Each has a shard of its own.
 * - `findings`, `latency`: the results of `read`.
 * - `operations`: those that run, but for the open `maintenances`, which have the oldest first.
 * - `samples`: `{time, isAfterGap, usages}`, oldest first. `usages` is a map by node id. Those that
 *   this page has taken also have `reports`, the nodes of `/v1/latency` by id.
 */
export const cluster = { samples: [] };

/** Slots can be moved to the empty shard of a spare. */
const SHARDS = "/v1/shards?include_spares=true";

/** Brings `cluster` up to date. Returns false until its main parts have arrived. */
export function readCluster() {
  const list = (path, options) => read(path, { isList: true, ...options }).value;
  const [summary, nodes, shards] = [readSummary().value, list("/v1/nodes"), list(SHARDS)];
  // For these three the node asks all others.
  cluster.latency = read("/v1/latency", { every: USAGE_INTERVAL, isCostly: true });
  const load = read("/v1/nodes/stats", { isList: true, every: USAGE_INTERVAL, isCostly: true });
  cluster.findings = read("/v1/cluster/findings", { isList: true, gap: 1_500 });
  const running = list("/v1/operations?state=running") ?? [];
  cluster.operations = running.filter(({ maintenance }) => !maintenance);
  cluster.maintenances = running.flatMap(({ maintenance }) => maintenance ?? []).reverse();
  const history =
    needsHistory &&
    read("/v1/nodes/stats?include_history=true", { isList: true, every: 30_000, isCostly: true });
  if (!summary || !nodes || !shards) return false;
  const primaries = new Set(nodes.filter((node) => node.role === "primary").map((node) => node.id));
  if (history.value) adoptHistory(history, primaries);
  if (load.value && load.value !== statistics) addSample(load, primaries);
  statistics = load.value;
  cluster.summary = summary;
  cluster.nodes = joinNodes(nodes, (!load.error && cluster.samples.at(-1)?.usages) || new Map());
  cluster.shards = joinShards(shards);
  cluster.spares = [...cluster.nodes.values()].filter((node) => node.role === "spare");
  return true;
}

/** In the keyspace `databases` one shard has all keys, and slot n is database n. */
export const hasDatabases = () => cluster.summary?.keyspace === "databases";

/** What people call a slot in this cluster. */
export const slotWord = () => (hasDatabases() ? "database" : "slot");

export const isDown = (nodeOrShard) => ["dead", "left"].includes(nodeOrShard.health);

export const isUnserved = (shard) => ["not_serving", "no_leader"].includes(shard.state);

/** The replicas that could take over now. A dead replica stays listed as in sync for a while. */
export const replicasInSync = (shard) =>
  shard.members.filter((node) => shard.in_sync_replica_ids.includes(node.id) && !isDown(node));

export const isSpare = (shard) => shard.primary?.role === "spare";

export const hostOf = (node) => node.host_label ?? node.host;

export const pauseOf = (scope) => cluster.summary.pauses.find((pause) => pause.scope === scope);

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
        const color = colors.get(shard.id);
        return [shard.id, { ...shard, primary, members, color, state: stateOf(shard) }];
      }),
  );
}

/** A shard can fail its clients although its primary is alive. */
function stateOf(shard) {
  if (shard.slot_count === 0) return shard.health;
  if (isDown(shard)) return "not_serving";
  if (!cluster.summary.leader_id) return "no_leader";
  const refusesWrites = cluster.findings.value?.some(
    ({ code, subject }) => code === "writes_refused" && subject === `shard:${shard.id}`,
  );
  return refusesWrites ? "refuses_writes" : shard.health;
}

/** When the reply of a `read` arrived, in Unix milliseconds. */
const arrivalTime = ({ readAt }) => Date.now() - (performance.now() - readAt);

/** Replaces all samples. Each node samples at its own times, so they are put on one time axis. */
function adoptHistory(resource, primaries) {
  const now = arrivalTime(resource);
  const reports = resource.value.filter((report) => report.usage);
  cluster.samples = [];
  for (let age = HISTORY_LIMIT; age >= 0; age -= HISTORY_INTERVAL) {
    const usages = new Map();
    for (const report of reports) {
      const usage = usageAt(age, report);
      if (usage) usages.set(report.node_id, { ...usage, isPrimary: primaries.has(report.node_id) });
    }
    if (usages.size > 0) cluster.samples.push({ time: now - age, isAfterGap: false, usages });
  }
  needsHistory = false;
}

/** A node's usage and rates `age` milliseconds ago. Null if its history is shorter than that. */
function usageAt(age, { history = [], usage }) {
  // A rate over a very short time would be mostly noise.
  const past = history.filter(({ age_ms }) => age_ms >= HISTORY_INTERVAL / 2);
  const before = past.findLast(({ age_ms }) => age_ms > age);
  if (!before) return age === 0 ? usage : null;
  const after = past.find(({ age_ms }) => age_ms <= age) ?? { age_ms: 0, usage };
  const seconds = (before.age_ms - after.age_ms) / 1_000;
  return { ...after.usage, ...ratesOf(after.usage, before.usage, seconds) };
}

function addSample(resource, primaries) {
  const time = arrivalTime(resource);
  const last = cluster.samples.at(-1);
  // The history has just arrived, and already ends with the present.
  if (last && Math.abs(time - last.time) < USAGE_INTERVAL / 2) return;
  const isAfterGap = !last || time - last.time > 10 * USAGE_INTERVAL * pace();
  if (last && isAfterGap) needsHistory = true;
  const usages = new Map(
    resource.value
      .filter((report) => report.usage)
      .map(({ node_id, usage }) => {
        const before = isAfterGap ? undefined : last.usages.get(node_id);
        const rates = ratesOf(usage, before, (time - last?.time) / 1_000);
        return [node_id, { ...usage, ...rates, isPrimary: primaries.has(node_id) }];
      }),
  );
  cluster.samples = cluster.samples.filter((sample) => sample.time > time - HISTORY_LIMIT);
  const { value, error } = cluster.latency;
  const reports = new Map((error ? [] : value?.nodes)?.map((node) => [node.node_id, node]));
  cluster.samples.push({ time, isAfterGap, usages, reports });
}

/** What has happened between two reports of a node. Its counters begin again when it restarts. */
function ratesOf(usage, before, seconds) {
  if (!(usage.commands_total >= before?.commands_total)) return {};
  const errors = usage.errors_total - before.errors_total;
  const since = (count, index) => Math.max(0, count - (before.latency_counts?.[index] ?? 0));
  return {
    rate: (usage.commands_total - before.commands_total) / seconds,
    errorRate: errors >= 0 ? errors / seconds : null,
    latencies: usage.latency_counts?.map(since),
  };
}
