// Forms a cluster of four blank nodes with the generated client, and makes the common changes.

import * as ember from "./ember-client";

declare const process: { argv: string[] };
declare function require(name: "assert"): { deepStrictEqual(a: unknown, b: unknown): void };
const expect = require("assert").deepStrictEqual;
const [basePath, bootstrapToken, ...addresses] = process.argv.slice(2);

let token = bootstrapToken;
const configuration = new ember.Configuration({ basePath, accessToken: () => token });
const access = new ember.AccessApi(configuration);
const backups = new ember.BackupsApi(configuration);
const cluster = new ember.ClusterApi(configuration);
const shards = new ember.ShardsApi(configuration);
const slots = new ember.SlotsApi(configuration);
const windows = new ember.MaintenanceWindowsApi(configuration);
const terms = (idempotencyKey: string) => ({ idempotencyKey, wait: "60s" });

function unexpected(reply: unknown): never {
  throw new Error(JSON.stringify(reply));
}

function succeeded(reply: ember.OperationOrDryRun): ember.Operation {
  return reply.object == "operation" && reply.state == "succeeded" ? reply : unexpected(reply);
}

async function awaitReplica(id: string) {
  const deadline = Date.now() + 60_000;
  while ((await shards.getShard({ id })).inSyncReplicaIds.length == 0) {
    if (Date.now() > deadline) throw new Error("the replica does not catch up");
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

async function form() {
  const bootstrapRequest = { addresses, replicasPerShard: 1 };
  succeeded(await cluster.bootstrapCluster({ bootstrapRequest, ...terms("form") }));
  await access.setUser({ name: "deploy", userRequest: { role: "admin" } });
  const made = await access.createToken({ tokenRequest: { name: "deploy", user: "deploy" } });
  token = (made.object == "token" && made.secret) || unexpected(made);
}

async function migrate(source: ember.Shard, target: ember.Shard) {
  const start = source.slots[0].start;
  const migrationRequest = { slots: [{ start, end: start + 99 }], targetShardId: target.id };
  const preview = await slots.startMigration({ migrationRequest, dryRun: true });
  if (preview.object != "dry_run") unexpected(preview);
  expect([preview.steps.length > 0, preview.blockers], [true, []]);
  expect((await shards.getShard({ id: target.id })).slotCount, 8192);
  const { id } = succeeded(await slots.startMigration({ migrationRequest, ...terms("move") }));
  expect((await slots.getMigration({ id })).migration?.slotsMoved, 100);
}

// The repetition is refused, because the shard has another primary by then.
async function failOver(shard: ember.Shard) {
  await awaitReplica(shard.id);
  const failoverRequest = { shardId: shard.id, expectedPrimaryId: shard.primaryId };
  const done = succeeded(await shards.startFailover({ failoverRequest, ...terms("failover") }));
  expect(done.failover?.primaryId, shard.replicaIds[0]);
  const problem = await shards.startFailover({ failoverRequest }).then(
    unexpected, async (error) => ember.ProblemFromJSON(await error.response.json()));
  expect(problem.code, "precondition_failed");
}

async function holdWindow(shard: ember.Shard) {
  await awaitReplica(shard.id);
  const maintenanceWindowRequest = { nodeIds: [shard.primaryId] };
  const held = await windows.startMaintenanceWindow({ maintenanceWindowRequest, wait: "60s" });
  if (held.object != "maintenance_window" || held.state != "granted") unexpected(held);
  expect((await windows.endMaintenanceWindow({ id: held.id })).object, "change_result");
  expect((await windows.getMaintenanceWindow({ id: held.id })).state, "ended");
}

async function backUp() {
  const { id } = succeeded(await backups.startBackup({ backupRequest: {}, ...terms("backup") }));
  expect((await backups.getBackup({ id })).state, "succeeded");
}

// The client must not send the fields that the second change leaves out.
async function changeSpec() {
  await cluster.updateSpec({ specChange: { shards: 2, preferredZones: ["a"] } });
  const spec = await cluster.updateSpec({ specChange: { repairWaitMs: 5_000 } });
  if (spec.object != "spec") unexpected(spec);
  expect([spec.shards, spec.preferredZones, spec.repairWaitMs], [2, ["a"], 5_000]);
}

async function main() {
  await form();
  const [source, target] = (await shards.listShards()).shards;
  await migrate(source, target);
  await failOver(source);
  await holdWindow(source);
  await backUp();
  await changeSpec();
}

main().catch(async (error) => {
  throw error.response ? new Error(await error.response.text()) : error;
});
