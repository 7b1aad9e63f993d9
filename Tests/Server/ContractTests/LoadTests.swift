import ClusterService
import EmberCluster
import Glibc
@testable import HTTPAdapter
import HTTPServer
import HostSystem
import Synchronization
import TestKit
import Testing

/// A thread for reads that is busy until it is released.
final class HeldExecutor: TaskExecutor {
    /// Nil when it is released.
    private let jobs = Mutex<[UnownedJob]?>([])

    var heldCount: Int { jobs.withLock { $0?.count ?? 0 } }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        if jobs.withLock({ $0?.append(job) }) == nil { run(job) }
    }

    func hold() { jobs.withLock { $0 = $0 ?? [] } }

    func release() {
        for job in jobs.withLock({ $0.take() }) ?? [] { run(job) }
    }

    /// As `release`, but the held jobs run one after the other, as on the real thread.
    func releaseInTurn() {
        pthread_detach(
            startThread {
                while let job = self.takeFirstOrRelease() {
                    job.runSynchronously(on: self.asUnownedTaskExecutor())
                }
            })
    }

    private func takeFirstOrRelease() -> UnownedJob? {
        jobs.withLock { jobs in
            if jobs?.isEmpty == true { jobs = nil }
            return jobs?.removeFirst()
        }
    }

    private func run(_ job: UnownedJob) {
        pthread_detach(startThread { job.runSynchronously(on: self.asUnownedTaskExecutor()) })
    }
}

/// Readers cannot block changes, and waiting requests cannot lock out a higher role.
@Suite(.serialized) struct LoadTests {
    private static let change = Request.patch("/v1/cluster/config", #"{"max_lag_ms": 5000}"#)

    @Test func `every read runs on the thread for reads, and a change does not wait for it`()
        async throws
    {
        let direct = ["getMetrics", "getNodeMetrics", "getIdentity", "getShardRDB", "getKeySlot"]
        let reads = try Contract.load().operations.filter {
            $0.method == "GET" && $0.definition["x-ember-role"]?.string != "anybody"
                && !direct.contains($0.id)
        }
        let executor = HeldExecutor()
        try await RunningAPI.run(configure: { $0.readExecutor = executor }) { api in
            try await withThrowingTaskGroup(of: Reply.self) { group in
                defer { executor.release() }
                for (position, read) in reads.enumerated() {
                    let exchange = try #require(
                        Exchanges.all.first { $0.operation == read.id && $0.status == 200 })
                    // Any parameter keeps the server from sending a reply that it has at hand.
                    let target = exchange.request.target.prefix { $0 != "?" } + "?duration=1ms"
                    group.addTask { try await api.send(.get(String(target))) }
                    try await eventually("\(read.id) waits") { executor.heldCount > position }
                }
                #expect(try await api.send(Self.change).status == 200)
                let unhindered = [
                    "/livez", "/readyz", "/role/leader", "/metrics", "/v1/nodes/self/metrics",
                    "/v1/keyslot?key=a",
                ]
                for path in unhindered {
                    #expect(try await api.send(.get(path)).status == 200, "\(path)")
                }
                executor.release()
                try await group.waitForAll()
            }
        }
    }

    @Test(arguments: ["/v1/cluster", "/v1/topology", "/v1/nodes", "/v1/shards", "/v1/slots"])
    func `the server's threads send a prepared reply, but never render one`(path: String)
        async throws
    {
        let executor = HeldExecutor()
        try await RunningAPI.run(configure: { $0.readExecutor = executor }) { api in
            async let first = api.send(.get(path))
            defer { executor.release() }
            try await eventually { executor.heldCount == 1 }
            executor.release()
            let body = try await first.body
            executor.hold()
            #expect(try await api.send(.get(path)).body == body)
        }
    }

