// The keys of the whole cluster: a browser, the hottest keys, and the result of an analysis.

import { actionButton } from "./actions.js";
import { withQuery } from "./api.js";
import { select } from "./change-dialog.js";
import { el } from "./dom.js";
import { UNKNOWN, bytes, capitalized, count, duration, plural } from "./format.js";
import { TYPES, analyzeKeys, countKeys, deleteKeys, expireKeys } from "./key-operations.js";
import { read } from "./live.js";
import { SLOT_COUNT } from "./model.js";
import { route, setQuery } from "./route.js";
import { hasRole } from "./session.js";
import { pageLinks, table } from "./table.js";
import {
  badge,
  card,
  choice,
  chosenValue,
  empty,
  facts,
  muted,
  nodeLink,
  notice,
  operationLink,
  pageHead,
  pending,
  progressBar,
  slotLink,
  time,
} from "./widgets.js";

const VIEWS = { browse: "Browse", hot: "Hottest", memory: "Memory" };
const RANKINGS = { largest: "By memory", longest: "By length" };
/** What the `length` of a value counts. */
const UNITS = { string: "byte", hash: "field", set: "member", zset: "member" };

export const valueSize = ({ type, length }) => plural(length, UNITS[type] ?? "item");

export function keysPage() {
  if (!hasRole("admin"))
    return [pageHead({ title: "Keys" }), empty("Only an admin can list keys.")];
  const view = { browse: browser, hot: hotKeys, memory: analysis }[chosenValue("view", VIEWS)];
  return [pageHead({ title: "Keys", actions: choice("view", VIEWS) }), view()];
}

function name({ key, encoding, is_truncated }, { isLinked = true } = {}) {
  const code = el("code", key, is_truncated && "…");
  if (encoding !== "text") return [code, " ", badge(encoding)];
  return isLinked && !is_truncated
    ? el("a", { href: `#${withQuery("/key", { name: key })}` }, code)
    : code;
}

const percent = (part, whole) => Math.min((100 * part) / (whole || 1), 100);
const share = (part, whole) => `${percent(part, whole).toFixed(1)}%`;
const shareBar = (part, whole) =>
  el("div.work", share(part, whole), progressBar(percent(part, whole), "info"));

const rowKey = (row) => `${row.slot} ${row.name.key}`;
const NAME = { title: "Name", kind: "text", cell: (row) => name(row.name) };
const SLOT = { title: "Slot", kind: "minor", cell: (row) => slotLink(row.slot) };
const VALUE = [
  { title: "Type", cell: (row) => row.type },
  { title: "Size", kind: "number.minor", cell: valueSize },
  { title: "Memory", kind: "number", cell: (row) => bytes(row.memory_bytes) },
];

// The browser

function browser() {
  const { pattern = "", type = "", page } = route().query;
  const path = withQuery("/v1/keys", { pattern, type, page_token: page });
  const list = read(path, { every: 30_000, isCostly: true });
  // A failover ends sooner than that interval.
  if (list.error) list.every = 2_000;
  const actions = [countKeys, expireKeys, deleteKeys].map((action) =>
    actionButton(action({ pattern, type })),
  );
  return card(
    "All keys",
    { tools: [searchForm(pattern, type), actions] },
    list.value ? browserRows(list.value, page) : pending(list),
  );
}

const searchForm = (pattern, type) =>
  el(
    "form.tools",
    { onchange: search, onsubmit: search },
    el("input.filter", {
      type: "search",
      name: "pattern",
      placeholder: "Pattern, such as user:*",
      ariaLabel: "Pattern",
      value: pattern,
    }),
    Object.assign(
      select("type", [["", "All types"], ...TYPES.map((one) => [one, one])], { chosen: type }),
      { ariaLabel: "Type" },
    ),
  );

function search(event) {
  event.preventDefault();
  setQuery({ ...Object.fromEntries(new FormData(event.currentTarget)), page: null });
}

