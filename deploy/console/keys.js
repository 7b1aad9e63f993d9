// The keys of the whole cluster: a browser, the hottest keys, and the result of an analysis.

import { actionButton } from "./actions.js";
import { withQuery } from "./api.js";
import { select } from "./change-dialog.js";
import { chosenDatabase, databaseSelector } from "./databases.js";
import { el } from "./dom.js";
import { bytes, capitalized, count, duration } from "./format.js";
import { TYPES, analyzeKeys, countKeys, deleteKeys, expireKeys } from "./key-operations.js";
import {
  NAME,
  VALUE,
  analysisCards,
  percent,
  rowKey,
  share,
  shareBar,
  withSlot,
} from "./key-tables.js";
import { read } from "./live.js";
import { SLOT_COUNT, hasDatabases } from "./model.js";
import { route, setQuery } from "./route.js";
import { hasRole } from "./session.js";
import { pageLinks, table } from "./table.js";
import {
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
  time,
} from "./widgets.js";

const VIEWS = { browse: "Browse", hot: "Hottest", memory: "Memory" };

export function keysPage() {
  if (!hasRole("admin"))
    return [pageHead({ title: "Keys" }), empty("Only an admin can list keys.")];
  const view = { browse: browser, hot: hotKeys, memory: analysis }[chosenValue("view", VIEWS)];
  const actions = [databaseSelector(), choice("view", VIEWS)];
  return [pageHead({ title: "Keys", actions }), view(chosenDatabase())];
}

// The browser

function browser(database) {
  const { pattern = "", type = "", page } = route().query;
  const { list, slot } = findKeys({ pattern, type, database }, page);
  const actions = [countKeys, expireKeys, deleteKeys].map((action) =>
    actionButton(action({ pattern, type, database })),
  );
  return card(
    pattern || type ? "Matching keys" : "All keys",
    { key: "browser", tools: [searchForm(pattern, type), actions] },
    list.value
      ? browserRows(list.value, page)
      : slot != null && !list.error
        ? empty(`Searching…${hasDatabases() ? "" : ` ${share(slot, SLOT_COUNT)} of the slots`}`)
        : pending(list),
  );
}

/**
 * A page of the API visits a limited number of keys, so it can be empty. Returns the first `list`
 * from `page` on that has keys or is the last, and the `slot` at which it begins.
 */
function findKeys(filter, page) {
  const scan = (page_token) => {
    const path = withQuery("/v1/keys", { ...filter, page_token });
    const list = read(path, { every: 30_000, isCostly: true });
    // A failover ends sooner than that interval.
    if (list.error) list.every = 2_000;
    return list;
  };
  const isSkipped = ({ value }) => value?.keys.length === 0 && value.next_page_token;
  const first = scan(page);
  if (!isSkipped(first)) return { list: first };
  // The first page keeps the place of the search, so a new visit begins again.
  first.lastSkipped ??= first.value;
  let list = scan(first.lastSkipped.next_page_token);
  if (isSkipped(list)) {
    first.lastSkipped = list.value;
    list = scan(list.value.next_page_token);
  }
  return { list, slot: first.lastSkipped.next_slot };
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
    Object.assign(select("type", [["", "All types"], ...TYPES], { chosen: type }), {
      ariaLabel: "Type",
    }),
  );

function search(event) {
  event.preventDefault();
  setQuery({ ...Object.fromEntries(new FormData(event.currentTarget)), page: null });
}

function browserRows(list, page) {
  const expiry = { title: "Expires in", kind: "number.minor", cell: (row) => duration(row.ttl_ms) };
  return [
    table(withSlot(NAME, ...VALUE, expiry), list.keys, {
      key: rowKey,
      none: page ? "No more keys match." : "No key matches.",
    }),
    pageLinks(list, ["First", "Next"]),
  ];
}

// The hottest keys

/** The nodes measure again and again while this view is shown. */
function hotKeys(database) {
  const path = withQuery("/v1/keys/hot?window=2s&top_count=50", { database });
  const hot = read(path, { every: 1_000, isCostly: true });
  if (!hot.value) return card("Hottest keys", {}, hot.error ? pending(hot) : empty("Measuring…"));
  const { keys, commands_per_second: total, unreported_node_ids: unreported } = hot.value;
  const rate = (value) => (value > 0 && value < 0.5 ? "<1" : count(value));
  const columns = withSlot(
    NAME,
    { title: "Reads/s", kind: "number", cell: (row) => rate(row.reads_per_second) },
    { title: "Writes/s", kind: "number", cell: (row) => rate(row.writes_per_second) },
    {
      title: "Share of commands",
      kind: "minor",
      cell: (row) => shareBar(row.reads_per_second + row.writes_per_second, total),
    },
  );
  return [
    unreported.length > 0 &&
      notice("warn", "These nodes did not respond:", el("div.others", unreported.map(nodeLink))),
    card(
      "Hottest keys",
      { tools: muted(`${rate(total)} commands on keys per second, over the last 2 s`) },
      table(columns, keys, { key: rowKey, none: "No keys were accessed during the measurement." }),
    ),
  ];
}

// Memory

/** The newest analysis, also while it runs. */
function analysis(database) {
  const list = read("/v1/key_operations");
  const operation = list.value?.operations.find(({ request }) => {
    const order = request?.key_operation;
    return order?.action === "analyze" && order.database === database;
  });
  const result = operation && read(`/v1/key_operations/${operation.id}/result`);
  if (operation?.state === "running") result.every = 1_000;
  const tools = actionButton(analyzeKeys({ database }));
  const head = (...content) => card("Analysis", { tools }, content);
  if (!list.value) return head(pending(list));
  if (!operation)
    return head(empty("An analysis finds the largest keys and sums up memory usage by prefix."));
  if (!result.value) return head(pending(result));
  const { analysis: found, slots_done, slots_total, is_complete } = result.value;
  const done = result.value.percent ?? percent(slots_done, slots_total);
  const { pattern, type } = operation.request.key_operation;
  return [
    head(
      facts(
        ["Operation", operationLink(operation.id)],
        ["Started", time(operation.created_at)],
        ["Pattern", el("code", pattern)],
        type && ["Type", type],
        !is_complete && [capitalized(operation.state), shareBar(done, 100)],
        ["Keys", count(found?.total.key_count)],
        ["Memory", bytes(found?.total.memory_bytes)],
      ),
    ),
    found && analysisCards(found, database),
  ];
}
