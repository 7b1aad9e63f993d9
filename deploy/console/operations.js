// Operations, the long actions of the cluster: their list, and the page of one.

import { acknowledge, actionButton, steering } from "./actions.js";
import { withQuery } from "./api.js";
import { foreign, restoredKeys } from "./backup-actions.js";
import { el } from "./dom.js";
import { eventsCard } from "./events.js";
import { failoverCards, failoverReason, lossSummary } from "./failover.js";
import {
  byteRate,
  bytes,
  capitalized,
  compact,
  count,
  duration,
  plural,
  preciseClock,
  shortID,
  shortOperationID,
  slotCount,
  slotRanges,
  words,
} from "./format.js";
import { changesKeys, keyOperationCard } from "./key-operations.js";
import { read } from "./live.js";
import { maintenanceActions, maintenanceState, scopeName } from "./maintenances.js";
import { SLOT_COUNT, cluster, hasDatabases } from "./model.js";
import { route } from "./route.js";
import { hasRole } from "./session.js";
import { slotMap } from "./slot-map.js";
import { pageLinks, table } from "./table.js";
import {
  badge,
  card,
  choice,
  chosenValue,
  facts,
  muted,
  nodeLink,
  notice,
  operationLink,
  pageHead,
  pending,
  progressBar,
  requester,
  shardLink,
  subjectLink,
  time,
  toneOf,
  withAddresses,
} from "./widgets.js";

const KINDS = {
  all: "All",
  failover: "Failovers",
  migration: "Migrations",
  rebalance: "Rebalances",
  drain: "Drains",
  membership: "Members",
  key_operation: "Keys",
  backup: "Backups",
  restore: "Restores",
};
const MEMBER_STEPS = {
  add_replica: "Add replica",
  release_replica: "Release replica",
  remove_node: "Remove node",
};
const RUNNING_LIMIT = 5;
const MOVES_LIMIT = 50;

const isRunning = (operation) => operation.state === "running";

function titleOf({ kind, request, created_by }) {
  if (kind === "failover")
    return created_by === "cluster" ? "Automatic failover" : "Planned failover";
  if (kind === "maintenance") return "Maintenance window";
  if (request?.import?.upload) return "Import (restore)";
  if (kind === "restore") return "Restore keys";
  if (kind === "verification") return "Verify backup";
  if (kind === "plan") return "Apply plan";
  if (kind === "membership") return MEMBER_STEPS[request?.membership?.action] ?? "Change members";
  return capitalized(request?.key_operation ? `${request.key_operation.action} keys` : words(kind));
}

function reasonOf(operation) {
  if (operation.kind === "failover") return failoverReason(operation);
  return operation.reason && withAddresses(operation.reason);
}

const subjectOf = ({ subject, request, maintenance }) => {
  if (maintenance) return scopeName(maintenance.scope);
  return request?.key_operation ? el("code", request.key_operation.pattern) : subjectLink(subject);
};

const keysDone = ({ request, key_operation: keys }) =>
  changesKeys(request?.key_operation.action)
    ? `${plural(keys.keys_changed, "key")} changed`
    : `${plural(keys.keys_matched, "key")} matched`;

/** Until an import succeeds, it counts a key each time it writes it, and the count can lag. */
function importedKeys({ state, request, import: { keys_copied } }) {
  const hasSucceeded = state === "succeeded";
  const amount = hasSucceeded ? count(keys_copied) : `at least ${count(keys_copied)}`;
  const { merge, upload } = request?.import ?? {};
  if (merge && upload?.keep_existing) return ["Keys created or kept", amount];
  return [hasSucceeded ? "Keys copied" : "Writes", amount];
}

const compared = ({ keys, differences }) =>
  `${plural(keys, "key")}, ${plural(differences, "difference")}`;

const stateBadge = (operation) =>
  badge(
    operation.maintenance?.state ??
      (isRunning(operation) && workOf(operation)?.is_paused ? "paused" : operation.state),
  );

/**
 * Operations that copy something have an object with `percent`, named like what they do. Those of
 * the archive count the slots of their present phase.
 */
const workOf = ({ archive, ...others }) =>
  archive
    ? { percent: 100 * (1 - archive.slots_left / (archive.slot_count || SLOT_COUNT)) }
    : Object.values(others).find((value) => value?.percent != null);

