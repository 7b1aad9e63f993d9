import ClusterService
import Dispatch
import EmberCluster
import HostSystem
import Keyspace
import NIOCore
import Synchronization
import Testing

@testable import RESPAdapter

/// The counters of connections, and what the API gets from them.
@Suite struct ClientReportTests {
    private let ok = "+OK\r\n"

    private func client(named name: String, at node: TestNode) async throws -> RESPClient {
        let client = try await node.client()
        try await client.expect("CLIENT", "SETNAME", name, is: ok)
        return client
    }

    private func filter(name: String) -> ClientFilter {
        var filter = ClientFilter()
        filter.name = name
        return filter
    }

    private func info(named name: String, at node: TestNode) throws -> ClientInfo {
        try #require(node.server.context.registry.clients.first { $0.groupKey.name == name })
    }

    /// The time at which the period with this number has just begun.
    private func start(of period: Int64) -> Instant { Instant(nanoseconds: period << 32) }

    // MARK: Counters

    @Test func `CLIENT LIST has the commands and the bytes of each connection`() async throws {
        try await withNode { node, client in
            let other = try await node.client()
            try await other.send("PING\r\nSET k value\r\n")
            #expect(try await [other.reply(), other.reply()] == ["+PONG\r\n", ok])
            try await client.expectInline(
                "CLIENT LIST", shows: " tot-net-in=19 tot-net-out=12 tot-cmds=2\n")
        }
    }

    @Test func `CLIENT LIST shows what waits in memory for a connection`() async throws {
        try await withNode { node, client in
            try await client.expect("SET", "k", String(repeating: "v", count: 1 << 20), is: ok)
            let other = try await self.client(named: "other", at: node)
            let info = try info(named: "other", at: node)
            try await other.expect("MULTI", is: ok)
            try await other.expect("SET", "a", "b", is: "+QUEUED\r\n")
            #expect(!info.line(at: NodeClock.now()).contains(" multi-mem=0 "))
            try await other.expect("DISCARD", is: ok)

            try await other.stopReading()
            try await other.send(String(repeating: "GET k\r\n", count: 64))
            try await client.wait { info.line(at: NodeClock.now()).contains(" events=rw ") }
            let line = info.line(at: NodeClock.now())
            #expect(!line.contains(" omem=0 ") && !line.contains(" qbuf=0 "), "\(line)")
            try await other.read()
            for _ in 0..<64 { _ = try await other.reply() }
            try await client.wait { info.line(at: NodeClock.now()).contains(" omem=0 tot-mem=0 ") }
        }
    }

    @Test func `the recent load covers three periods, and the totals stay`() {
        let meter = ClientMeter()
        for (period, count) in [(10, 1), (11, 20), (12, 300), (12, 4_000)] {
            meter.advance(to: start(of: Int64(period)))
            meter.addCommands(count, nanoseconds: 0)
        }
        let recent = meter.recent
        let sums = (12...15).map { recent.sum(at: start(of: $0)).commands }
        #expect(sums == [4_321, 4_320, 4_300, 0])
        meter.advance(to: start(of: 99))
        meter.addCommands(5, nanoseconds: 0)
        let counts = [meter.recent.sum(at: start(of: 99)).commands, meter.totals.commands]
        #expect(counts == [5, 4_326])
        #expect(RecentLoad.seconds(at: start(of: 99)) == Double(1 << 33) / 1e9)
    }

    @Test func `closed connections take a limited number of groups, and old ones make room`() {
        var closed = ClosedLoads()
        func close(_ name: String, in period: Int64) {
            let key = ClientGroup.Key(host: "h", name: name, user: "u")
            closed.add(RecentLoad(), of: key, at: start(of: period))
        }
        for number in 0...ClosedLoads.groupLimit { close("\(number)", in: 10) }
        #expect(closed.groups.count == ClosedLoads.groupLimit)
        close("0", in: 12)
        close("new", in: 13)
        #expect(closed.groups.keys.map(\.name).sorted() == ["0", "new"])
    }

    // MARK: Reports

    @Test func `each order puts its own culprit first`() async throws {
        try await withNode { node, _ in
            var clients: [String: RESPClient] = [:]
            for name in ["flood", "large", "script", "leak", "leak", "leak"] {
                clients[name] = try await client(named: name, at: node)
            }
            try await clients["flood"]?.send(String(repeating: "PING\r\n", count: 100))
            for _ in 0..<100 { _ = try await clients["flood"]?.reply() }
            _ = try await clients["large"]?.ask("ECHO", String(repeating: "v", count: 10_000))
            _ = try await clients["script"]?.ask("EVAL", "for i = 1, 2e7 do end", "0")

            let registry = node.server.context.registry
            // A slow machine may have taken longer than the rates cover.
            let flood = try info(named: "flood", at: node)
            let now = start(of: flood.meter.recent.period)
            func first(by order: ClientQuery.Order) -> String? {
                registry.busiestGroups(by: order, limit: 1, at: now).first?.key.name
            }
            let orders: [ClientQuery.Order] = [.commands, .bytes, .time, .connections]
            #expect(orders.map(first) == ["flood", "large", "script", "leak"])
            let report = registry.report(for: ClientQuery(order: .age, count: 2))
            #expect(report.connectionCount == 7)
            #expect(report.connections.map(\.key.name) == ["", "flood"])
            #expect(report.connections.last?.lastCommand == "ping")
        }
    }

