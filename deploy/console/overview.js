// The first page: the verdict, then the reasons, then the details.

import { actionButton, moveSlots, pauseFailover, rebalance, resumeFailover } from "./actions.js";
import { loadCharts } from "./charts.js";
import { el } from "./dom.js";
import { UNKNOWN, capitalized, count, plural } from "./format.js";
import { icon } from "./icons.js";
import { SLOT_COUNT, cluster } from "./model.js";
import { runningCard } from "./operations.js";
import { problemsCard } from "./problems.js";
import { shardsCard } from "./shards.js";
import { slotMap } from "./slot-map.js";
import { facts, muted, nodeLink, time, toneOf } from "./widgets.js";

/** These conditions do not count for the health. */
const ADVISORY = ["tolerates_failure", "automation_enabled"];

const hasSlots = (shard) => shard.slot_count > 0;

export const overviewPage = () => [
  verdict(cluster.summary),
  problemsCard(),
  loadCharts([...cluster.nodes.keys()]),
  slotMap(),
  runningCard(),
  shardsCard(),
];

function verdict(summary) {
  const { health, nodes, node_count, leader_id } = summary;
  // A message goes on with details and a remedy, which the problems show.
  const reasons = summary.conditions
    .filter(({ type, is_ok }) => !is_ok && !ADVISORY.includes(type))
    .map(({ message }) => `${capitalized(message.split(/[;:] /)[0])}.`);
  if (summary.is_stale)
    reasons.push("This node has restarted, and shows the last state on its disk.");
  const pauseOf = (scope) => summary.pauses.find((pause) => pause.scope === scope);
  const [pause, autopilotPause] = ["failover", "autopilot"].map(pauseOf);
  return el(
    `section.verdict.card.${toneOf(health)}`,
    el(
      "div.page-head",
      el(
        "div.statement",
        { role: "status" },
        icon(toneOf(health)),
        el(
          "div",
          el("h1", capitalized(health)),
          el("p", [...new Set(reasons)].join(" ") || "Every slot is served, and every node is alive."),
        ),
      ),
      el(
        "div.tools",
        [moveSlots(), rebalance(), pause ? resumeFailover() : pauseFailover()].map(actionButton),
      ),
    ),
    facts(
      ["Nodes alive", count(nodes.alive), muted(` of ${count(node_count)}`)],
      [
        "Shards serving",
        count(summary.serving_shard_count),
        muted(` of ${count([...cluster.shards.values()].filter(hasSlots).length)}`),
      ],
      ["Slots served", count(summary.slots_served), muted(` of ${count(SLOT_COUNT)}`)],
      [`Raft leader in term ${summary.term}`, leader_id ? nodeLink(leader_id) : "none"],
      ["Quorum survives", leader_id ? plural(summary.failure_tolerance, "failure") : UNKNOWN],
      pause
        ? ["Failover paused until", time(pause.expires_at)]
        : ["Durability", summary.durability],
      autopilotPause && ["Autopilot paused until", time(autopilotPause.expires_at)],
    ),
  );
}
