// The spec beside the state of the cluster, and the plan that leads from one to the other.

import { actionButton, ifUnchanged, pauseAutopilot, resumeAutopilot } from "./actions.js";
import { request } from "./api.js";
import { field, select, stepView } from "./change-dialog.js";
import { el } from "./dom.js";
import { capitalized, count, duration, plural, words } from "./format.js";
import { read } from "./live.js";
import { cluster, hostOf, pauseOf, replicasInSync } from "./model.js";
import { runningCard } from "./operations.js";
import { table } from "./table.js";
import {
  badge,
  card,
  empty,
  facts,
  muted,
  nodeLink,
  notice,
  operationLink,
  pageHead,
  pending,
  shardLink,
  time,
  withAddresses,
} from "./widgets.js";

const [SPEC, PLAN] = ["/v1/cluster/spec", "/v1/cluster/plan"];
/** A plan for hundreds of shards has as many lines. */
const LINE_LIMIT = 8;
const MODES = ["auto", "advise", "off"];

/** The results of `read`. Without a spec the leader is not asked for a plan. */
export function readSpec() {
  const spec = read(SPEC, { gap: 1_500 });
  return { spec, plan: spec.value ? read(PLAN, { gap: 1_500 }) : {} };
}

const serving = () => [...cluster.shards.values()].filter((shard) => shard.slot_count > 0);

function range(numbers) {
  const [low, high] = [Math.min(...numbers), Math.max(...numbers)];
  return numbers.length === 0 ? "0" : low === high ? count(low) : `${count(low)} to ${count(high)}`;
}

function separated({ failure_domain }) {
  const domain = (node) => (failure_domain === "zone" && node.zone) || hostOf(node);
  const isApart = ({ members }) => new Set(members.map(domain)).size === members.length;
  return `${count(serving().filter(isApart).length)} of ${plural(serving().length, "shard")}`;
}

function primariesByZone() {
  const zones = Map.groupBy(serving(), (shard) => shard.primary?.zone || "no zone");
  return [...zones.keys()]
    .sort()
    .map((zone) => `${count(zones.get(zone).length)} in ${zone}`)
    .join(", ");
}

/** The goals in the order of the planner, each with what the spec wants and what is there. */
const goalsOf = (spec) => [
  {
    id: "copies",
    mode: spec.modes.shape,
    wanted: `${plural(spec.replicas_per_shard, "replica")} per shard`,
    found: `${range(serving().map((shard) => replicasInSync(shard).length))} in sync`,
  },
  {
    id: "failure_domains",
    mode: spec.modes.shape,
    wanted: `each node of a shard in a different ${spec.failure_domain}`,
    found: separated(spec),
  },
  {
    id: "shards",
    mode: spec.modes.shape,
    wanted: spec.shards === null ? "any number" : plural(spec.shards, "shard"),
    found: `${plural(serving().length, "shard")}, ${plural(cluster.spares.length, "spare")}`,
  },
  {
    id: "primaries",
    mode: spec.modes.primaries,
    wanted: `spread over ${spec.preferred_zones.join(", ") || "all zones"}`,
    found: primariesByZone(),
  },
  {
    id: "load",
    mode: spec.modes.load,
    wanted: `${spec.balance.measure} at most ${spec.balance.threshold_percent}% above the mean`,
    found: `an imbalance is ignored until it has lasted ${duration(spec.balance.window_ms)}`,
  },
];

const abridged = (items, view) => [
  items.slice(0, LINE_LIMIT).map(view),
  items.length > LINE_LIMIT && el("div.hint", `and ${count(items.length - LINE_LIMIT)} more`),
];