    @Test func `a client that connects for each request shows in its group`() async throws {
        try await withNode { node, client in
            for _ in 0..<5 { try await self.client(named: "cron", at: node).close() }
            try await client.wait { node.server.connections == 1 }
            let registry = node.server.context.registry
            let now = NodeClock.now()
            let query = ClientQuery(
                filter(name: "cron"), groupedBy: [.host], order: .commands, count: 5)
            let group = try #require(registry.report(for: query, at: now).groups.first)
            #expect(group.key == ClientGroup.Key(host: "127.0.0.1", name: "", user: ""))
            #expect(group.usage.connectionCount == 0)
            #expect(group.usage.commandsPerSecond == 5 / RecentLoad.seconds(at: now))
            #expect(group.usage.disconnectsPerSecond == group.usage.commandsPerSecond)
            #expect(registry.report(for: query, at: now.advanced(by: .seconds(13))).groups == [])
        }
    }

    @Test func `subscribers and blocked clients are never idle`() async throws {
        try await withNode { node, client in
            let subscriber = try await self.client(named: "subscriber", at: node)
            _ = try await subscriber.ask("SUBSCRIBE", "news")
            let blocked = try await self.client(named: "blocked", at: node)
            try await blocked.send("BLPOP list 0\r\n")
            try await client.wait { node.server.blockedConnections == 1 }
            let registry = node.server.context.registry
            let later = NodeClock.now().advanced(by: .seconds(11))
            var query = ClientQuery(groupedBy: [.user], order: .connections, count: 5)
            let usage = registry.report(for: query, at: later).groups.first?.usage
            #expect([usage?.connectionCount, usage?.idleCount] == [3, 1])
            query.filter.idleMin = .seconds(10)
            #expect(registry.report(for: query, at: later).connectionCount == 1)
        }
    }

    @Test func `the wait for a partition is no execution time of a client`() async throws {
        try await withNode { node, _ in
            let victim = try await client(named: "victim", at: node)
            let info = try info(named: "victim", at: node)
            let before = info.meter.totals
            let partitions = 0..<node.keyspace.layout.partitionCount
            for index in partitions { _ = node.keyspace.partitions.lock(index) }
            victim.pour("GET k\r\n")
            try? await Task.sleep(for: .seconds(1))
            for index in partitions { node.keyspace.partitions.unlock(index) }
            #expect(try await victim.reply() == "$-1\r\n")
            #expect(info.meter.totals.commands == before.commands + 1)
            #expect(info.meter.totals.nanoseconds - before.nanoseconds < 500_000_000)
        }
    }

    // MARK: Closing

    @Test func `a filter closes its connections on all threads, and no others`() async throws {
        try await withNode(configure: { $0.threads = 2 }) { node, client in
            var leaked: [RESPClient] = []
            for _ in 0..<150 { leaked.append(try await self.client(named: "leak", at: node)) }
            let result = await node.server.context.registry.close(filter(name: "leak"))
            #expect(result.closedCount + result.pendingCount == 150)
            for other in leaked { try await other.waitForClose() }
            try await client.wait { node.server.connections == 1 }
        }
    }

    @Test func `a connection that has sent a command meanwhile is not closed as idle`() async throws
    {
        try await withNode { node, client in
            let chosenAt = NodeClock.now()
            try await client.expect("CLIENT", "SETNAME", "awake", is: ok)
            let progress = ConnectionRegistry.close(
                [try info(named: "awake", at: node)], ifIdleFor: .zero, at: chosenAt)
            try await client.wait { progress.sparedCount == 1 }
        }
    }

    @Test func `a stuck I/O thread delays only the closing itself`() async throws {
        try await withNode { node, _ in
            let other = try await client(named: "other", at: node)
            let registry = node.server.context.registry
            let resumed = DispatchSemaphore(value: 0)
            try info(named: "other", at: node).channel.eventLoop.execute { resumed.wait() }
            #expect(registry.report(for: ClientQuery(order: .time, count: 5)).connectionCount == 2)
            #expect(await registry.close(filter(name: "other")) == ClosedClients(pendingCount: 1))
            resumed.signal()
            try await other.waitForClose()
        }
    }
}
