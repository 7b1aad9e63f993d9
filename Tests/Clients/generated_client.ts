// Drives four blank nodes with the generated client; test_contract.py runs it.

import * as ember from "./ember-client";

declare const process: { argv: string[] };
declare function require(name: "assert"): { deepStrictEqual(a: unknown, b: unknown): void };
const expect = require("assert").deepStrictEqual;
const [basePath, bootstrapToken, ...addresses] = process.argv.slice(2);

const connect = (accessToken: string) => new ember.Configuration({ basePath, accessToken });
const terms = (idempotencyKey: string) => ({ idempotencyKey, wait: "60s" });
const refusal = (call: Promise<unknown>) => call.catch((error) => error.response.status);

async function run(call: Promise<ember.Operation | ember.Plan>) {
  const job = await call.catch(async (error) => {
    throw error.response ? new Error(await error.response.text()) : error;
  });
  expect(job.object == "operation" ? job.state : job, "succeeded");
}

async function main() {
  const admin = connect(bootstrapToken);
  const bootstrapRequest = { nodes: addresses, replicasPerShard: 1 };
  await run(new ember.ClusterApi(admin).bootstrapCluster({ bootstrapRequest, ...terms("form") }));
  expect(await refusal(new ember.ShardsApi(connect("wrong")).listShards()), 401);

  const access = new ember.AccessApi(admin);
  await access.setUser({ name: "deploy", userRequest: { role: "operator" } });
  const made = await access.createToken({ tokenRequest: { name: "deploy", user: "deploy" } });
  const operator = connect((made.object == "token_result" && made.secret) || "");
  const shards = new ember.ShardsApi(operator);
  const slots = new ember.SlotsApi(operator);
  const slotCounts = async () => (await shards.listShards()).shards.map((s) => s.slotCount).sort();
  expect(await slotCounts(), [8192, 8192]);

  const [source, target] = (await shards.listShards()).shards;
  const start = source.slots[0].start;
  const migrationRequest = { slots: [{ start, end: start + 999 }], targetShardId: target.id };
  await run(slots.startMigration({ migrationRequest, ...terms("move") }));
  expect(await slotCounts(), [7192, 9192]);

  const plan = (await slots.startRebalance({ rebalanceRequest: {}, dryRun: true })) as ember.Plan;
  expect([plan.plan.length > 0, plan.blockers], [true, []]);
  expect(await slotCounts(), [7192, 9192]);
  const rebalanceRequest = { plan: plan.plan, basedOnRevision: plan.basedOnRevision };
  await run(slots.startRebalance({ rebalanceRequest, ...terms("rebalance") }));
  expect(await slotCounts(), [8192, 8192]);

  const deadline = Date.now() + 60_000;
  while ((await shards.getShard({ id: source.id })).inSyncReplicaIds.length == 0) {
    if (Date.now() > deadline) throw new Error("the replica does not catch up");
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  const failoverRequest = { shardId: source.id, expectedPrimaryId: source.primaryId };
  await run(shards.startFailover({ failoverRequest, ...terms("failover") }));
  expect((await shards.getShard({ id: source.id })).primaryId, source.replicaIds[0]);
  expect(await refusal(shards.startFailover({ failoverRequest })), 412);
}

main();
