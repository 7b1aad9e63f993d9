// One failover: what was lost, a timeline, and the candidates.

import { el } from "./dom.js";
import { bytes, capitalized, count, duration, preciseClock, sum, words } from "./format.js";
import { cluster } from "./model.js";
import { table } from "./table.js";
import { badge, card, muted, nodeLink, notice, withAddresses, zoneTag } from "./widgets.js";

const SKIP_REASONS = {
  turned_off: "it is turned off in the settings.",
  paused: "an operator has paused it.",
  blocked: "the shard has had too many failovers in a short time.",
  no_candidate: "no replica can take over.",
};
const CAUSES = {
  lease_expired: "the primary did not renew its lease",
  process_ended: "the primary's process ended",
  restarted: "the primary restarted",
};
/** Why a planned failover happened, by the first part of `created_by`. */
const PLANNED_CAUSES = {
  rest: "a user requested the failover",
  resp: "a user requested the failover",
  maintenance: "the primary was about to enter a maintenance window",
  shutdown: "the primary was shutting down",
  "disk-full": "the primary's disk was full",
};
const FENCES = {
  lease_expired: "The old primary's lease expired, so it no longer accepts writes.",
  lease_released: "The old primary released its lease and stopped accepting writes.",
  process_ended: "The old primary's process ended, so there was no need to wait for its lease.",
};
const VERDICTS = {
  fit: "The node is eligible for promotion.",
  silent: "The node did not respond.",
  incomplete: "The node does not have a complete copy of the data.",
  other_history: "The node's data comes from a different replication history.",
  not_in_sync: "The node is not in sync with the primary.",
  not_named: "The request named a different node.",
  forbidden: "The node's promotion rule does not allow promotion.",
  restarted: "The node restarted and may be missing data.",
  lagging: "The node's replication lag exceeds max_lag_ms.",
};

export const skipExplanation = (reason) =>
  `Automatic failover is not possible, because ${SKIP_REASONS[reason] ?? words(reason)}`;

export const verdictBadge = ({ verdict }) => badge(verdict, verdict === "fit" ? "good" : "warn");

/** Why the failover of this operation happened, as a clause. */
export function failoverReason({ kind, failover, reason, created_by }) {
  if (failover && failover.cause !== "requested") {
    return CAUSES[failover.cause] ?? words(failover.cause);
  }
  if (reason) return withAddresses(reason);
  if (kind === "drain") return "the primary was being drained";
  return PLANNED_CAUSES[created_by.split(":")[0]] ?? "the failover was planned";
}

export function lossSummary({ lost_bytes, lost_bytes_accuracy: accuracy, is_restarted_empty }) {
  if (is_restarted_empty) return "restarted empty";
  if (lost_bytes === 0) return accuracy === "exact" ? "no writes lost" : "writes may be lost";
  if (accuracy === "estimate") return `about ${bytes(lost_bytes)} of writes may be lost`;
  return `${accuracy === "exact" ? "" : "at least "}${bytes(lost_bytes)} of writes lost`;
}

export const failoverCards = (operation) => [
  operation.failover.primary_id && loss(operation.failover),
  timelineCard(operation.failover, failoverReason(operation)),
  candidatesCard(operation.failover),
];

function loss(failover) {
  const { lost_bytes, lost_bytes_accuracy: accuracy, writes_kept_until: keptUntil } = failover;
  if (failover.is_restarted_empty) {
    return notice(
      "bad",
      el("strong", "The shard restarted empty. "),
      "The new primary had no data, so any keys that the shard had were lost.",
    );
  }
  if (lost_bytes === 0 && accuracy === "exact") {
    return notice(
      "good",
      el("strong", "Nothing was lost. "),
      "The new primary has every write that the old primary accepted.",
    );
  }
  return notice(
    lost_bytes > 0 ? "bad" : "warn",
    el("strong", lossHeadline(lost_bytes, accuracy)),
    accuracy !== "exact" && "The old primary did not report its final replication offset. ",
    keptUntil && `All writes up to ${preciseClock(keptUntil)} were preserved.`,
  );
}

/** An estimate extrapolates the last write rate, so it does not prove that any write was lost. */
function lossHeadline(lostBytes, accuracy) {
  if (lostBytes === 0) return "Writes may be lost. ";
  const amount = `${bytes(lostBytes)} of writes`;
  if (accuracy === "estimate") return `About ${amount} may be lost. `;
  return `${accuracy === "exact" ? "Exactly" : "At least"} ${amount} were lost. `;
}

function timelineCard(failover, reason) {
  const { former_primary_id: former, primary_id: successor, detection_ms, fencing_ms } = failover;
  const phases = [
    ["Detection", detection_ms],
    ["Fencing", fencing_ms],
    ["Replica selection", failover.collecting_ms],
  ]
    .map(([name, ms], index) => ({ name, ms, color: `color-${index}` }))
    .filter(({ ms }) => ms != null);
  const began = Date.parse(failover.started_at);
  const step = (offset, tone, title, detail) =>
    el(
      `li.step.${tone}`,
      el("time", preciseClock(began + offset)),
      el("div", el("strong", title), el("p.muted", detail)),
    );
  const end = fencing_ms + failover.collecting_ms;
  return card(
    "Timeline",
    { tools: muted(`${duration(sum(phases.map(({ ms }) => ms)))} in total`) },
    el(
      "div.phases",
      phases.map(({ ms, color }) => el(`div.${color}`, { style: `flex-grow: ${ms}` })),
    ),
    el(
      "div.legend",
      phases.map(({ name, ms, color }) =>
        el("span.item", el(`span.swatch.${color}`), name, muted(duration(ms))),
      ),
    ),
    el(
      "ol.timeline",
      detection_ms != null &&
        step(
          -detection_ms,
          "bad",
          ["The primary ", nodeLink(former), " fails"],
          "The leader learns that the process has ended, or receives its last heartbeat.",
        ),
      step(
        0,
        "info",
        failover.cause === "requested"
          ? `The leader begins a failover (${failover.mode})`
          : "The leader begins an automatic failover",
        `${capitalized(reason)}.`,
      ),
      failover.fence &&
        step(fencing_ms, "info", [nodeLink(former), " is fenced"], FENCES[failover.fence]),
      successor
        ? step(
            end,
            "good",
            [nodeLink(successor), " becomes the primary"],
            "This replica was the best of the candidates below.",
          )
        : step(end, "bad", "The failover is skipped", skipExplanation(failover.skip_reason)),
    ),
  );
}

function candidatesCard({ candidates, primary_id, former_primary_id }) {
  const outcome = ({ node_id }) =>
    node_id === primary_id
      ? badge("promoted", "good")
      : node_id === former_primary_id && badge("former primary");
  return card(
    "Candidates",
    {},
    table(
      [
        {
          title: "Node",
          cell: (one) =>
            el(
              "div.member",
              nodeLink(one.node_id),
              zoneTag(cluster.nodes.get(one.node_id)),
              outcome(one),
            ),
        },
        { title: "Verdict", cell: verdictBadge },
        { title: "Why", kind: "minor", cell: ({ verdict }) => muted(VERDICTS[verdict]) },
        { title: "History", kind: "number.minor", cell: ({ history }) => count(history) },
        { title: "Offset in bytes", kind: "number", cell: ({ offset }) => count(offset) },
      ],
      candidates,
      { key: (one) => one.node_id, none: "The shard had no replica." },
    ),
  );
}
