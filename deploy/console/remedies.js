// A finding has its remedy as requests. Here each becomes a button, or a link to a page.

import {
  acknowledge,
  actionButton,
  addNode,
  drain,
  failOver,
  moveSlots,
  rebalance,
  removeNode,
  replicate,
  resumeAutopilot,
  resumeFailover,
} from "./actions.js";
import { backUp, resetArchive, restore } from "./backup-actions.js";
import { el } from "./dom.js";
import { cluster } from "./model.js";
import { applyPlan } from "./spec.js";
import { nodeName } from "./widgets.js";

/** Stands for the address of a node that is still to be added. */
const PLACEHOLDER = "HOST:PORT";

/** An action that sends the request as it is. */
const verbatim = (label, { method, path, body }, about, command) => ({
  label,
  about,
  request: () => ({ method, path, body }),
  command: command && (() => command),
});

/** By method and path, with `*` for the id. Each gets the request, and returns an action. */
const ACTIONS = {
  "POST /v1/nodes": addNode,
  "DELETE /v1/nodes/*": ({ id }) => ({
    ...removeNode(id),
    label: "Remove if lost",
    confirmation: "Remove node",
  }),
  "PUT /v1/nodes/*/replication": ({ id, body }) =>
    replicate(id === PLACEHOLDER ? null : id, body.primary_id),
  "PATCH /v1/nodes/*": (request, about) =>
    verbatim("Change node", request, about, [
      ...["node", "set", nodeName(request.id)],
      ...Object.entries(request.body).flatMap(([name, value]) =>
        name === "is_leaving" ? ["--leaving"] : [`--${name.replaceAll("_", "-")}`, value],
      ),
    ]),
  "POST /v1/drains": ({ body }) => drain({ id: body.node_id, address: nodeName(body.node_id) }),
  "POST /v1/failovers": ({ body }) =>
    cluster.shards.has(body.shard_id) &&
    failOver(cluster.shards.get(body.shard_id), null, body.mode),
  "POST /v1/failovers/*/acknowledge": ({ id }) =>
    acknowledge({ id, kind: "failover", failover: {} }),
  "POST /v1/operations/*/cancel": (request, about) => ({
    ...verbatim("Cancel operation", request, about, ["operation", "cancel", request.id]),
    isDangerous: () => true,
  }),
  "POST /v1/migrations": ({ body }) =>
    moveSlots(
      body.slots.map((slot) => ({ start: slot, end: slot })),
      body.target_shard_id,
    ),
  "POST /v1/rebalances": ({ body }) => rebalance(body.strategy),
  "POST /v1/cluster/plan": applyPlan,
  "POST /v1/cluster/bootstrap": (request, about) => ({
    ...verbatim("Form cluster", request, about, [...["cluster", "create"], ...request.body.addresses]),
    startsOperation: true,
    worksWithoutLeader: true,
  }),
  "PATCH /v1/cluster/config": (request, about) =>
    verbatim("Change setting", request, about, [
      ...["config", "set"],
      ...Object.entries(request.body).map(([name, value]) => `${name}=${value}`),
    ]),
  "DELETE /v1/cluster/pauses/failover": resumeFailover,
  "DELETE /v1/cluster/pauses/autopilot": resumeAutopilot,
  // The dialog begins with the dry run, which tries the location from every node.
  "POST /v1/backups": ({ path }) => ({
    ...backUp(),
    ...(path.includes("dry_run") && { label: "Test archive access", confirmation: "Back up now" }),
  }),
  "POST /v1/archive/reset": resetArchive,
  "POST /v1/shard_recoveries": (request, about) => ({
    ...verbatim("Recover if lost", request, about, ["recover", "shard", ...request.body.shard_ids]),
    confirmation: "Recover shard",
    startsOperation: true,
  }),
  "POST /v1/restores": (request, about) => ({
    ...verbatim("Restore", request, about, [
      "restore",
      ...Object.entries(request.body).flatMap(([name, value]) => [
        `--${name.replaceAll("_", "-")}`,
        `${value}`,
      ]),
    ]),
    role: "admin",
    startsOperation: true,
    preview: restore().preview,
  }),
  "DELETE /v1/set_aside/*": (request, about) => ({
    ...verbatim("Delete permanently", request, about, [
      ...["set-aside", "delete"],
      ...[nodeName(request.path.split("node_id=").pop()), request.id],
    ]),
    worksWithoutLeader: true,
    role: "admin",
  }),
  "DELETE /v1/slots/closures": (request, about) => ({
    ...verbatim("Open slots", request, about, ["slots", "open", request.path.split("=").pop()]),
    role: "admin",
  }),
  "DELETE /v1/cluster/findings/*": (request, about) => ({
    ...verbatim("Dismiss", request, about, ["findings", "dismiss", request.path.split("/").pop()]),
    role: "admin",
  }),
};

/** The same for requests that only read. Each returns a label and a page. */
const PAGES = {
  "GET /v1/cluster/plan": () => ["See the plan", "spec"],
  "GET /v1/cluster/spec": () => ["See the spec", "spec"],
  "GET /v1/nodes": () => ["See the nodes", "nodes"],
  "GET /v1/latency": () => ["Find the cause", "latency"],
  "GET /v1/raft": () => ["See the nodes", "nodes"],
  "GET /v1/maintenance_windows": () => ["See the maintenance windows", "maintenance"],
  "GET /v1/maintenance_windows/*": ({ id }) => ["See the maintenance window", `operations/${id}`],
  "GET /v1/operations/*": ({ id }) => ["See the operation", `operations/${id}`],
  "GET /v1/shards/*/failover_preview": ({ id }) => ["See the shard", `shards/${id}`],
  "GET /v1/shards/*/replication": ({ id }) => ["See the shard", `shards/${id}`],
  "GET /v1/archive": () => ["See the archive", "backups"],
  "GET /v1/backups": () => ["See the backups", "backups"],
  "GET /v1/backup_schedules": () => ["See the schedules", "backups"],
  "GET /readyz": ({ node_id }) => ["See the node's checks", `nodes/${node_id}`],
};

/** A button or a link; nothing if the console cannot send the request. `about` is the remedy. */
export function remedyControl({ method, path: target, body, node_id }, about) {
  // The console follows an operation on its page, so it does not wait for the reply.
  const path = target.replace(/\?wait=\w+$/, "");
  const [bare] = path.split("?");
  const id = bare.split("/")[3];
  const patterns = [bare, bare.replace(`/${id}`, "/*"), bare.replace(/[^/]+$/, "*")];
  const names = patterns.map((one) => `${method} ${one}`);
  const lookUp = (table) => names.map((name) => table[name]).find(Boolean);
  const request = { method, path, body: body && JSON.parse(body), id, node_id };
  if (method === "GET") {
    const [label, page] = lookUp(PAGES)?.(request) ?? [];
    return page && el("a.button", { key: page, href: `#/${page}` }, label);
  }
  // The page talks only to its own node.
  if (node_id && node_id !== cluster.summary.node_id) return null;
  const action = lookUp(ACTIONS);
  return actionButton(action ? action(request, about) : verbatim("Apply remedy", request, about));
}
