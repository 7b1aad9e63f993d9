// The changes that the console offers. Each is a description for `openChange`:
//
// - `label`, `title`, `about`: the texts of its buttons and of its dialog.
// - `fields()`: the controls of its form. Their values, by name, go to the next two functions.
// - `request(values)`: `{method, path, body}`.
// - `command(values)`: the arguments of `emberctl` for the same step, if it has a command.
// - `commandLine(values)`: in place of `command`, a whole line that a node has written.
// - `refresh()`: reads what the request depends on, before each dry run.
// - `confirmation`: the text of the button that confirms, if that is not the `label`.
// - `verdict(plan, isRefused)`: an element above the steps. Any plan can then be confirmed.
// - `pin(plan)`: changes to the request, so that the node does what was shown or refuses.
// - `describe(plan, values)`: elements that show the plan, in place of its steps.
// - `preview(plan)`: elements above the steps, such as the counts of a dry run.
// - `needsKey`: a repeat would be refused, so the request has an `Idempotency-Key`.
// - `role`: the role that it needs, if that is not operator.
// - `startsOperation`, `needsReason`, `commandLacksReason`, `isDangerous(values)`,
//   `worksWithoutLeader`.

import { field, openChange, select } from "./change-dialog.js";
import { el } from "./dom.js";
import { plural, shortID, shortOperationID, words } from "./format.js";
import { live } from "./live.js";
import { cluster, hasDatabases, isDown } from "./model.js";
import { hasRole } from "./session.js";
import { option } from "./shell.js";
import { holdings, nodeName } from "./widgets.js";

/** Why the action cannot succeed at the moment; null if it can. */
function whyDisabled(action) {
  if (live.lostAt) return "The console has lost the connection to its node.";
  if (cluster.summary.leader_id || action.worksWithoutLeader) return null;
  return "The cluster cannot be changed until it has a Raft leader again.";
}

/** Nothing for a viewer, or without an action. */
export const actionButton = (action) =>
  action &&
  hasRole(action.role ?? "operator") &&
  el(
    "button",
    {
      key: action.title ?? action.label,
      title: whyDisabled(action) ?? action.title,
      disabled: whyDisabled(action) !== null,
      onclick: () => openChange(action),
    },
    action.label,
  );

const post = (path, body) => ({ method: "POST", path, body });
export const ifUnchanged = (plan) => ({ headers: { "If-Match": `"${plan.based_on_revision}"` } });

/** In bytes per second, by the words of `emberctl`. Without one the node takes about 95 MiB/s. */
const RATES = { "": undefined, "10MiB": 10 << 20, "1MiB": 1 << 20, "100KiB": 100 << 10 };
const rateField = () =>
  field(
    "Rate limit",
    select(
      "rate",
      Object.keys(RATES).map((rate) => [rate, `${rate || "95MiB"}/s`]),
    ),
  );
const rateOptions = (rate) => (rate ? { bytes_per_second: RATES[rate] } : undefined);

const describe = ({ id, primary_id, slot_count }) =>
  `${shortID(id)} · ${nodeName(primary_id)} · ${holdings(slot_count)}`;

/** Null with databases, as is `rebalance`, because one shard keeps all slots. */
export function moveSlots(ranges = [], chosen = "") {
  if (hasDatabases()) return null;
  const list = (text) =>
    text
      .replaceAll("–", "-")
      .split(/[\s,]+/)
      .filter(Boolean);
  const value = ranges
    .map(({ start, end }) => (start === end ? start : `${start}-${end}`))
    .join(", ");
  return {
    label: "Move slots",
    startsOperation: true,
    about: "Copies the keys while clients keep working, then gives the slots to the target shard.",
    fields: () => [
      field(
        "Slots",
        el("input", { name: "slots", value, required: true, placeholder: "0-999, 5000" }),
      ),
      field(
        "To shard",
        select(
          "target",
          [
            ["", "Choose a shard"],
            ...[...cluster.shards.values()].map((shard) => [shard.id, describe(shard)]),
          ],
          { chosen, required: true },
        ),
      ),
      rateField(),
    ],
    request: ({ slots, target, rate }) =>
      post("/v1/migrations", {
        slots: list(slots),
        target_shard_id: target,
        options: rateOptions(rate),
      }),
    command: ({ slots, target, rate }) => [
      "slots",
      "move",
      list(slots).join(),
      "--to",
      nodeName(cluster.shards.get(target)?.primary_id ?? target),
      ...option("--rate", rate),
    ],
    pin: ifUnchanged,
  };
}

export const rebalance = (chosen = "slots") => (hasDatabases() ? null : rebalanceBy(chosen));

const rebalanceBy = (chosen) => ({
  label: "Rebalance",
  startsOperation: true,
  about: "Moves as few slots as possible so that every shard has an equal share.",
  fields: () => [
    field("Balance by", select("strategy", ["slots", "keys", "memory", "traffic"], { chosen })),
    rateField(),
  ],
  request: ({ strategy, rate }) => post("/v1/rebalances", { strategy, options: rateOptions(rate) }),
  command: ({ strategy, rate }) => ["rebalance", "--by", strategy, ...option("--rate", rate)],
  pin: ({ steps, based_on_revision }, { rate }) => ({
    body: { steps, based_on_revision, options: rateOptions(rate) },
  }),
});