function goalsTable(spec, plan) {
  const of = (list, { id }) => list.filter(({ goal }) => goal === id);
  function verdict(goal) {
    if (goal.mode === "off" || !plan) return badge(plan ? "not checked" : "unknown");
    if (of(plan.blockers, goal).some(({ code }) => code !== "waiting")) {
      return badge("blocked", "warn");
    }
    if (of(plan.differences, goal).length > 0) return badge("differs", "info");
    // The planner does not judge what is held, nor a load that it has not watched long enough.
    const isHeld = plan.operator_holds.some(
      ({ shard_id }) => goal.id === (shard_id ? "primaries" : "load"),
    );
    if (isHeld) return badge("manual changes kept");
    return goal.id === "load" ? badge("no imbalance found") : badge("met", "good");
  }
  const state = (goal) => [
    goal.found,
    abridged(of(plan?.differences ?? [], goal), ({ message }) =>
      el("div.hint", withAddresses(message)),
    ),
  ];
  const columns = [
    {
      title: "Goal",
      cell: ({ id }) => el("strong", id === "copies" ? "Replicas" : capitalized(words(id))),
    },
    { title: "Spec", kind: "text.whole.wanted", cell: (goal) => goal.wanted },
    { title: "Now", kind: "text.whole", cell: state },
    { title: "Mode", kind: "minor", cell: (goal) => muted(goal.mode) },
    { title: "State", kind: "number.corner", cell: verdict },
  ];
  return el("div.stacked", table(columns, goalsOf(spec)));
}

/** A step of the plan, in the form that the steps of a dry run have. */
const asPlanStep = ({ node_id, shard_id, ...step }) =>
  node_id
    ? { ...step, shard_id, subject: `node:${node_id}` }
    : { ...step, subject: `shard:${shard_id ?? ""}` };

function planCard({ steps, blockers, is_converged }) {
  const step = (one) => el("li", stepView(asPlanStep(one)), " ", !one.is_ready && badge("later"));
  return card(
    "Plan",
    {},
    el(
      "div.plan",
      steps.length > 0 && el("ol.steps", steps.map(step)),
      steps.length === 0 &&
        muted(is_converged ? "There is nothing to do." : "No step is possible now."),
      abridged(blockers, ({ code, message }) =>
        notice(
          code === "waiting" ? "info" : "warn",
          el("strong", `${capitalized(words(code))}: `),
          withAddresses(message),
        ),
      ),
    ),
  );
}

const HOLD_COLUMNS = [
  {
    title: "What was moved",
    kind: "words",
    cell: ({ shard_id, slot_count }) =>
      shard_id ? ["The primary of ", shardLink(shard_id)] : plural(slot_count, "slot"),
  },
  { title: "Moved by", cell: ({ operation_id }) => operationLink(operation_id) },
  { title: "Until", kind: "number", cell: ({ expires_at }) => time(expires_at) },
];

const holdsCard = (holds) =>
  holds.length > 0 &&
  card(
    "Manual changes that the autopilot will not undo yet",
    { tools: holds.length > LINE_LIMIT && muted(`the last ${LINE_LIMIT} of ${holds.length}`) },
    table(HOLD_COLUMNS, holds.slice(-LINE_LIMIT), { key: (hold) => hold.operation_id }),
  );

export const shapeBadge = (plan) =>
  plan && (plan.is_converged ? badge("converged", "good") : badge("not converged", "warn"));

export function specPage() {
  const { spec, plan } = readSpec();
  if (!spec.value) {
    const isAbsent = spec.error?.status === 404;
    return [
      pageHead({ title: "Spec", actions: isAbsent && actionButton(changeSpec(null)) }),
      el(
        "section.card",
        isAbsent
          ? empty("The cluster has no spec. Set one to have the autopilot repair and resize it.")
          : pending(spec),
      ),
    ];
  }
  const pause = pauseOf("autopilot");
  const current = plan.error ? null : plan.value;
  const isAdvised = goalsOf(spec.value).some(
    ({ id, mode }) => mode === "advise" && current?.steps.some(({ goal }) => goal === id),
  );
  const actions = [
    isAdvised && applyPlan(),
    changeSpec(spec.value),
    pause ? resumeAutopilot() : pauseAutopilot(),
  ];
  const spares = cluster.spares.slice(0, LINE_LIMIT).map(({ id }) => el("div", nodeLink(id)));
  return [
    pageHead({ title: "Spec", badges: shapeBadge(current), actions: actions.map(actionButton) }),
    pause &&
      notice("warn", "The autopilot is paused until ", time(pause.expires_at), `: ${pause.reason}`),
    el("section.card", goalsTable(spec.value, current)),
    current ? planCard(current) : card("Plan", {}, pending(plan)),
    runningCard(),
    current && holdsCard(current.operator_holds),
    el(
      "section.card",
      facts(
        ["A dead node is replaced after", duration(spec.value.repair_wait_ms)],
        ["Manual changes are kept for", duration(spec.value.hold_ms)],
        ["Spares", spares.length > 0 ? spares : "none"],
      ),
    ),
  ];
}

