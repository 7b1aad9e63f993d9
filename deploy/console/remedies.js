// A finding has its remedy as requests. Here each becomes a button, or a link to a page. A button
// sends the finding's request with all its fields, and shows the finding's `emberctl` command. The
// tables only choose the texts, and how the dialog asks for confirmation.

import {
  acknowledge,
  actionButton,
  addNode,
  addressField,
  drain,
  ifUnchanged,
  rebalance,
  removeNode,
  replicate,
  resumeAutopilot,
  resumeFailover,
} from "./actions.js";
import { backUp, resetArchive, restore } from "./backup-actions.js";
import { el } from "./dom.js";
import { shortID } from "./format.js";
import { cluster } from "./model.js";
import { quoted } from "./shell.js";
import { applyPlan } from "./spec.js";
import { nodeName } from "./widgets.js";

/** Stands for the address of a node that is still to be added. */
const PLACEHOLDER = "HOST:PORT";

/** By method and path, with `*` for the id. Each gets the request, and describes its dialog. */
const DIALOGS = {
  "POST /v1/nodes": addNode,
  "DELETE /v1/nodes/*": ({ id }) => ({
    ...removeNode(id),
    label: "Remove if lost",
    confirmation: "Remove node",
  }),
  "PUT /v1/nodes/*/replication": ({ id }) => replicate(id === PLACEHOLDER ? null : id),
  "PATCH /v1/nodes/*": () => ({ label: "Change node" }),
  "POST /v1/drains": ({ body }) => drain({ id: body.node_id, address: nodeName(body.node_id) }),
  "POST /v1/failovers": ({ body }) => ({
    label: "Fail over",
    title: `Fail over shard ${shortID(body.shard_id)}${
      body.target_node_id ? ` to ${nodeName(body.target_node_id)}` : ""
    } (${body.mode})`,
    startsOperation: true,
    pin: ifUnchanged,
    isDangerous: () => body.mode !== "graceful",
  }),
  "POST /v1/failovers/*/acknowledge": ({ id }) =>
    acknowledge({ id, kind: "failover", failover: {} }),
  "POST /v1/operations/*/cancel": () => ({ label: "Cancel operation", isDangerous: () => true }),
  "PUT /v1/slots/assignments": () => ({ label: "Assign slots", pin: ifUnchanged }),
  "POST /v1/migrations": () => ({ label: "Move slots", startsOperation: true, pin: ifUnchanged }),
  "POST /v1/rebalances": () => rebalance(),
  "POST /v1/cluster/plan": applyPlan,
  "POST /v1/cluster/bootstrap": () => ({
    label: "Form cluster",
    startsOperation: true,
    worksWithoutLeader: true,
  }),
  "DELETE /v1/cluster/join": () => ({ label: "Cancel join", worksWithoutLeader: true }),
  "PATCH /v1/cluster/config": () => ({ label: "Change setting" }),
  "DELETE /v1/cluster/pauses/failover": resumeFailover,
  "DELETE /v1/cluster/pauses/autopilot": resumeAutopilot,
  // The dialog begins with the dry run, which tries the location from every node.
  "POST /v1/backups": ({ isDryRun }) => ({
    ...backUp(),
    ...(isDryRun && { label: "Test archive access", confirmation: "Back up now" }),
  }),
  "POST /v1/archive/reset": resetArchive,
  "POST /v1/shard_recoveries": () => ({
    label: "Recover if lost",
    confirmation: "Recover shard",
    startsOperation: true,
  }),
  "POST /v1/restores": () => ({
    label: "Restore",
    role: "admin",
    startsOperation: true,
    preview: restore().preview,
  }),
  "DELETE /v1/set_aside/*": () => ({
    label: "Delete permanently",
    worksWithoutLeader: true,
    role: "admin",
  }),
  "DELETE /v1/cluster/findings/*": () => ({ label: "Dismiss", role: "admin" }),
};

/** The same for requests that only read. Each returns a label and a page. */
const PAGES = {
  "GET /v1/cluster/plan": () => ["See the plan", "spec"],
  "GET /v1/cluster/spec": () => ["See the spec", "spec"],
  "GET /v1/nodes": () => ["See the nodes", "nodes"],
  "GET /v1/latency": () => ["Find the cause", "latency"],
  "GET /v1/raft": () => ["See the nodes", "nodes"],
  "GET /v1/maintenance_windows/*": ({ id }) => ["See the maintenance window", `operations/${id}`],
  "GET /v1/operations/*": ({ id }) => ["See the operation", `operations/${id}`],
  "GET /v1/shards/*/failover_preview": ({ id }) => ["See the shard", `shards/${id}`],
  "GET /v1/shards/*/replication": ({ id }) => ["See the shard", `shards/${id}`],
  "GET /v1/archive": () => ["See the archive", "backups"],
  "GET /v1/backups": () => ["See the backups", "backups"],
  "GET /v1/backup_schedules": () => ["See the schedules", "backups"],
  "GET /readyz": ({ node_id }) => ["See the node's checks", `nodes/${node_id}`],
};

/** The part of an action that says what it sends. Its form asks only for a placeholder. */
function sending({ method, path, body, isDryRun }, command) {
  const hasPlaceholder = path.includes(PLACEHOLDER) || body?.address === PLACEHOLDER;
  return {
    fields: () => hasPlaceholder && addressField(),
    request: ({ address }) => ({
      method,
      path: path.replace(PLACEHOLDER, () => encodeURIComponent(address)),
      body: body?.address === PLACEHOLDER ? { ...body, address } : body,
    }),
    // After a dry run, the dialog offers the real change, so the finding's command does not fit.
    ...(!isDryRun && {
      commandLine: ({ address }) => command.replace(PLACEHOLDER, () => quoted(address)),
    }),
  };
}

/** A button or a link; nothing if the console cannot send the request. `about` is the remedy. */
export function remedyControl({ method, path: target, body, node_id, emberctl_command }, about) {
  const { pathname: bare, searchParams: query } = new URL(target, location.origin);
  const isDryRun = query.has("dry_run");
  // The dialog makes its own dry run, and the console follows an operation on its page.
  for (const name of ["dry_run", "wait"]) query.delete(name);
  const path = query.size > 0 ? `${bare}?${query}` : bare;
  const id = bare.split("/")[3];
  const patterns = [bare, bare.replace(`/${id}`, "/*"), bare.replace(/[^/]+$/, "*")];
  const names = patterns.map((one) => `${method} ${one}`);
  const lookUp = (table) => names.map((name) => table[name]).find(Boolean);
  const request = { method, path, body: body && JSON.parse(body), id, node_id, isDryRun };
  if (method === "GET") {
    const [label, page] = lookUp(PAGES)?.(request) ?? [];
    return page && el("a.button", { key: page, href: `#/${page}` }, label);
  }
  // The page talks only to its own node.
  if (node_id && node_id !== cluster.summary.node_id) return null;
  return actionButton({
    label: "Apply remedy",
    about,
    ...lookUp(DIALOGS)?.(request),
    ...sending(request, emberctl_command),
  });
}
