import EmberCluster
import RDBFormat
import Testing

@testable import KeyImport

/// What an import costs its source, and how it treats a source that is in trouble.
@Suite struct SourceCareTests {
    private static let address = ImportAddress(host: "s", port: 1)

    private static func instant(_ milliseconds: Int) -> Instant {
        Instant.zero.advanced(by: .milliseconds(milliseconds))
    }

    // MARK: Rechecks

    @Test func `a recheck lists many small slots at a time, and few large ones`() {
        var rechecks = RecheckState()
        #expect(rechecks.listingLimit == 32)
        for _ in 0..<32 { rechecks.noteListing(nameCount: 1) }
        #expect(rechecks.listingLimit == 1_024)
        rechecks.noteListing(nameCount: 5_000)
        #expect(rechecks.listingLimit == 32)
    }

    // MARK: Reads

    @Test func `a key that is named during its read is not requested twice`() throws {
        let now = ImportTime(.zero, unixMilliseconds: 0)
        let name = KeyName([1])
        var reader = ValueReader()
        #expect(reader.greeting(nil) == request("CLIENT", "NO-TOUCH", "ON"))
        reader.add(name)
        #expect(!reader.takeRequests(at: .zero).isEmpty)
        reader.add(name)
        #expect(reader.takeRequests(at: .zero).isEmpty)
        reader.receive(Array("-ERR unknown subcommand\r\n$-1\r\n:-2\r\n".utf8))
        #expect(try reader.next(at: now) == .key(name.removed, isAsking: false, sentAt: .zero))
        #expect(try reader.next(at: now) == .changed(name))
        #expect(try reader.next(at: now) == nil)
        #expect(reader.backlog == 0)
    }

    /// Keys of 100 kB, each of which has taken the source 5 ms to dump.
    private struct HotKeys {
        var large = LargeKeys()
        private let payload = [UInt8](repeating: 7, count: 100_000)

        init(count: Int) {
            for number in 0..<count { read(KeyName(Array("\(number)".utf8)), at: number * 5) }
        }

        /// The key changes again at once.
        mutating func read(_ name: KeyName, at start: Int) {
            let end = instant(start + 5)
            large.note(
                ImportedKey(name.bytes, payload: payload), of: 0, within: nil, readAt: end,
                askedAt: instant(start))
            let isDeferred = large.defers(name, at: end)
            #expect(isDeferred)
        }
    }

    @Test func `large values that keep changing share less than a tenth of the source's time`() {
        var keys = HotKeys(count: 50)
        var reads: [KeyName] = []
        for tick in stride(from: 1_000, to: 11_000, by: 100) {
            for (position, name) in keys.large.takeDue(at: Self.instant(tick)).enumerated() {
                let isDeferred = keys.large.defers(name, at: Self.instant(tick))
                #expect(!isDeferred)
                keys.read(name, at: tick + position * 5)
                reads.append(name)
            }
        }
        #expect(reads.count * 5 < 10_000 / 10)
        #expect(Set(reads).count == 50)
    }

    @Test func `the budget holds back a limited number of keys, and none during a drain`() {
        var keys = HotKeys(count: 1_200)
        _ = keys.large.takeDue(at: Self.instant(10_000))
        #expect((900...1_000).contains(keys.large.backlog))
        _ = keys.large.takeDue(at: .distantFuture)
        #expect(keys.large.backlog == 0)
    }

    // MARK: Reports

    private func report(_ fields: String) throws -> SourceReport {
        let lines = "redis_version:7.0.1 run_id:a master_replid:h " + fields
        return try SourceReport(of: Self.address, info: lines.replacing(" ", with: "\n"))
    }

    private func makeSession(_ feed: ChangeFeedKind) throws -> ImportSession {
        var topology = SourceTopology(seeds: [Self.address])
        topology.update([try report("role:master")])
        let session = ImportSession(from: topology, nil, isPartial: false, feed: feed)
        session.follow(ImportRoutes(try oneNode()))
        return session
    }

    @discardableResult
    private func observe(_ fields: String, in session: ImportSession) throws -> [ImportAction] {
        let now = session.time.instant.advanced(by: .milliseconds(100))
        return session.observe(
            [try report(fields)], since: now, at: ImportTime(now, unixMilliseconds: 1))
    }

    @Test(
        arguments: [
            "role:master master_failover_state:waiting-for-sync",
            "role:slave master_host:s master_port:0 master_failover_state:failover-in-progress",
            "role:slave master_host:gone master_port:2 master_failover_state:no-failover",
        ], [ChangeFeedKind.tracking, .replication])
    func `a source without a primary is a blocker until it has one`(
        fields: String, feed: ChangeFeedKind
    ) throws {
        let session = try makeSession(feed)
        for _ in 0..<2 {
            try observe(fields, in: session)
            #expect(session.progress.trouble?.contains("has no primary") == true)
            #expect(session.cutOverBlocker()?.contains("has no primary") == true)
        }
        try observe("role:master master_failover_state:no-failover", in: session)
        #expect(session.missingPrimary == nil)
    }

    @Test(arguments: [ChangeFeedKind.tracking, .replication])
    func `replication ends when the source begins to count its replicas`(feed: ChangeFeedKind)
        throws
    {
        let session = try makeSession(feed)
        try observe("role:master min_slaves_good_slaves:1", in: session)
        #expect(session.hasEnded == (feed == .replication))
    }
}
