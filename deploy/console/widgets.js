// The small parts that pages share.

import { copyText, el } from "./dom.js";
import {
  UNKNOWN,
  bytes,
  capitalized,
  clock,
  duration,
  plural,
  shortID,
  shortOperationID,
  words,
} from "./format.js";
import { icon } from "./icons.js";
import { cluster, hasDatabases, isDown, slotWord } from "./model.js";
import { route, setQuery } from "./route.js";

/** The colour and the icon of a state. Other states are plain. */
const TONES = {
  good: ["healthy", "alive", "succeeded", "fit", "granted", "ok"],
  warn: ["degraded", "suspect", "warning", "paused", "waiting", "unavailable", "needs_attention"],
  bad: [
    "failing",
    "dead",
    "left",
    "failed",
    "critical",
    "refusal",
    "diverged",
    "not_serving",
    "no_leader",
    "refuses_writes",
  ],
  info: ["running", "info"],
};

export const toneOf = (state) =>
  Object.keys(TONES).find((tone) => TONES[tone].includes(state)) ?? "plain";

export const badge = (state, tone = toneOf(state)) => el(`span.badge.${tone}`, words(state));

export const muted = (...content) => el("span.muted", content);

export const empty = (text) => el("p.empty", text);

export const notice = (tone, ...content) =>
  el(`div.notice.${tone}`, icon(tone), el("div", content));

export const time = (value) => el("time", { dateTime: value, title: value }, clock(value));

/** What stands in for a document of `read` that is not there. */
export const pending = ({ error }) => empty(error ? withAddresses(error.message) : "Loading…");

export function card(title, { tools, key = title }, ...content) {
  return el(
    "section.card",
    { key },
    el("div.card-head", el("h2", title), tools && el("div.tools", tools)),
    content,
  );
}

/** `parent` is the section above the page, if there is one. */
export function pageHead({ title, parent, badges, actions }) {
  return el(
    "div.page-head",
    el(
      "div",
      parent && el("a.parent", { href: `#/${parent}` }, capitalized(parent)),
      el("div.title", el("h1", title), badges),
    ),
    el("div.tools", actions),
  );
}

/** Pairs of a name and a value. A false pair is left out. */
export const facts = (...pairs) =>
  el(
    "dl.facts",
    pairs.filter(Boolean).map(([name, ...value]) => el("div", el("dt", name), el("dd", value))),
  );

export const progressBar = (percent, color = "") =>
  el(
    `div.progress.${color}`,
    { role: "progressbar", ariaValueNow: Math.round(percent) },
    el("div", { style: `width: ${percent}%` }),
  );

/** Above this share of its limit, the autopilot takes slots from a shard. */
export const NEARLY_FULL = 90;

/** The memory of a node against its limit. Without one, the bar compares it with `largest`. */
export function capacity(node, largest) {
  const usage = node?.usage;
  if (!usage) return muted(UNKNOWN);
  const { memory_bytes: used, memory_limit_bytes: limit } = usage;
  const refusesWrites = cluster.shards.get(node.shard_id)?.state === "refuses_writes";
  const percent = Math.min(100, (100 * used) / (limit || largest || 1));
  const fullTone = refusesWrites ? "bad" : "warn";
  const tone = !limit ? "plain" : percent >= NEARLY_FULL ? fullTone : "info";
  return el(
    "div.capacity",
    (limit || largest) > 0 && progressBar(percent, tone),
    el(
      "div",
      muted(bytes(used), limit ? ` of ${bytes(limit)}` : ", no limit"),
      limit > 0 && el("span", `${Math.round(percent)}%`),
    ),
  );
}

export const commandBlock = (text) =>
  el(
    "div.command",
    el("pre", text),
    el(
      "button",
      {
        type: "button",
        onclick: ({ target }) => copyText(target.previousSibling),
      },
      "Copy",
    ),
  );

/** Buttons that set a parameter of the URL. `options` has labels by value, the default first. */
export function choice(parameter, options) {
  const values = Object.keys(options);
  const chosen = chosenValue(parameter, options);
  return el(
    "div.choice",
    { role: "group", key: parameter },
    values.map((value, index) =>
      el(
        "button",
        {
          name: value,
          ariaPressed: value === chosen,
          onclick: () => setQuery({ [parameter]: index > 0 ? value : null, page: null }),
        },
        options[value],
      ),
    ),
  );
}

export function chosenValue(parameter, options) {
  const value = route().query[parameter];
  return Object.hasOwn(options, value) ? value : Object.keys(options)[0];
}

/** The name of a key, as the API gives it. */
export const keyName = ({ key, encoding, is_truncated }) => [
  key ? el("code", key, is_truncated && "…") : muted("empty name"),
  encoding !== "text" && [" ", badge(encoding)],
];

