// What has happened: the events of the stream, and the audit.

import { withQuery } from "./api.js";
import { el } from "./dom.js";
import { count, slotRanges, words } from "./format.js";
import { live, read } from "./live.js";
import { hasDatabases } from "./model.js";
import { route } from "./route.js";
import { hasRole } from "./session.js";
import { filterField, longTable, pageLinks, table } from "./table.js";
import {
  badge,
  card,
  choice,
  chosenValue,
  empty,
  muted,
  nodeLink,
  nodeName,
  pageHead,
  pending,
  shardLink,
  subjectLink,
  time,
  withAddresses,
} from "./widgets.js";

const CARD_LIMIT = 12;
const AUDIT_KINDS = { all: "All", change: "Changes", refusal: "Refusals" };

function sentence({ type, subject, old, new: now, slots }) {
  const it = subject && subjectLink(subject);
  switch (type) {
    case "gap":
      return "Some events are missing here";
    case "cluster_changed":
      return "This node has joined another cluster";
    case "node_added":
      return [it, " has joined"];
    case "node_removed":
      return [it, ` at ${old} was removed`];
    case "address_changed":
      return [it, ` has moved from ${old} to ${now}`];
    case "shard_changed":
      return [it, " is now in shard ", shardLink(now)];
    case "host_changed":
      return [it, ` is now on the host ${now}`];
    case "leaving_changed":
      return [it, now === "true" ? " is leaving" : " is no longer leaving"];
    case "keys_flushed":
      return [`A client has flushed ${subject.split(":")[0]} `, it, `; keys removed: ${old}`];
    case "spec_changed":
      return now ? "The cluster has a new spec" : "The spec was removed";
    case "primary_changed":
      return [nodeLink(now), " replaces ", nodeLink(old), " as the primary of ", it];
    case "leader_changed":
      return now ? [nodeLink(now), " is the Raft leader"] : "No Raft leader is known";
    case "health_changed":
      return [it, ` was ${old}, and is now `, badge(now)];
    case "operation_changed":
      return ["Operation ", it, " ", badge(now)];
    case "operation_progressed":
      return ["Operation ", it, ` entered the phase ${withAddresses(words(now))}`];
    case "slots_changed":
      return [
        hasDatabases() ? "The databases " : `Slots ${slotRanges(slots)} `,
        old && ["leave ", shardLink(old), now && " and "],
        now && ["go to ", shardLink(now)],
      ];
    default:
      return [it, ` ${old ?? ""} → ${now ?? ""}`];
  }
}

const idsOf = (event) => [event.subject?.split(":")[1], event.old, event.new].filter(Boolean);

const TIME = { title: "Time", kind: "narrow", cell: (event) => muted(time(event.occurred_at)) };
const TYPE = { title: "Type", kind: "narrow.minor", cell: (event) => muted(words(event.type)) };
const SENTENCE = { title: "Event", kind: "text", cell: sentence };

/** The latest events that name one of these ids. */
export function eventsCard(ids) {
  const events = live.events.filter((event) => idsOf(event).some((id) => ids.includes(id)));
  return card(
    "Events",
    {},
    table([TIME, SENTENCE], events.slice(0, CARD_LIMIT), { none: "No recent events." }),
  );
}

export function eventsPage() {
  const text = (event) =>
    [event.type, words(event.type), ...idsOf(event), ...idsOf(event).map(nodeName)].join(" ");
  return [
    pageHead({
      title: "Events",
      badges: badge(count(live.events.length)),
      actions: filterField("Filter by type, address, id"),
    }),
    el(
      "section.card",
      longTable([TIME, TYPE, SENTENCE], live.events, { text, none: "No events yet." }),
    ),
  ];
}

const AUDIT_COLUMNS = [
  { title: "Time", kind: "narrow", cell: (record) => muted(time(record.occurred_at)) },
  {
    title: "User",
    cell: (record) => [el("div", record.user || "no user"), el("div.hint", record.client_address)],
  },
  {
    title: "Action",
    kind: "text",
    cell: (record) => [
      el(
        "div",
        el("code", record.action),
        " ",
        record.kind === "refusal" && badge("refusal"),
        record.count > 1 && muted(` ${count(record.count)} times`),
      ),
      el("div.hint", withAddresses(record.detail)),
    ],
  },
  { title: "Subject", kind: "minor", cell: (record) => subjectLink(record.subject) },
  { title: "Reason", kind: "text.minor", cell: (record) => record.reason },
];

export function auditPage() {
  if (!hasRole("admin"))
    return [pageHead({ title: "Audit" }), empty("Only an admin can read the audit log.")];
  const kind = chosenValue("kind", AUDIT_KINDS);
  const path = withQuery("/v1/audit", {
    kind: kind === "all" ? null : kind,
    page_token: route().query.page,
  });
  const list = read(path, { every: 3_000, isCostly: true });
  return [
    pageHead({ title: "Audit", actions: choice("kind", AUDIT_KINDS) }),
    el(
      "section.card",
      list.value
        ? [table(AUDIT_COLUMNS, list.value.records, { none: "No records." }), pageLinks(list.value)]
        : pending(list),
    ),
  ];
}
