// Tables of keys: their common columns, and the cards that show the result of an analysis.

import { withQuery } from "./api.js";
import { el } from "./dom.js";
import { UNKNOWN, bytes, count, valueSize } from "./format.js";
import { hasDatabases } from "./model.js";
import { table } from "./table.js";
import { card, choice, chosenValue, keyName, muted, progressBar, slotLink } from "./widgets.js";

const RANKINGS = { largest: "By memory", longest: "By length" };

/** A name that is cut or in Base64 cannot be looked up, so it gets no link. */
const linked = (name, path) =>
  name.encoding === "text" && !name.is_truncated
    ? el("a", { href: `#${path}` }, keyName(name))
    : keyName(name);

const keyLink = ({ name, slot }) =>
  linked(name, withQuery("/key", { name: name.key, database: hasDatabases() ? slot : null }));

function prefixLink(prefix, database) {
  const pattern = `${prefix.key.replace(/[*?[\\]/g, "\\$&")}*`;
  return linked(prefix, withQuery("/keys", { pattern, database }));
}

export const percent = (part, whole) => Math.min((100 * part) / (whole || 1), 100);
export const share = (part, whole) => `${percent(part, whole).toFixed(1)}%`;
export const shareBar = (part, whole) =>
  el("div.work", share(part, whole), progressBar(percent(part, whole), "info"));

export const rowKey = (row) => `${row.slot} ${row.name.key}`;
export const NAME = { title: "Name", kind: "text", cell: keyLink };
const SLOT = { title: "Slot", kind: "number.minor", cell: ({ slot }) => slotLink(slot, slot) };
/** The keys of a table are of one database, so that needs no column. */
export const withSlot = (...columns) => (hasDatabases() ? columns : [...columns, SLOT]);
export const VALUE = [
  { title: "Type", cell: (row) => row.type },
  { title: "Size", kind: "number.minor", cell: valueSize },
  { title: "Memory", kind: "number", cell: (row) => bytes(row.memory_bytes) },
];

export const analysisCards = (found, database) => [
  prefixesCard(found, database),
  typesCard(found),
  largestCard(found),
];

const usageColumns = (total) => [
  { title: "Keys", kind: "number", cell: ({ usage }) => count(usage.key_count) },
  { title: "Memory", kind: "number", cell: ({ usage }) => bytes(usage.memory_bytes) },
  {
    title: "Share of memory",
    kind: "minor",
    cell: ({ usage }) => shareBar(usage.memory_bytes, total.memory_bytes),
  },
  {
    title: "Keys with a TTL",
    kind: "number.minor",
    cell: ({ usage }) => share(usage.expiring_key_count, usage.key_count),
  },
];

function prefixesCard({ prefixes, unlisted, total }, database) {
  const cell = ({ prefix, uncertain_bytes }) => [
    prefix?.key ? prefixLink(prefix, database) : muted(prefix ? "no prefix" : "all others"),
    uncertain_bytes > 0 && muted(` up to ${bytes(uncertain_bytes)} more`),
  ];
  const rows = [...prefixes, ...(unlisted.key_count > 0 ? [{ usage: unlisted }] : [])];
  return card(
    "Memory by prefix",
    {},
    table([{ title: "Prefix", kind: "text", cell }, ...usageColumns(total)], rows, {
      key: (row) => row.prefix?.key ?? UNKNOWN,
    }),
  );
}

const typesCard = ({ types, total }) =>
  card(
    "Memory by type",
    {},
    table([VALUE[0], ...usageColumns(total)], types, { key: (row) => row.type }),
  );

function largestCard({ types }) {
  const ranking = chosenValue("by", RANKINGS);
  const rows = types.flatMap((one) => one[ranking].map((key) => ({ ...key, type: one.type })));
  // Lengths of different types do not compare, so that list stays in the order of the types.
  if (ranking === "largest") rows.sort((a, b) => b.memory_bytes - a.memory_bytes);
  return card(
    "Largest keys of each type",
    { tools: choice("by", RANKINGS) },
    table(withSlot(NAME, ...VALUE), rows, { key: rowKey }),
  );
}
