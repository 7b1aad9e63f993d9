import Glibc
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import NodeRuntime

/// Look-ups are faked; the event loop is real.
@Suite struct HostNamesTests {
    /// What the name server says, and how often it was asked.
    private final class NameServer: Sendable {
        struct State {
            var addresses: [String: [String]] = [:]
            var questions = 0
            /// Answers wait for it.
            var isSlow = false
            /// What the names have reported after each look-up.
            var failures: [String?] = []
        }

        let state = Mutex(State())

        var questions: Int { state.withLock { $0.questions } }

        func set(_ host: String, _ addresses: [String]) {
            state.withLock { $0.addresses[host] = addresses }
        }

        func answer(_ host: String) throws -> [SocketAddress] {
            state.withLock { $0.questions += 1 }
            while host == "slow.test", state.withLock({ $0.isSlow }) { usleep(1_000) }
            guard let found = state.withLock({ $0.addresses[host] }) else {
                throw HostNames.Unknown("no such name")
            }
            return try found.map { try SocketAddress(ipAddress: $0, port: 0) }
        }
    }

    private let server = NameServer()
    private let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()

    private func withNames(
        least: TimeAmount, usual: TimeAmount = .hours(1),
        _ body: (Names) async throws -> Void
    ) async throws {
        var intervals = HostNames.Intervals()
        intervals.least = least
        intervals.usual = usual
        let loop = loop
        let server = server
        let names = try await loop.submit { [intervals] in
            NIOLoopBound(
                HostNames(loop: loop, intervals: intervals) { try server.answer($0) },
                eventLoop: loop)
        }.get()
        try await body(Names(loop: loop, names: names))
        try await loop.submit { names.value.close() }.get()
    }

    /// The names, asked from outside of their loop.
    private struct Names {
        let loop: any EventLoop
        let names: NIOLoopBound<HostNames>

        func known(_ host: String) async throws -> [String?] {
            try await loop.submit { names.value.known(host).map(\.ipAddress) }.get()
        }

        func addresses(_ host: String) async throws -> [String?] {
            try await loop.flatSubmit { names.value.addresses(of: host) }.get().map(\.ipAddress)
        }

        func onLoop(_ body: @escaping @Sendable (HostNames) -> Void) async throws {
            try await loop.submit { body(names.value) }.get()
        }

        /// Asks until it is so, for ten seconds at most.
        func eventually(_ host: String, _ expected: [String]) async throws {
            let deadline = ContinuousClock.now + .seconds(10)
            while try await known(host) != expected, ContinuousClock.now < deadline {
                try await Task.sleep(for: .milliseconds(5))
            }
            #expect(try await known(host) == expected)
        }
    }

    @Test func `numbers need no name server`() async throws {
        try await withNames(least: .seconds(0)) { names in
            #expect(try await names.known("127.0.0.1") == ["127.0.0.1"])
            #expect(try await names.addresses("::1") == ["::1"])
            try await names.onLoop { $0.doubt("127.0.0.1") }
            #expect(server.questions == 0)
        }
    }

    @Test func `a failure is remembered, and asked for again after a while`() async throws {
        try await withNames(least: .hours(1)) { names in
            for _ in 1...50 {
                await #expect(throws: HostNames.Unknown.self) {
                    _ = try await names.addresses("a.test")
                }
            }
            #expect(server.questions == 1)
        }
        try await withNames(least: .milliseconds(1)) { names in
            #expect(try await names.known("a.test") == [])
            server.set("a.test", ["10.0.0.1"])
            try await names.eventually("a.test", ["10.0.0.1"])
        }
    }

    @Test func `a name without an address is reported, and so is its return`() async throws {
        try await withNames(least: .milliseconds(1)) { names in
            try await names.onLoop { [server] names in
                names.resolved = { _, failure in
                    server.state.withLock { $0.failures.append(failure?.description) }
                }
            }
            _ = try? await names.addresses("a.test")
            server.set("a.test", ["10.0.0.1"])
            try await names.eventually("a.test", ["10.0.0.1"])
            let reported = server.state.withLock { $0.failures }
            #expect(reported.first == "no such name" && reported.last == .some(nil))
        }
    }

    @Test func `a node that moved is found when its address is doubted`() async throws {
        server.set("a.test", ["10.0.0.1"])
        try await withNames(least: .milliseconds(1)) { names in
            #expect(try await names.addresses("a.test") == ["10.0.0.1"])
            server.set("a.test", ["10.0.0.2"])
            #expect(try await names.known("a.test") == ["10.0.0.1"])
            try await names.onLoop { $0.doubt("a.test") }
            try await names.eventually("a.test", ["10.0.0.2"])
        }
    }

    @Test func `an address outlives a name server that is down`() async throws {
        server.set("a.test", ["10.0.0.1"])
        try await withNames(least: .milliseconds(1), usual: .milliseconds(1)) { names in
            #expect(try await names.addresses("a.test") == ["10.0.0.1"])
            server.state.withLock { $0.addresses = [:] }
            let before = server.questions
            while server.questions < before + 3 { _ = try await names.known("a.test") }
            #expect(try await names.known("a.test") == ["10.0.0.1"])
        }
    }

    @Test func `a slow name holds up no other, and is asked for once`() async throws {
        server.set("a.test", ["10.0.0.1"])
        server.set("slow.test", ["10.0.0.2"])
        server.state.withLock { $0.isSlow = true }
        try await withNames(least: .milliseconds(1)) { names in
            for _ in 1...100 { #expect(try await names.known("slow.test") == []) }
            #expect(try await names.addresses("a.test") == ["10.0.0.1"])
            #expect(server.questions == 2)
            server.state.withLock { $0.isSlow = false }
            try await names.eventually("slow.test", ["10.0.0.2"])
        }
    }

    @Test func `after the end no name is looked up`() async throws {
        try await withNames(least: .seconds(0)) { names in
            try await names.onLoop { $0.close() }
            await #expect(throws: HostNames.Unknown.self) {
                _ = try await names.addresses("a.test")
            }
            #expect(server.questions == 0)
        }
    }

    @Test func `of several addresses the one that was reached comes first, and stays`()
        async throws
    {
        server.set("a.test", ["::1", "127.0.0.1"])
        try await withNames(least: .milliseconds(1), usual: .milliseconds(1)) { names in
            #expect(try await names.addresses("a.test") == ["::1", "127.0.0.1"])
            let reached = try SocketAddress(ipAddress: "127.0.0.1", port: 17_001)
            try await names.onLoop { $0.prefer(reached, for: "a.test") }
            let before = server.questions
            while server.questions < before + 3 { _ = try await names.known("a.test") }
            #expect(try await names.known("a.test") == ["127.0.0.1", "::1"])
            try await names.onLoop { $0.avoid(reached, for: "a.test") }
            #expect(try await names.known("a.test") == ["::1", "127.0.0.1"])
        }
    }
}
