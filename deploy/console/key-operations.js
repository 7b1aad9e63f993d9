// Operations on the keys that match a pattern: their dialogs, and the card with their result.

import { field, select } from "./change-dialog.js";
import { el } from "./dom.js";
import { durationInput, parseDuration } from "./duration.js";
import { bytes, count, duration, plural } from "./format.js";
import { analysisCards } from "./key-tables.js";
import { read } from "./live.js";
import { hasRole } from "./session.js";
import { option } from "./shell.js";
import { card, facts, keyName, pending } from "./widgets.js";

export const TYPES = ["string", "list", "set", "zset", "hash", "stream"];
const RATES = [
  ["", "100,000 keys/s"],
  ["10000", "10,000 keys/s"],
  ["1000", "1,000 keys/s"],
  ["0", "No limit"],
];
const CONDITIONS = {
  "": "Keys with a longer TTL or none",
  if_none: "Keys without a TTL",
  always: "All matching keys",
};

export const changesKeys = (action) => action === "delete" || action === "expire";

/** A description as in actions.js. `more` has the fields, the body and the flags of one action. */
function keyOperation(action, label, about, { pattern = "", type = "", database }, more = {}) {
  const isChange = changesKeys(action);
  return {
    label,
    title: database == null ? undefined : `${label} of database ${database}`,
    about,
    role: "admin",
    startsOperation: true,
    commandLacksReason: !isChange,
    fields: () => [
      field(
        "Pattern",
        el("input", {
          name: "pattern",
          value: pattern || (isChange ? "" : "*"),
          required: true,
          placeholder: "session:*",
          autocomplete: "off",
        }),
      ),
      field("Type", select("type", [["", "Any"], ...TYPES], { chosen: type })),
      more.fields?.(),
      field("Rate limit per primary", select("rate", RATES)),
      isChange &&
        field(
          "If the pattern matches every key",
          select("all", [
            ["", "Refuse the request"],
            ["yes", "Apply it to all keys"],
          ]),
        ),
    ],
    request: (values) => ({
      method: "POST",
      path: "/v1/key_operations",
      body: {
        action,
        pattern: values.pattern,
        type: values.type || undefined,
        database,
        all_keys: values.all ? true : undefined,
        keys_per_second: values.rate ? Number(values.rate) : undefined,
        ...more.body?.(values),
      },
    }),
    command: (values) => [
      // A leading dash would begin an option. With a backslash the pattern means the same.
      ...["keys", action, values.pattern.replace(/^-/, "\\-")],
      ...option("--database", database?.toString()),
      ...option("--type", values.type),
      ...option("--keys-per-second", values.rate),
      ...(values.all ? ["--all-keys"] : []),
      ...(more.flags?.(values) ?? []),
    ],
    describe: ({ matches }) => matches && found(matches),
    isDangerous: () => isChange,
  };
}

const scope = ({ database }) => (database == null ? "all shards" : `database ${database}`);

/** `filter` has the `database`, and the `pattern` and the `type` that the form begins with. */
export const countKeys = (filter) =>
  keyOperation("count", "Count keys", `Counts the keys that match, in ${scope(filter)}.`, filter);

export const analyzeKeys = (filter) =>
  keyOperation(
    "analyze",
    "Analyze keys",
    "Finds the largest keys and sums up memory usage by prefix. No keys are changed.",
    filter,
    {
      fields: () => [
        field("Delimiter", el("input", { name: "delimiter", value: ":", required: true })),
        field("Prefix depth", select("depth", ["1", "2", "3", "4"])),
      ],
      body: ({ delimiter, depth }) => ({ analysis: { delimiter, depth: Number(depth) } }),
      flags: ({ delimiter, depth }) => [`--delimiter=${delimiter}`, "--depth", depth],
    },
  );

export const deleteKeys = (filter) =>
  keyOperation(
    "delete",
    "Delete keys",
    `Deletes the keys that match, in ${scope(filter)}. This cannot be undone.`,
    filter,
  );

export const expireKeys = (filter) =>
  keyOperation("expire", "Expire keys", "Sets a time to live (TTL) on the matching keys.", filter, {
    fields: () => [
      field(
        "Time to live",
        durationInput({ name: "ttl", required: true, placeholder: "Such as 90s, 15m, 12h or 7d" }),
      ),
      field("Change", select("condition", Object.entries(CONDITIONS))),
    ],
    body: ({ ttl, condition }) => ({
      ttl_ms: parseDuration(ttl),
      condition: condition || undefined,
    }),
    flags: ({ ttl, condition }) => [
      ...["--ttl", ttl],
      ...(condition ? [`--${condition.replace("_", "-")}`] : []),
    ],
  });

/** The count and the samples of a result. */
function found({ is_complete, keys_matched, memory_bytes, samples, ...progress }) {
  const { database, percent, slots_done, slots_total } = progress;
  const extent =
    database == null
      ? `${count(slots_done)} of ${plural(slots_total, "slot")}`
      : `${Math.floor(percent)}% of database ${database}`;
  return el(
    "div.matches",
    el(
      "p",
      el("strong", `Found ${plural(keys_matched, "key")}`),
      ` with ${bytes(memory_bytes)}`,
      !is_complete && ` in ${extent} so far`,
      samples.length > 0 && (samples.length < keys_matched ? ", such as:" : ":"),
    ),
    samples.length > 0 &&
      el(
        "ul",
        samples.map((name) => el("li", keyName(name))),
      ),
  );
}

/** The order and the counts of a key operation. Only admins see names of keys. */
export function keyOperationCard({ id, state, request, key_operation: keys }) {
  const { action, pattern, type, database, ttl_ms, condition } = request.key_operation;
  const result =
    hasRole("admin") &&
    read(`/v1/key_operations/${id}/result`, { every: state === "running" ? 1_000 : 5_000 });
  const counts = card(
    "Keys",
    {},
    facts(
      database != null && ["Database", String(database)],
      ["Pattern", el("code", pattern)],
      type && ["Type", type],
      ttl_ms && ["Time to live", duration(ttl_ms)],
      ttl_ms && ["Applies to", CONDITIONS[condition] ?? CONDITIONS[""]],
      ["Visited", count(keys.keys_visited)],
      ["Matched", count(keys.keys_matched)],
      changesKeys(action) && ["Changed", count(keys.keys_changed)],
    ),
    result && (result.value ? found(result.value) : pending(result)),
  );
  return [counts, result?.value?.analysis && analysisCards(result.value.analysis, database)];
}