function browserRows(list, page) {
  // A page visits a limited number of keys, so the next match may be many pages away.
  if (list.keys.length === 0 && list.next_page_token) {
    setQuery({ page: list.next_page_token });
    return empty(`Searching… ${share(list.next_slot, SLOT_COUNT)} of the slots`);
  }
  const expiry = { title: "Expires in", kind: "number.minor", cell: (row) => duration(row.ttl_ms) };
  return [
    table([NAME, ...VALUE, expiry, SLOT], list.keys, {
      key: rowKey,
      none: page ? "No further key matches." : "No key matches.",
    }),
    pageLinks(list, ["First", "Next"]),
  ];
}

// The hottest keys

/** The nodes measure again and again while this view is shown. */
function hotKeys() {
  const hot = read("/v1/keys/hot?window=2s&top_count=50", { every: 1_000, isCostly: true });
  if (!hot.value) return card("Hottest keys", {}, hot.error ? pending(hot) : empty("Measuring…"));
  const { keys, commands_per_second: total, unreported_node_ids: unreported } = hot.value;
  const rate = (value) => (value > 0 && value < 1 ? "<1" : count(value));
  const columns = [
    NAME,
    { title: "Reads/s", kind: "number", cell: (row) => rate(row.reads_per_second) },
    { title: "Writes/s", kind: "number", cell: (row) => rate(row.writes_per_second) },
    {
      title: "Of all commands",
      kind: "minor",
      cell: (row) => shareBar(row.reads_per_second + row.writes_per_second, total),
    },
    SLOT,
  ];
  return [
    unreported.length > 0 &&
      notice("warn", "Not measured:", el("div.others", unreported.map(nodeLink))),
    card(
      "Hottest keys",
      { tools: muted(`${rate(total)} commands on keys per second, over the last 2 s`) },
      table(columns, keys, { key: rowKey, none: "No client has used a key." }),
    ),
  ];
}

// Memory

/** The newest analysis, also while it runs. */
function analysis() {
  const list = read("/v1/key_operations");
  const operation = list.value?.operations.find(
    ({ request }) => request?.key_operation?.action === "analyze",
  );
  const result = operation && read(`/v1/key_operations/${operation.id}/result`, { every: 2_000 });
  const head = (...content) => card("Analysis", { tools: actionButton(analyzeKeys()) }, content);
  if (!list.value) return head(pending(list));
  if (!operation) return head(empty("An analysis finds the largest keys, and memory by prefix."));
  if (!result.value) return head(pending(result));
  const { analysis: found, slots_done, slots_total, is_complete } = result.value;
  const { pattern, type } = operation.request.key_operation;
  return [
    head(
      facts(
        ["Started", time(operation.created_at), " ", operationLink(operation.id)],
        ["Keys that match", el("code", pattern), type && ` ${type}`],
        !is_complete && [capitalized(operation.state), shareBar(slots_done, slots_total)],
        ["Keys", count(found?.total.key_count)],
        ["Memory", bytes(found?.total.memory_bytes)],
      ),
    ),
    found && analysisCards(found),
  ];
}

export const analysisCards = (found) => [prefixesCard(found), typesCard(found), largestCard(found)];

const usageColumns = (total) => [
  { title: "Keys", kind: "number", cell: ({ usage }) => count(usage.key_count) },
  { title: "Memory", kind: "number", cell: ({ usage }) => bytes(usage.memory_bytes) },
  {
    title: "Of all memory",
    kind: "minor",
    cell: ({ usage }) => shareBar(usage.memory_bytes, total.memory_bytes),
  },
  {
    title: "Keys that expire",
    kind: "number.minor",
    cell: ({ usage }) => share(usage.expiring_key_count, usage.key_count),
  },
];

function prefixesCard({ prefixes, unlisted, total }) {
  const cell = ({ prefix, uncertain_bytes }) => [
    prefix?.key ? name(prefix, { isLinked: false }) : muted(prefix ? "no prefix" : "all others"),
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
    table([NAME, ...VALUE, SLOT], rows, { key: rowKey }),
  );
}