const archived = ({ key_count, byte_count }) =>
  key_count != null && `${plural(key_count, "key")}, ${bytes(byte_count)}`;

/** In milliseconds. The clock of the browser can be behind that of the node. */
const elapsed = ({ created_at, ended_at }) =>
  Math.max(0, (ended_at ? Date.parse(ended_at) : Date.now()) - Date.parse(created_at));

/** A bar, and a line with the amount, the rate and the time that is left. */
function progress(operation) {
  const { migration, key_operation: keys, archive, phase } = operation;
  const work = workOf(operation);
  if (!work) return muted(withAddresses(words(phase)));
  const isActive = isRunning(operation) && !work.is_paused;
  const rate = compact(work.keys_per_second);
  return el(
    "div.work",
    progressBar(work.percent, isActive ? "info" : "plain"),
    muted(
      [
        `${Math.floor(work.percent)}%`,
        migration && `${count(migration.slots_moved)} of ${plural(migration.slots_total, "slot")}`,
        keys && keysDone(operation),
        archive && operation.state !== "succeeded" && phase,
        archive && archived(archive),
        isActive && work.keys_per_second > 0 && `${keys ? "at most " : ""}${rate} keys/s`,
        isActive && work.eta_ms != null && `${duration(work.eta_ms)} left`,
      ]
        .filter(Boolean)
        .join(" · "),
    ),
  );
}

function outcome(operation) {
  const { error, failover, maintenance } = operation;
  if (maintenance) return maintenanceState(maintenance);
  if (isRunning(operation) || operation.state === "cancelled") return progress(operation);
  if (error) return muted(withAddresses(error.detail));
  if (operation.migration) return muted(`${plural(operation.migration.slots_moved, "slot")} moved`);
  if (operation.key_operation) return muted(keysDone(operation));
  if (operation.archive) return muted(archived(operation.archive));
  return failover?.primary_id && muted(lossSummary(failover));
}

const COLUMNS = [
  { title: "Operation", cell: (operation) => operationLink(operation.id, titleOf(operation)) },
  { title: "Subject", kind: "text.minor", cell: subjectOf },
  { title: "State", kind: "corner", cell: stateBadge },
  {
    title: "Progress",
    kind: "text.whole",
    cell: (operation) => [
      outcome(operation),
      reasonOf(operation) && el("div.hint", `Reason: ${reasonOf(operation)}`),
    ],
  },
  {
    title: "Requested by",
    kind: "text.whole.requester",
    cell: ({ created_by }) => requester(created_by),
  },
  { title: "Started", kind: "number.minor", cell: ({ created_at }) => time(created_at) },
  { title: "Duration", kind: "number.minor", cell: (operation) => duration(elapsed(operation)) },
];

export const operationsTable = (operations) =>
  el("div.stacked", table(COLUMNS, operations, { none: "No operations." }));

export function runningCard() {
  const { operations } = cluster;
  const tools =
    operations.length > RUNNING_LIMIT &&
    el("a", { href: "#/operations" }, `${count(operations.length)} in total`);
  return (
    operations.length > 0 &&
    card("Running", { tools }, operationsTable(operations.slice(0, RUNNING_LIMIT)))
  );
}

export function operationsPage() {
  const kind = chosenValue("kind", KINDS);
  const list = read(
    withQuery("/v1/operations", {
      kind: kind === "all" ? null : kind,
      page_size: 50,
      page_token: route().query.page,
    }),
  );
  return [
    pageHead({ title: "Operations", actions: choice("kind", KINDS) }),
    el(
      "section.card",
      list.value ? [operationsTable(list.value.operations), pageLinks(list.value)] : pending(list),
    ),
  ];
}

