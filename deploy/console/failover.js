// One failover: what was lost, a timeline, and the candidates.

import { el } from "./dom.js";
import { bytes, count, duration, preciseClock, sum, words } from "./format.js";
import { cluster } from "./model.js";
import { table } from "./table.js";
import { badge, card, muted, nodeLink, notice, zoneTag } from "./widgets.js";

export const SKIP_REASONS = {
  turned_off: "it is turned off.",
  paused: "it is paused.",
  blocked: "the shard has had too many failovers in a short time.",
  no_candidate: "no replica can take over.",
};
const CAUSES = {
  requested: "It was asked for.",
  lease_expired: "The primary has not renewed its lease.",
  process_ended: "The process of the primary has ended.",
  restarted: "The primary has come back as another process.",
};
const FENCES = {
  lease_expired: "Its lease has run out, so it takes no more writes.",
  lease_released: "It has given its lease back.",
  process_ended: "Its process has ended, so nobody waits for its lease.",
};
const VERDICTS = {
  fit: "Nothing speaks against it.",
  silent: "It has not answered.",
  incomplete: "It has no complete copy.",
  other_history: "Its data is of another history.",
  not_in_sync: "It is not in sync.",
  not_named: "The request has named another node.",
  forbidden: "Its promotion rule forbids it.",
  restarted: "It has restarted, and may lack data.",
  lagging: "Its data is older than max_lag_ms.",
};

export const verdictBadge = ({ verdict }) => badge(verdict, verdict === "fit" ? "good" : "warn");

export const lossSummary = ({ cause, lost_bytes, lost_bytes_accuracy: accuracy }) =>
  `${words(cause)}; ${bytes(lost_bytes)} lost${accuracy === "exact" ? "" : `, ${words(accuracy)}`}`;

export const failoverCards = (failover) => [
  failover.primary_id && loss(failover),
  timelineCard(failover),
  candidatesCard(failover),
];

function loss({ lost_bytes, lost_bytes_accuracy: accuracy, writes_kept_until: keptUntil }) {
  if (lost_bytes === 0 && accuracy === "exact") {
    return notice(
      "good",
      el("strong", "Nothing was lost. "),
      "The new primary has every write of the former one.",
    );
  }
  const amount = { exact: "Exactly", estimate: "About" }[accuracy] ?? "At least";
  return notice(
    lost_bytes > 0 ? "bad" : "warn",
    el(
      "strong",
      lost_bytes > 0
        ? `${amount} ${bytes(lost_bytes)} of writes were lost. `
        : "Writes may be lost. ",
    ),
    accuracy !== "exact" && "The former primary has not reported the end of its data. ",
    keptUntil && `All writes until ${preciseClock(keptUntil)} are kept.`,
  );
}

function timelineCard(failover) {
  const { former_primary_id: former, primary_id: successor, detection_ms, fencing_ms } = failover;
  const phases = [
    ["Detection", detection_ms],
    ["Fencing", fencing_ms],
    ["Choosing", failover.collecting_ms],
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
    { tools: muted(`${duration(sum(phases.map(({ ms }) => ms)))} in all`) },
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
          "The leader learns of its end, or hears from it for the last time.",
        ),
      step(
        0,
        "info",
        failover.cause === "requested"
          ? `The leader begins a failover (${failover.mode})`
          : "The leader begins an automatic failover",
        CAUSES[failover.cause],
      ),
      failover.fence &&
        step(fencing_ms, "info", [nodeLink(former), " is fenced"], FENCES[failover.fence]),
      successor
        ? step(
            end,
            "good",
            [nodeLink(successor), " becomes the primary"],
            "It is the best of the candidates below.",
          )
        : step(
            end,
            "bad",
            "The failover is skipped",
            `The reason: ${SKIP_REASONS[failover.skip_reason] ?? words(failover.skip_reason)}`,
          ),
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