/** What a shard with so many slots serves. */
export const holdings = (slotCount) =>
  hasDatabases() ? `${slotCount > 0 ? "all" : "no"} databases` : plural(slotCount, "slot");

// Links. The object of one may have left the cluster.

export const nodeName = (id) => cluster.nodes.get(id)?.address ?? shortID(id);

/** A short or a full id in a sentence. It is not part of a path, and is not that of a shard. */
const ID_IN_TEXT = /(?<![\w/=:-]|shard |cluster )[0-9a-f]{8}(?:[0-9a-f]{32})?(?![\w-])/gi;

/** A message of the API, with its nodes named by address, as everywhere else in the console. */
export function withAddresses(message) {
  let text = message;
  for (const prefix of new Set(message.match(ID_IN_TEXT))) {
    const node = [...(cluster.nodes?.values() ?? [])].find(({ id }) => id.startsWith(prefix));
    if (!node) continue;
    text = text
      .replaceAll(`${prefix} at ${node.address}`, prefix)
      .replace(ID_IN_TEXT, (id) => (id === prefix ? node.address : id));
  }
  return text;
}

/** Who is behind the `created_by` of an operation or a restore point. */
export function requester(createdBy) {
  const [, kind, name] = createdBy.match(/^([^:]*):?(.*)/s);
  switch (kind) {
    case "rest":
    case "resp": {
      const [, user = "default", address] = name.match(/^(?:(.*)@)?(.*)/s);
      const protocol = kind === "rest" ? "REST API" : "Redis client";
      return [user, " ", muted(`(${[protocol, address].filter(Boolean).join(", ")})`)];
    }
    case "maintenance":
      return operationLink(name, "maintenance window");
    case "shutdown":
    case "disk-full":
      return nodeLink(name);
    case "schedule":
      return `schedule ${name}`;
    case "cluster":
    case "archive":
      return `${kind} (automatic)`;
    default:
      return createdBy;
  }
}

export function nodeLink(id) {
  const node = cluster.nodes.get(id);
  if (!node) return id ? el("code", { title: id }, shortID(id)) : UNKNOWN;
  return el(
    "a.ref",
    { href: `#/nodes/${id}`, title: `${node.role}, ${node.health}` },
    el(`span.dot.${toneOf(node.health)}`),
    node.address,
  );
}

export function shardLink(id) {
  const shard = cluster.shards.get(id);
  if (!shard) return id ? el("code", { title: id }, shortID(id)) : UNKNOWN;
  const title = `${holdings(shard.slot_count)}, primary ${nodeName(shard.primary_id)}`;
  return el(
    "a.ref",
    { href: `#/shards/${id}`, title },
    el(`span.swatch.${shard.color}`),
    shortID(id),
  );
}

export const slotLink = (slot, text = `${slotWord()} ${slot}`) =>
  el("a.ref", { href: `#/slots/${slot}` }, text);

export const operationLink = (id, text = shortOperationID(id)) =>
  el("a.ref", { href: `#/operations/${id}` }, text);

/** A subject of the API is a kind, a colon and an id. */
export function subjectLink(subject) {
  const [, kind, id] = subject.match(/^([^:]*):?(.*)/s);
  switch (kind) {
    case "node":
      return nodeLink(id);
    case "shard":
      return shardLink(id);
    case "slot":
      return slotLink(id);
    case "operation":
      return operationLink(id);
    case "flush":
    case "loss":
      return `${kind} ${id}`;
    case "cluster":
      return "cluster";
    default:
      return id;
  }
}

export const nodeMarks = (node) =>
  [
    node.is_leader && badge("Raft leader", "info"),
    node.usage?.loading && badge(`loading ${node.usage.loading.percent}%`, "warn"),
    node.impairment && badge(node.impairment.cause, "warn"),
    node.maintenance_window_id && badge("maintenance", "info"),
    node.is_leaving && badge("leaving", "warn"),
  ].map((mark) => mark && [mark, " "]);

export const zoneTag = (node) =>
  node?.zone ? el("span.tag", { title: node.zone }, node.zone) : null;

/** How far a replica is behind its primary. */
export function lag(node) {
  const { link } = node;
  if (node.role !== "replica") return null;
  if (isDown(node)) return badge(node.health);
  if (!link) return muted(UNKNOWN);
  if (link.link !== "connected") return badge(link.link, "warn");
  return el(
    `span.lag.${link.lag_ms >= 1_000 ? "warn" : "plain"}`,
    { title: `${bytes(link.lag_bytes)} behind` },
    duration(link.lag_ms),
  );
}
