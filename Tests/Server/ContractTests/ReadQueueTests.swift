import ClusterService
import EmberCluster
@testable import HTTPAdapter
import HTTPServer
import Synchronization
import TestKit
import Testing

/// A queue whose runs end when the test says so. Each reply has the number of its run as status.
private final class Runs: Sendable {
    let queue: ReadQueue
    private let started = Mutex<[String]>([])
    private let endedCount = Atomic<Int>(0)

    init(turnLength: Duration = .seconds(3_600)) {
        queue = ReadQueue(on: nil, turnLength: turnLength)
    }

    /// The names of the requests whose work has begun, in this order.
    var names: [String] { started.withLock { $0 } }

    /// Lets the first runs end.
    func end(_ count: Int) { endedCount.store(count, ordering: .relaxed) }

    /// Returns when the request is in the queue, or has begun if it is one of the first.
    @discardableResult
    func send(
        _ name: String, as role: AccessRole = .viewer, _ consistency: Consistency = .local,
        contentType: String? = nil
    ) async throws -> Task<Int, any Error> {
        var request = HTTPRequest(
            method: .get, path: "/", queryItems: [.init(name: name, value: nil)],
            requestID: .forwarded)
        request.identity = ForwardedClient(principal: Principal(name: "", role: role), address: "")
        let group = ReadQueue.Group(node: nil, consistency: consistency)
        let before = queue.requestCount
        let task = Task<Int, any Error> { [request] in
            try await queue.response(to: request, in: group) { () async throws(Problem) in
                HTTPResponse(status: await self.run(name), contentType: contentType)
            }.status
        }
        try await eventually {
            queue.requestCount > before && names.count >= min(before + 1, ReadQueue.width)
        }
        return task
    }

    private func run(_ name: String) async -> Int {
        let number = started.withLock { names in
            names.append(name)
            return names.count
        }
        _ = try? await eventually { endedCount.load(ordering: .relaxed) >= number }
        return number
    }

    /// A queue in which two runs have begun.
    static func busy() async throws -> Runs {
        let runs = Runs()
        for name in ["a", "b"] { try await runs.send(name) }
        return runs
    }
}

@Suite struct ReadQueueTests {
    /// A run that has begun may have missed the client's own write.
    @Test func `equal requests share the next run, and never one that has begun`() async throws {
        let runs = try await Runs.busy()
        let replies = [try await runs.send("a"), try await runs.send("a")]
        runs.end(.max)
        for reply in replies { #expect(try await reply.value == 3) }
        #expect(runs.names == ["a", "b", "a"])
    }

    @Test func `a run that waits for long does not keep the others from starting`() async throws {
        let runs = Runs(turnLength: .milliseconds(10))
        defer { runs.end(.max) }
        for name in ["a", "b", "c", "d", "e"] { try await runs.send(name) }
        try await eventually { runs.names.count == 5 }
        #expect(runs.queue.requestCount == 5)
    }

    @Test func `roles share nothing, and the higher one goes first`() async throws {
        let runs = try await Runs.busy()
        let viewer = try await runs.send("c")
        let admin = try await runs.send("c", as: .admin)
        runs.end(1)
        try await eventually { runs.names.count == 3 }
        runs.end(.max)
        #expect(try await admin.value == 3)
        #expect(try await viewer.value == 4)
    }

    @Test func `different requests take turns, but not with those of another group`() async throws {
        let runs = try await Runs.busy()
        let waiting = try await runs.send("c")
        try await runs.send("d", as: .viewer, .linearizable)
        try await eventually { runs.names.count > 2 }
        #expect(runs.names == ["a", "b", "d"])
        runs.end(.max)
        #expect(try await waiting.value == 4)
    }

    @Test func `a run is dropped when its last request has ended`() async throws {
        let runs = try await Runs.busy()
        let ended = [try await runs.send("c"), try await runs.send("d")]
        let remaining = try await runs.send("d")
        for task in ended { task.cancel() }
        try await eventually { runs.queue.requestCount == 3 }
        runs.end(.max)
        #expect(try await remaining.value == 3)
        try await eventually { runs.queue.requestCount == 0 }
        #expect(runs.names == ["a", "b", "d"])
    }

    @Test func `another node's refusal goes only to the request that it names`() async throws {
        let runs = try await Runs.busy()
        let first = try await runs.send("c", contentType: "application/problem+json")
        let second = try await runs.send("c", contentType: "application/problem+json")
        runs.end(.max)
        #expect(try await first.value == 3)
        #expect(try await second.value == 4)
    }
}
