import Glibc
import TestKit
import Testing

/// Nodes run with the timings that users get, not with `Tests/timeouts.env`, and are not stalled.
struct DefaultTimingsTrait: SuiteTrait, TestTrait, TestScoping {
    @TaskLocal static var isActive = false

    func provideScope(
        for test: Test, testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        try await Self.$isActive.withValue(true) { try await function() }
    }
}

extension Trait where Self == DefaultTimingsTrait {
    static var defaultTimings: Self { DefaultTimingsTrait() }
}

/// One cluster for all tests of a suite that only use keys. They must leave its nodes, slots and
/// settings as they are.
struct SharedCluster: SuiteTrait, TestScoping {
    @TaskLocal private static var clients: [NodeClient] = []

    let shardCount: Int

    /// Deletes the keys of earlier tests, and returns the primaries in the order of their slots.
    static func emptied() async throws -> [NodeClient] {
        try #require(!clients.isEmpty, "the suite lacks the trait .sharedCluster")
        for client in clients { #expect(try await client.redis("FLUSHALL") == "OK") }
        return clients
    }

    func provideScope(
        for test: Test, testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        try await withNodes(shardCount) { nodes in
            let clients = nodes.map(\.client)
            try await Cluster.bootstrap(clients)
            try await Self.$clients.withValue(clients) { try await function() }
        }
    }
}

extension Trait where Self == SharedCluster {
    static func sharedCluster(shards: Int) -> Self { SharedCluster(shardCount: shards) }
}

// `deploy/test` lists the tests that these traits skip. Each tries the privilege out, because root
// in a container may lack it too.
extension Trait where Self == ConditionTrait {
    static var needsRootToMount: Self {
        .enabled(
            if: succeeds("unshare -m mount -t tmpfs x /mnt"), "needs root, to mount a small disk")
    }

    static var needsRootForNetworks: Self {
        let name = "ember-\(getpid())-try"
        let trial =
            "ip netns add \(name) && trap 'ip netns del \(name)' EXIT && ip netns exec \(name) true"
        return .enabled(if: succeeds(trial), "needs root, to create network namespaces")
    }
}

private func succeeds(_ script: String) -> Bool {
    (try? Tool(["bash", "-c", "PATH=$PATH:/usr/sbin:/sbin; " + script]).finish().status) == 0
}