export const canFailOver = (shard) =>
  shard.members.some((node) => node.id !== shard.primary_id && !isDown(node));

/** If `node` is a replica, the form proposes it as the next primary. */
export function failOver(shard, node, chosen = isDown(shard) ? "forced" : "graceful") {
  const modes = [
    ["graceful", "graceful: wait for the replica, lose no writes"],
    ["forced", "forced: do not contact the primary"],
    ["unsafe", "unsafe: allow a replica that is missing writes"],
  ];
  return {
    label: "Fail over",
    title: `Fail over shard ${shortID(shard.id)}`,
    startsOperation: true,
    about: `Promotes a replica to replace the primary ${nodeName(shard.primary_id)}.`,
    fields: () => [
      field(
        "New primary",
        select(
          "target",
          [["", "The best replica"], ...shard.replica_ids.map((id) => [id, nodeName(id)])],
          { chosen: node?.id },
        ),
      ),
      field("Mode", select("mode", modes, { chosen })),
    ],
    request: ({ target, mode }) =>
      post("/v1/failovers", { shard_id: shard.id, mode, target_node_id: target || undefined }),
    command: ({ target, mode }) => [
      "failover",
      shortID(shard.id),
      ...option("--to", target && nodeName(target)),
      ...option("--mode", mode !== "graceful" && mode),
    ],
    pin: ifUnchanged,
    isDangerous: ({ mode }) => mode !== "graceful",
  };
}

export const drain = (node) => ({
  label: "Drain",
  title: `Drain ${node.address}`,
  startsOperation: true,
  about: "Moves this node's work to other nodes, so that you can stop or remove the node.",
  request: () => post("/v1/drains", { node_id: node.id }),
  command: () => ["node", "drain", node.address],
  pin: ifUnchanged,
});

export const addNode = () => ({
  label: "Add node",
  startsOperation: true,
  about: "Adds a node to the cluster as a spare. The node must be running and empty.",
  fields: addressField,
  request: ({ address }) => post("/v1/nodes", { address }),
  command: ({ address }) => ["node", "add", address],
});

export const addressField = () =>
  field("Address", el("input", { name: "address", required: true, placeholder: "10.0.0.7:6379" }));

export const removeNode = (id) => ({
  label: "Remove node",
  title: `Remove ${nodeName(id)}`,
  about: "Removes the node from the cluster. The node does not rejoin when it restarts.",
  request: () => ({ method: "DELETE", path: `/v1/nodes/${id}` }),
  command: () => ["node", "remove", nodeName(id)],
  isDangerous: () => true,
});

/** Without an `id` the form asks for the address of the node. */
export function replicate(id, chosen = "") {
  const primaries = [...cluster.shards.values()]
    .filter(({ primary_id }) => primary_id !== id)
    .map((shard) => [shard.primary_id, describe(shard)]);
  return {
    label: "Make replica",
    title: id ? `Make ${nodeName(id)} a replica` : undefined,
    about: "The node discards its own keys and copies the keys of the chosen shard.",
    fields: () => [
      !id && addressField(),
      field(
        "Shard",
        select("primary", [["", "Choose a shard"], ...primaries], { chosen, required: true }),
      ),
    ],
    request: ({ address, primary }) => ({
      method: "PUT",
      path: `/v1/nodes/${encodeURIComponent(id ?? address)}/replication`,
      body: { primary_id: primary },
    }),
    command: ({ address, primary }) => [
      "node",
      "replicate",
      address ?? nodeName(id),
      nodeName(primary),
    ],
  };
}

export const markLeaving = ({ id, address, is_leaving }) => ({
  label: is_leaving ? "Mark as staying" : "Mark as leaving",
  title: `Mark ${address} as ${is_leaving ? "staying" : "leaving"}`,
  about: "The autopilot replaces a node that is marked as leaving, and gives it no new work.",
  request: () => ({ method: "PATCH", path: `/v1/nodes/${id}`, body: { is_leaving: !is_leaving } }),
  command: () => ["node", "set", address, is_leaving ? "--staying" : "--leaving"],
});

const pauseBody = ({ minutes, reason }) => ({
  reason,
  expires_at: new Date(Date.now() + minutes * 60_000).toISOString(),
});

const pause = (scope, name, about) => ({
  label: `Pause ${scope}`,
  title: `Pause ${name}`,
  needsReason: true,
  about: `${about} The pause ends automatically after the chosen time.`,
  fields: () =>
    field(
      "Duration",
      select("minutes", [
        ["15", "15 minutes"],
        ["60", "1 hour"],
        ["480", "8 hours"],
      ]),
    ),
  request: (values) => ({
    method: "PUT",
    path: `/v1/cluster/pauses/${scope}`,
    body: pauseBody(values),
  }),
  // The time counts from the click, however long the dialog was open.
  pin: (plan, values) => ({ body: pauseBody(values) }),
  command: ({ minutes }) => ["pause", "start", scope, "--for", `${minutes}m`],
});