export function operationPage(id) {
  const runs = cluster.operations.some((operation) => operation.id === id);
  const resource = read(`/v1/operations/${id}`, { every: runs ? 1_000 : 5_000 });
  const operation = resource.value;
  if (!operation)
    return [pageHead({ title: "Operation", parent: "operations" }), pending(resource)];
  const { migration, failover, maintenance, error } = operation;
  const controls = () => (maintenance ? maintenanceActions(maintenance) : steering(operation));
  const member = operation.request?.membership;
  const copy = operation.import ?? operation.export;
  return [
    pageHead({
      title: `${titleOf(operation)} ${shortOperationID(id)}`,
      parent: "operations",
      badges: [stateBadge(operation), failover?.is_acknowledged && badge("acknowledged")],
      actions: (isRunning(operation) ? controls() : [acknowledge(operation)]).map(actionButton),
    }),
    error && notice("bad", el("strong", `${error.title}. `), withAddresses(error.detail)),
    maintenance &&
      isRunning(operation) &&
      notice(toneOf(maintenance.state), maintenanceState(maintenance)),
    (maintenance ? [] : operation.blockers).map(({ subject, message }) =>
      notice(
        "warn",
        isRunning(operation) && "Waiting for ",
        subjectLink(subject),
        `: ${withAddresses(message)}`,
      ),
    ),
    el(
      "section.card",
      workOf(operation) && el("div.headline", progress(operation)),
      facts(
        ["Subject", maintenance ? subjectOf(operation) : subjectLink(operation.subject)],
        ["Phase", withAddresses(words(operation.phase))],
        ["Started", time(operation.created_at)],
        ["Duration", duration(elapsed(operation))],
        ["Requested by", requester(operation.created_by)],
        maintenance && ["Owner", maintenance.owner],
        maintenance?.expires_at && ["Expires", time(maintenance.expires_at)],
        operation.goal && ["Goal", words(operation.goal)],
        reasonOf(operation) && ["Reason", reasonOf(operation)],
        member && ["Node", nodeLink(member.node_id)],
        member && ["Shard", shardLink(member.shard_id)],
        migration && ["Keys moved", count(migration.keys_moved)],
        operation.import && importedKeys(operation),
        operation.export && ["Writes", count(operation.export.keys_copied)],
        isRunning(operation) &&
          copy?.keys_behind != null && ["Keys behind", count(copy.keys_behind)],
        copy?.feed && ["Feed", copy.feed],
        copy?.comparison && ["Compared", compared(copy.comparison)],
        copy?.is_closed_to_writes && ["Slots", "closed to writes"],
      ),
    ),
    failover && failoverCards(operation),
    operation.key_operation && keyOperationCard(operation),
    operation.archive && archiveCard(operation),
    migration && isRunning(operation) && !hasDatabases() && [slotMap(), movesCard(migration)],
    eventsCard([id]),
  ];
}

const MOVE_COLUMNS = [
  { title: "From", cell: (move) => shardLink(move.source_shard_id) },
  { title: "To", cell: (move) => shardLink(move.target_shard_id) },
  {
    title: "State",
    cell: (move) => (move.remaining_slots.length > 0 ? words(move.progress?.state) : "done"),
  },
  { title: "Ranges left", kind: "minor", cell: (move) => slotRanges(move.remaining_slots) },
  { title: "Slots left", kind: "number", cell: (move) => count(slotCount(move.remaining_slots)) },
  { title: "Bytes left", kind: "number.minor", cell: (move) => bytes(move.progress?.bytes_left) },
  {
    title: "Rate",
    kind: "number.minor",
    cell: (move) => byteRate(move.progress?.bytes_per_second),
  },
];

function movesCard({ moves }) {
  const isDone = (move) => move.remaining_slots.length === 0;
  const shown = moves.toSorted((a, b) => isDone(a) - isDone(b)).slice(0, MOVES_LIMIT);
  return card(
    "Moves",
    { tools: shown.length < moves.length && muted(`${shown.length} of ${moves.length}`) },
    table(MOVE_COLUMNS, shown, { key: (move) => move.source_shard_id + move.target_shard_id }),
  );
}

/** The order and the counts of a backup, a verification or a restore. */
function archiveCard({ kind, archive }) {
  const { backup_id, source_cluster_id, at, origin, pattern, on_conflict } = archive;
  return card(
    "Keys",
    { tools: hasRole("admin") && el("a", { href: "#/backups" }, "All backups") },
    facts(
      ["Backup", el("code", { title: backup_id }, shortOperationID(backup_id))],
      origin && ["Origin", origin],
      foreign(source_cluster_id) && ["From cluster", el("code", shortID(source_cluster_id))],
      kind === "restore" && at && ["Point in time", preciseClock(at)],
      pattern && ["Pattern", el("code", pattern)],
      on_conflict && ["Existing keys", words(on_conflict)],
      ["Keys", count(archive.key_count)],
      ["Size", bytes(archive.byte_count)],
      ...(kind === "restore" ? restoredKeys(archive) : []),
    ),
  );
}
