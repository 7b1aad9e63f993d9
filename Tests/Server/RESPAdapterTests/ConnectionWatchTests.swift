import EmberCluster
import KeyImport
import Synchronization
import Testing

@testable import RESPAdapter

@Suite struct ConnectionWatchTests {
    private var watch = ConnectionWatch(memory: .seconds(15))

    private mutating func observe(
        at second: Int, isFull: Bool = false, refusals: UInt64 = 0, failedAccepts: UInt64 = 0
    ) -> ConnectionWatch.Event? {
        let sample = ConnectionWatch.Sample(
            isFull: isFull, refusals: refusals, failedAccepts: failedAccepts)
        return watch.observe(sample, at: Instant.zero.advanced(by: .seconds(second)))
    }

    @Test mutating func `refusals now and then are one incident, with a warning each minute`() {
        #expect(observe(at: 0) == nil)
        let warnings = (10...130).filter { observe(at: $0, refusals: UInt64($0 / 10)) != nil }
        #expect(warnings == [10, 70, 130])
        #expect(observe(at: 144, refusals: 13) == nil)
        #expect(watch.isFailing)
        #expect(observe(at: 145, refusals: 13) == .recovered)
        #expect(!watch.isFailing)
    }

    @Test mutating func `a full node fails the check before it has refused anybody`() {
        #expect(observe(at: 0, isFull: true) == .refusing(.limit))
        #expect(observe(at: 1, isFull: true, failedAccepts: 1) == nil)
        #expect(watch.cause == .descriptors)
    }

    @Test func `maxclients follows a change of the open file limit`() async throws {
        let capacity = Mutex(5)
        try await withNode(configure: {
            $0.connectionCapacity = { capacity.withLock { $0 } }
        }) {
            node, client in
            try await client.expect("CONFIG", "GET", "maxclients", shows: "\r\n5\r\n")
            capacity.withLock { $0 = 50_000 }
            try await client.wait { node.server.connectionLimit == 10_000 }
        }
    }

    @Test func `the greeting of an import is recognized in any pieces, and has a limit`() {
        let credentials = SourceCredentials(username: User.importName, password: "secret")
        let greetings: [([UInt8], ImportGreeting)] = [
            (credentials.request, .login(password: Array("secret".utf8))),
            (ImportGreeting.request(with: nil), .name), (TargetFence.requests[0], .name),
        ]
        for (bytes, greeting) in greetings {
            for end in bytes.indices {
                #expect(ImportGreeting(Array(bytes[..<end])) == .incomplete)
            }
            #expect(ImportGreeting(bytes + Array("PING\r\n".utf8)) == greeting)
        }
        let endless = credentials.request.dropLast(2) + [UInt8](repeating: 120, count: 1_000)
        #expect(ImportGreeting(Array(endless.prefix(ImportGreeting.byteLimit))) == .other)
        #expect(ImportGreeting(Array("PING\r\n".utf8)) == .other)
    }
}