    @Test func `a dry run is planned on the thread for reads`() async throws {
        let executor = HeldExecutor()
        try await RunningAPI.run(configure: { $0.readExecutor = executor }) { api in
            async let plan = api.send(
                .patch("/v1/cluster/config?dry_run=true", #"{"max_lag_ms": 6000}"#))
            defer { executor.release() }
            try await eventually { executor.heldCount == 1 }
            #expect(try await api.send(Self.change).status == 200)
            executor.release()
            let status = try await plan.status
            #expect(status == 200)
        }
    }

    @Test(arguments: [false, true])
    func `a scrape has a thread of its own, and delays no probe, read or change`(isPublic: Bool)
        async throws
    {
        let executor = HeldExecutor()
        try await RunningAPI.run(
            hasPublicMetrics: isPublic, configure: { $0.monitoringExecutor = executor }
        ) { api in
            async let scrape = api.send(.get("/metrics"))
            defer { executor.release() }
            // The other job tracks the findings.
            try await eventually { executor.heldCount == 2 }
            for request in [.get("/livez"), .get("/readyz"), .get("/v1/topology"), Self.change] {
                #expect(try await api.send(request).status == 200, "\(request.target)")
            }
            executor.release()
            let text = try await scrape.text
            #expect(text.contains("ember_http_requests_suspended 0\n"))
        }
    }

    @Test func `a read that another node forwards runs on the thread for reads`() async throws {
        let executor = HeldExecutor()
        try await RunningAPI.run(configure: { $0.readExecutor = executor }) { first in
            try await RunningAPI.run(over: StubCluster(as: 1)) { second in
                second.cluster.follow { $0.peer = first.cluster.published }
                async let reply = second.send(.get("/v1/slots/stats?node_id=\(Exchanges.node)"))
                defer { executor.release() }
                try await eventually { executor.heldCount == 1 }
                executor.release()
                let status = try await reply.status
                #expect(status == 200)
            }
        }
    }

    @Test func `fifty equal reads that wait take three runs`() async throws {
        let executor = HeldExecutor()
        try await RunningAPI.run(configure: { $0.readExecutor = executor }) { api in
            api.cluster.close()
            try await withThrowingTaskGroup(of: Int.self) { group in
                defer { executor.release() }
                for _ in 0..<50 {
                    group.addTask { try await api.status(.get("/v1/operations"), as: "viewer") }
                }
                try await api.waitForMetrics("ember_http_requests_suspended 50")
                try await eventually { executor.heldCount > ReadQueue.width }
                #expect(executor.heldCount == ReadQueue.width + 1)
                executor.release()
                for try await status in group { #expect(status == 200) }
            }
        }
    }

    @Test func `a page of ten rows compares each of the others about once`() {
        var random = SplitMix64(seed: 1)
        let rows = Array(0..<HashSlot.count).shuffled(using: &random)
        var comparisons = 0
        let page = rows.first(10) { left, right in
            comparisons += 1
            return left < right
        }
        #expect(page == Array(0..<10))
        #expect(comparisons < rows.count * 11 / 10)
        #expect([3, 1, 2].first(10, by: >) == [3, 2, 1])
    }

    /// One address may have 16 connections. So 8 long requests of viewers fit, 9 with those of
    /// operators, and 10 with those of admins.
    @Test func `all waits count against one limit, which leaves room for higher roles`()
        async throws
    {
        try await RunningAPI.run(configure: { $0.server.connectionsPerAddressLimit = 16 }) { api in
            Exchanges.specify(api.cluster)
            Exchanges.askForMaintenance(api.cluster)
            api.cluster.close()
            let list = try await api.send(.get("/v1/function_libraries").with(token: "viewer"))
            let waits = [
                "/v1/function_libraries?since=\(list.fields["x-version"] ?? "")&wait=60s",
                "/v1/operations/\(Exchanges.job)?wait=60s", "/v1/cluster/plan?wait=60s",
                "/v1/maintenance_windows/\(Exchanges.job)?wait=60s", "/v1/events",
            ].map { Request.get($0) }
            var count = 0
            for (role, limit) in [("viewer", 8), ("operator", 9), ("admin", 10)] {
                while count < limit {
                    let request = waits[count % waits.count]
                    Task { _ = try? await api.status(request, as: role) }
                    count += 1
                    try await api.waitForMetrics(
                        "ember_http_streams \(count / waits.count)",
                        "ember_http_requests_suspended \(count - count / waits.count)")
                }
                for request in waits {
                    let reply = try await api.send(request.with(token: role))
                    #expect(reply.status == 429, "\(role): \(request.target)")
                    #expect(reply.fields["retry-after"] == "1")
                }
                let short = role == "viewer" ? Request.get("/v1/operations") : Self.change
                #expect(try await api.status(short, as: role) == 200, "\(role)")
            }
            #expect(try await api.status(.get("/v1/operations"), as: "viewer") == 200)
            #expect(try await api.status(Self.change, as: "operator") == 200)
            #expect(try await api.status(.delete("/v1/tokens/viewer"), as: "admin") == 200)
        }
    }
}
