// The first page: the verdict, then the reasons, then the details.

import { actionButton, moveSlots, pauseFailover, rebalance, resumeFailover } from "./actions.js";
import { loadCharts } from "./charts.js";
import { databasesCard } from "./databases.js";
import { el } from "./dom.js";
import { failoverReason, lossSummary } from "./failover.js";
import { backupState, findingsCard, urgentFindings } from "./findings.js";
import { UNKNOWN, age, capitalized, count, plural } from "./format.js";
import { icon } from "./icons.js";
import { read } from "./live.js";
import { maintenancesCard } from "./maintenances.js";
import { SLOT_COUNT, cluster, hasDatabases, pauseOf, slotWord } from "./model.js";
import { runningCard } from "./operations.js";
import { shardsCard } from "./shards.js";
import { slotMap } from "./slot-map.js";
import { readSpec, shapeBadge } from "./spec.js";
import {
  badge,
  facts,
  muted,
  nodeLink,
  notice,
  subjectLink,
  time,
  toneOf,
  withAddresses,
} from "./widgets.js";

/** These checks do not count for the health. */
const ADVISORY = ["tolerates_failure", "automation_enabled"];

/** In milliseconds. */
const FAILOVER_MEMORY = 3_600_000;

const hasSlots = (shard) => shard.slot_count > 0;

export const overviewPage = () => [
  verdict(cluster.summary),
  findingsCard(),
  recentFailover(),
  maintenancesCard(),
  runningCard(),
  shardsCard(),
  loadCharts([...cluster.nodes.keys()]),
  hasDatabases() ? databasesCard() : slotMap(),
];

/** The last failover of the past hour that nobody has asked for or acknowledged. */
function recentFailover() {
  const list = read("/v1/operations?kind=failover&page_size=50", { gap: 1_500 }).value;
  const [last, ...others] = (list?.operations ?? []).filter(
    ({ failover, created_at }) =>
      failover?.primary_id &&
      failover.cause !== "requested" &&
      !failover.is_acknowledged &&
      Date.now() - Date.parse(created_at) < FAILOVER_MEMORY,
  );
  if (!last) return null;
  const { lost_bytes, is_restarted_empty, write_loss } = last.failover;
  const mildTone = write_loss === "possible" ? "warn" : "info";
  return notice(
    lost_bytes > 0 || is_restarted_empty ? "bad" : mildTone,
    ["Shard ", subjectLink(last.subject), " failed over at ", time(last.created_at)],
    ` (${failoverReason(last)}; ${lossSummary(last.failover)})`,
    others.length > 0 && `, after ${plural(others.length, "other failover")} within an hour`,
    ". ",
    el("a", { href: `#/operations/${last.id}` }, "See the timeline"),
  );
}

function lastBackup({ state = "off", last_backup_at } = {}) {
  if (state === "off") return "no archive";
  const shown = backupState(state);
  return [last_backup_at ? age(last_backup_at) : "never", shown !== "ok" && [" ", badge(shown)]];
}

/** The sentences below the health. */
function explanation({ checks, is_stale }) {
  // The first check that fails is the most serious. The findings have the rest, and the remedies.
  const reasons = checks
    .filter(({ name, is_ok }) => !is_ok && !ADVISORY.includes(name))
    .slice(0, 1)
    .map(({ evidence, message }) => `${capitalized(withAddresses(evidence ?? message))}.`);
  if (is_stale) reasons.push("This node has restarted and shows the last state that it saved.");
  if (reasons.length > 0) return reasons.join(" ");
  return [
    `Every ${slotWord()} is served, and every node is alive.`,
    urgentFindings().length > 0 && " However, see the findings below.",
  ];
}

/** During an outage, routine changes would only distract from the remedies in the findings. */
function headActions(health) {
  const resume = pauseOf("failover") && resumeFailover();
  return health === "failing" ? [resume] : [moveSlots(), rebalance(), resume || pauseFailover()];
}

function verdict(summary) {
  const { health, nodes_by_health, node_count, leader_id } = summary;
  const shards = [...cluster.shards.values()].filter(hasSlots);
  // A shard that is only suspect is left out, as its slots are in `slots_served`.
  const serving = shards.filter((shard) => shard.health === "alive");
  const readOnly = serving.filter((shard) => shard.state === "refuses_writes").length;
  const { spec, plan } = readSpec();
  const shape =
    shapeBadge(!plan.error && plan.value) || (spec.error?.status === 404 ? "none" : UNKNOWN);
  const [pause, autopilotPause] = ["failover", "autopilot"].map(pauseOf);
  return el(
    `section.verdict.card.${toneOf(health)}`,
    el(
      "div.page-head",
      el(
        "div.statement",
        { role: "status" },
        icon(toneOf(health)),
        el("div", el("h1", capitalized(health)), el("p", explanation(summary))),
      ),
      el("div.tools", headActions(health).map(actionButton)),
    ),
    facts(
      ["Nodes alive", count(nodes_by_health.alive), muted(` of ${count(node_count)}`)],
      [
        "Shards serving",
        count(serving.length),
        muted(` of ${count(shards.length)}`),
        readOnly > 0 && [" ", badge(`${count(readOnly)} read-only`, "bad")],
      ],
      hasDatabases()
        ? ["Keyspace", "databases"]
        : ["Slots served", count(summary.slots_served), muted(` of ${count(SLOT_COUNT)}`)],
      ["Spec", el("a.ref", { href: "#/spec" }, shape)],
      [`Raft leader in term ${summary.term}`, leader_id ? nodeLink(leader_id) : "none"],
      ["Quorum tolerates", leader_id ? plural(summary.failure_tolerance, "failure") : UNKNOWN],
      pause
        ? ["Failover paused until", time(pause.expires_at)]
        : ["Durability", summary.durability],
      ["Last backup", el("a.ref", { href: "#/backups" }, lastBackup(summary.archive))],
      autopilotPause && ["Autopilot paused until", time(autopilotPause.expires_at)],
    ),
  );
}
