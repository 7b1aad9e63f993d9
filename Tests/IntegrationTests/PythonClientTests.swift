import Foundation
import TestKit
import Testing

extension RealProcesses {
    @Suite(.sharedCluster(shards: 3)) struct PythonClient {
        @Test func `redis-py sets and gets ten thousand keys, pipelined and not`() async throws {
            let clients = try await SharedCluster.emptied()
            let script = try await run(
                [Environment.python, "-c", Self.tenThousandKeys, "\(clients[0].port)"])
            #expect(script.succeeded, "\(script)")
            print(script.line)
            var keys = 0
            for client in clients { keys += Int(try await client.redis("dbsize")) ?? 0 }
            #expect(keys == 20_000)
        }

        @Test func `redis-py's transactions are atomic, and see other writers`() async throws {
            let clients = try await SharedCluster.emptied()
            let script = try await run(
                [Environment.python, "-c", Self.transactions, "\(clients[0].port)"])
            #expect(script.succeeded, "\(script)")
            #expect(script.line == "200 increments")
        }

        @Test func `redis-py and glide work with replicas`()
            async throws
        {
            try await withReplicas { nodes in
                for text in [Self.glideTransactions, Self.replicas] {
                    let script = try await run(
                        [Environment.python, "-c", text, "\(nodes[0].client.port)"])
                    #expect(script.succeeded, "\(script)")
                }
            }
        }

        @Test func `a generated client assigns slots, adds a node and applies a plan`() async throws
        {
            try await withNodes(2) { nodes in
                let client = nodes[0].client
                try await withFolder { folder in
                    let python = try Environment.python
                    let tools = URL(fileURLWithPath: python).deletingLastPathComponent().path
                    let path = Environment.forChildren["PATH"] ?? "/usr/bin:/bin"
                    let generated = try await run(
                        [
                            tools + "/openapi-python-client", "generate", "--meta", "none",
                            "--path", Repository.root + "/openapi/openapi.json",
                            "--output-path", folder + "/ember_client", "--fail-on-warning",
                        ],
                        environment: ["PATH": tools + ":" + path])
                    #expect(generated.succeeded, "\(generated)")
                    let script = try await run(
                        [
                            python, "-c", Self.listsAndAssigns, "\(client.httpPort)",
                            nodes[1].client.address,
                        ], in: folder)
                    #expect(script.succeeded, "\(script)")
                    #expect(script.line == "1 node, 16384 slots")
                }
                try await Cluster.wait(nodes.map(\.client), "--healthy")
                #expect(try await client.redisCluster("set", "foo", "bar") == "OK")
            }
        }

        static let tenThousandKeys = """
            import sys, time
            from redis.cluster import RedisCluster

            def timed(name, work):
                start = time.monotonic()
                work()
                print(f"{name}: {time.monotonic() - start:.2f} s")

            client = RedisCluster(host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True)
            assert len(client.get_primaries()) == 3, client.get_nodes()
            numbers = range(10_000)

            def set_plain():
                for i in numbers:
                    assert client.set(f"plain:{i}", f"value {i}") is True

            def get_plain():
                for i in numbers:
                    assert client.get(f"plain:{i}") == f"value {i}"

            def pipelined(client, command, expected):
                for start in range(0, len(numbers), 500):
                    batch = numbers[start:start + 500]
                    pipeline = client.pipeline()
                    for i in batch:
                        command(pipeline, i)
                    assert pipeline.execute() == [expected(i) for i in batch]

            def set_pipelined():
                pipelined(client, lambda p, i: p.set(f"piped:{i}", f"value {i}"), lambda i: True)

            def get_pipelined():
                third = RedisCluster(
                    host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True, protocol=3)
                pipelined(third, lambda p, i: p.get(f"piped:{i}"), lambda i: f"value {i}")

            timed("set", set_plain)
            timed("get", get_plain)
            timed("set, pipelined", set_pipelined)
            timed("get, pipelined, RESP3", get_pipelined)
            """

        static let transactions = """
            import sys, threading
            from redis.cluster import RedisCluster
            from redis.exceptions import WatchError

            def connect(protocol):
                return RedisCluster(
                    host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True,
                    protocol=protocol)

            for protocol in (2, 3):
                client = connect(protocol)
                with client.pipeline(transaction=True) as pipeline:
                    pipeline.set("{t}a", 1).incr("{t}a").get("{t}a").get("{t}none")
                    assert pipeline.execute() == ["OK", 2, "2", None]
                with client.pipeline(transaction=True) as pipeline:
                    pipeline.watch("{t}a")
                    value = int(pipeline.get("{t}a"))
                    client.set("{t}a", 7)
                    pipeline.multi()
                    pipeline.set("{t}a", value + 1)
                    try:
                        pipeline.execute()
                        raise AssertionError("the watched key had changed")
                    except WatchError:
                        pass
                assert client.get("{t}a") == "7"

            def increment(pipeline):
                value = int(pipeline.get("{t}n") or 0)
                pipeline.multi()
                pipeline.set("{t}n", value + 1)

            def count():
                client = connect(3)
                for _ in range(50):
                    client.transaction(increment, "{t}n")

            threads = [threading.Thread(target=count) for _ in range(4)]
            for thread in threads: thread.start()
            for thread in threads: thread.join()
            print(client.get("{t}n"), "increments")
            """

        static let replicas = """
            import sys, time
            from redis.cluster import LoadBalancingStrategy, RedisCluster

            client = RedisCluster(
                host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True,
                load_balancing_strategy=LoadBalancingStrategy.ROUND_ROBIN_REPLICAS)
            assert len(client.get_replicas()) == 3, client.get_nodes()
            primary = client.get_node_from_key("n")
            replica = client.get_node_from_key("n", replica=True)
            assert client.incr("n") == 1
            assert primary.redis_connection.wait(1, 30_000) == 1
            assert client.get("n") == "1"
            assert replica.redis_connection.get("n") == "1"
            assert list(client.cluster_replicas(client.cluster_myid(primary))) == [replica.name]

            assert client.cluster_failover(replica)
            count = 1
            while client.get_node_from_key("n").name != replica.name:
                count += 1
                assert client.incr("n") == count
                time.sleep(0.01)
            """

        static let glideTransactions = """
            import asyncio, sys
            from glide import (
                ClusterBatch, GlideClusterClient, GlideClusterClientConfiguration, NodeAddress,
                AdvancedGlideClusterClientConfiguration as Advanced)

            async def main():
                settings = GlideClusterClientConfiguration(
                    [NodeAddress("127.0.0.1", int(sys.argv[1]))], request_timeout=30_000,
                    advanced_config=Advanced(connection_timeout=30_000))
                client, other = [await GlideClusterClient.create(settings) for _ in range(2)]
                batch = ClusterBatch(is_atomic=True).set("{t}a", "1").incr("{t}a").get("{t}b")
                assert await client.exec(batch, raise_on_error=True) == ["OK", 2, None]
                await client.watch(["{t}a"])
                await other.set("{t}a", "7")
                assert await client.exec(batch, raise_on_error=True) is None
                assert await client.get("{t}a") == b"7"
                for connection in (client, other):
                    await connection.close()

            asyncio.run(main())
            """

        static let listsAndAssigns = """
            import sys
            from ember_client import Client
            from ember_client.api.nodes import add_node, get_node, list_nodes
            from ember_client.api.slots import assign_slots, list_slots, start_rebalance
            from ember_client.models import (
                NodeAdditionRequest, RebalanceRequest, SlotAssignment, SlotAssignments, SlotRange)

            with Client(base_url=f"http://127.0.0.1:{sys.argv[1]}") as client:
                nodes = list_nodes.sync(client=client).nodes
                assert nodes[0].is_self and nodes[0].slot_count == 0, nodes
                body = SlotAssignments(assignments=[SlotAssignment(
                    shard_id=nodes[0].shard_id,
                    slots=[SlotRange(start=0, end=16381), "16382", 16383])])
                reply = assign_slots.sync_detailed(client=client, body=body)
                assert reply.status_code == 200, reply.content
                assert reply.parsed.slots_assigned == 16384, reply.parsed
                slots = list_slots.sync(client=client)
                assert [(r.start, r.end) for r in slots.ranges] == [(0, 16383)], slots

                body = NodeAdditionRequest(address=sys.argv[2])
                assert add_node.sync(client=client, body=body, wait="30s").state == "succeeded"
                plan = start_rebalance.sync(client=client, body=RebalanceRequest(), dry_run=True)
                body = RebalanceRequest(steps=plan.steps, based_on_revision=plan.based_on_revision)
                done = start_rebalance.sync(client=client, body=body, wait="60s")
                assert (done.kind, done.state) == ("rebalance", "succeeded"), done
                assert done.request.rebalance.steps == plan.steps, done
                assert get_node.sync("self", client=client).slot_count == 8192
                print(f"{len(nodes)} node, {slots.slots_assigned} slots")
            """
    }
}