const resume = (scope, name, about) => ({
  label: `Resume ${scope}`,
  title: `Resume ${name}`,
  about,
  request: () => ({ method: "DELETE", path: `/v1/cluster/pauses/${scope}` }),
  command: () => ["pause", "end", scope],
});

export const pauseFailover = () =>
  pause("failover", "automatic failover", "A primary that fails during the pause is not replaced.");

export const resumeFailover = () =>
  resume(
    "failover",
    "automatic failover",
    "Failed primaries will be replaced automatically again.",
  );

export const pauseAutopilot = () =>
  pause(
    "autopilot",
    "the autopilot",
    "The autopilot starts no new steps. Running steps and automatic failovers continue.",
  );

export const resumeAutopilot = () =>
  resume("autopilot", "the autopilot", "The autopilot continues to carry out its plan.");

const CUTOVERS = {
  export:
    "Closes this cluster to writes, and copies the remaining changes. Once the export has " +
    "succeeded, switch your clients to the target. The slots stay closed until you open them.",
  pause:
    "Pauses writes on the source for ten minutes, and copies the remaining changes. " +
    "Once the import has succeeded, switch your clients before the pause expires.",
  statement:
    "The import cannot pause this source. Stop all clients that write to it before you " +
    "confirm, because their later writes would be lost.",
};

/** Resumes a halted export. Its dry run counts the keys of the target that it would overwrite. */
function exportResumption({ kind, phase }, action) {
  if (kind !== "export" || phase !== "halted") return false;
  const about =
    "Makes the target equal to this cluster again. What clients have written there is lost.";
  return {
    ...action("resume", "Resume", about),
    preview: ({ export: counts }) =>
      counts &&
      el(
        "p",
        `${counts.is_estimate ? "About " : ""}${plural(counts.keys_deleted, "key")} of the target `,
        `would be deleted, and ${plural(counts.keys_replaced, "key")} replaced.`,
      ),
    isDangerous: () => true,
    role: "admin",
  };
}

/** The cutover of an import from a server or of an export, once that is possible. */
function copyCutover({ id, kind, phase, request, import: source }, action) {
  const isOfServer = kind === "export" || request?.import?.source || request?.import?.sentinel;
  if (phase !== "following" || !isOfServer) return false;
  const isStopped = source?.is_pausable === false || source?.feed === "none";
  const about = CUTOVERS[kind === "export" ? kind : isStopped ? "statement" : "pause"];
  const choices = [
    ["", source?.feed === "none" ? "Yes, because the source reports no changes" : "No"],
    source?.feed !== "none" && ["yes", "Yes, while the writers wait"],
  ];
  return {
    ...action("cutover", "Cut over", about),
    fields: () => [field("Compare all values", select("verify", choices.filter(Boolean)))],
    request: ({ verify }) =>
      post(
        `/v1/operations/${id}/cutover`,
        isStopped || verify ? { writers_stopped: isStopped, verify: Boolean(verify) } : undefined,
      ),
    command: ({ verify }) =>
      ["operation", "cutover", id, isStopped && "--writers-stopped", verify && "--verify"].filter(
        Boolean,
      ),
    ...(isStopped && { confirmation: "The writers have stopped" }),
    role: "admin",
  };
}

/** What can be done to an operation that runs. */
export function steering(operation) {
  const { id, kind, migration, key_operation, is_cancellable } = operation;
  const action = (verb, label, about) => ({
    label,
    about,
    title: `${label.replace(" operation", "")} ${words(kind)} ${shortOperationID(id)}`,
    request: () => post(`/v1/operations/${id}/${verb}`),
    command: () => ["operation", verb, id],
    isDangerous: () => verb === "cancel",
  });
  return [
    copyCutover(operation, action),
    exportResumption(operation, action),
    migration &&
      migration.options.cutover !== "automatic" &&
      action("cutover", "Cut over", "Switches over to the target as soon as the copy is complete."),
    migration &&
      (migration.is_paused
        ? action("resume", "Resume", "Continues to move the remaining slots.")
        : action("pause", "Pause", "No more slots move until you resume the operation.")),
    key_operation &&
      (key_operation.is_paused
        ? { ...action("resume", "Resume", "Continues with the remaining keys."), role: "admin" }
        : action(
            "pause",
            "Pause",
            "No more keys are processed until an admin resumes the operation.",
          )),
    is_cancellable &&
      action("cancel", "Cancel operation", "Stops the operation. Finished steps are not undone."),
  ];
}

export const acknowledge = ({ id, kind, failover }) =>
  kind === "failover" &&
  failover &&
  !failover.is_acknowledged && {
    label: "Acknowledge",
    title: `Acknowledge failover ${shortOperationID(id)}`,
    about: "This and earlier failovers stop counting towards the shard's failover limit.",
    request: () => post(`/v1/failovers/${id}/acknowledge`),
    command: () => ["operation", "acknowledge", id],
  };