export const applyPlan = () => ({
  label: "Apply plan",
  startsOperation: true,
  about: "Carries out the recommended steps until the cluster has converged on its spec.",
  request: () => ({ method: "POST", path: PLAN }),
  command: () => ["spec", "apply"],
  pin: ifUnchanged,
});

/** The values of the form for a spec. Their names are the options of `emberctl spec set`. */
const formOf = (spec) => ({
  shards: `${spec?.shards ?? ""}`,
  "replicas-per-shard": `${spec?.replicas_per_shard ?? ""}`,
  "failure-domain": spec?.failure_domain ?? "zone",
  "preferred-zones": spec?.preferred_zones.join() ?? "",
  "repair-wait": `${(spec?.repair_wait_ms ?? 60_000) / 1_000}`,
  shape: spec?.modes.shape ?? "auto",
  primaries: spec?.modes.primaries ?? "auto",
  load: spec?.modes.load ?? "advise",
});

const zonesOf = (text) => text.split(/[\s,]+/).filter(Boolean);

const specOf = (form) => ({
  shards: form.shards === "" ? null : Number(form.shards),
  replicas_per_shard: Number(form["replicas-per-shard"]),
  failure_domain: form["failure-domain"],
  preferred_zones: zonesOf(form["preferred-zones"]),
  repair_wait_ms: Math.round(form["repair-wait"] * 1_000),
  modes: { shape: form.shape, primaries: form.primaries, load: form.load },
});

const OPTION_TEXTS = {
  shards: (text) => text || "any",
  "preferred-zones": (text) => zonesOf(text).join(),
  "repair-wait": (text) => `${Math.round(text * 1_000)}ms`,
};

function changeSpec(shown) {
  const initial = formOf(shown);
  // A PUT replaces all fields. Those that the user has not touched keep their latest values.
  let latest = shown;
  const edits = (values) =>
    Object.keys(initial)
      .filter((name) => values[name] !== initial[name])
      .map((name) => [name, values[name]]);
  const input = (label, name, more) =>
    field(label, el("input", { name, value: initial[name], type: "number", ...more }));
  const menu = (label, name, options) =>
    field(label, select(name, options, { chosen: initial[name] }));
  return {
    label: shown ? "Change spec" : "Set a spec",
    about: "In auto mode the autopilot makes changes itself. In advise mode it only suggests them.",
    fields: () => [
      input("Shards", "shards", { min: 1, placeholder: "Keep the current number" }),
      input("Replicas per shard", "replicas-per-shard", { min: 0, required: true }),
      menu("Failure domain", "failure-domain", ["zone", "host"]),
      input("Preferred zones", "preferred-zones", { type: "text", placeholder: "Any" }),
      input("Replace a dead node after (seconds)", "repair-wait", {
        min: 1,
        step: "any",
        required: true,
      }),
      menu("Mode for replicas and shards", "shape", MODES),
      menu("Mode for placing primaries", "primaries", MODES),
      menu("Mode for load balancing", "load", MODES),
    ],
    async refresh() {
      latest = await request(SPEC).catch((error) =>
        error.status === 404 ? null : Promise.reject(error),
      );
    },
    request: (values) => ({
      method: "PUT",
      path: SPEC,
      body: {
        ...latest,
        ...specOf({ ...formOf(latest ?? shown), ...Object.fromEntries(edits(values)) }),
      },
    }),
    command: (values) => [
      "spec",
      "set",
      ...edits(values).flatMap(([name, text]) => [`--${name}`, OPTION_TEXTS[name]?.(text) ?? text]),
    ],
    pin: ifUnchanged,
  };
}
