import EmberCluster
import RDBFormat
import Testing

@testable import KeyImport

/// Conversations with ``TrackingFeed`` and ``BacklogFeed``. In the replies, `|` ends a line.
@Suite struct FeedTests {
    private static let message = ">2|$10|invalidate|*1|$1|k|"
    private static let noFunctions = "-ERR unknown command|"
    private static let key = KeyName(Array("k".utf8))

    private static func bulk(_ text: String) -> String { "$\(text.utf8.count)|\(text)|" }

    private static func info(_ fields: String = "") -> String {
        let usual = "redis_version:7.0.1 role:master run_id:a cmdstat_info:calls=1 "
        return bulk((usual + fields).replacing(" ", with: "\n"))
    }

    private static func changes(
        origin: String = "o", state: Int = 1, slots: String = "", databases: String = "*0|",
        keys: String = "*0|"
    ) -> String {
        "*6|" + bulk(origin) + bulk("p") + ":\(state)|" + bulk(slots) + databases + keys
    }

    /// The bytes arrive one by one. The times at which the feed has caught up are left out.
    @discardableResult
    private func events(_ feed: some ChangeFeed, _ replies: String) throws -> [FeedEvent] {
        var events: [FeedEvent] = []
        for byte in replies.replacing("|", with: "\r\n").utf8 {
            feed.receive([byte])
            while let event = try feed.next(at: .zero, isLarge: { _ in false }) {
                if event != .caughtUp(.zero) { events.append(event) }
            }
        }
        return events
    }

    private func tracking(databaseCount: Int? = nil, _ fields: String = "") throws -> TrackingFeed {
        let feed = TrackingFeed(of: ImportAddress(host: "s", port: 1), isTracking: true)
        feed.databaseCount = databaseCount
        _ = feed.greeting(nil, at: .zero)
        let setup = "%0|+OK|-NOPERM no channels|"
        #expect(try events(feed, setup + Self.info(fields) + Self.noFunctions).last == .began)
        return feed
    }

    private func backlog() throws -> BacklogFeed {
        let feed = BacklogFeed(of: ShardID(ofFirstPrimary: ImportWorld.node(1)))
        #expect(feed.greeting(nil, at: .zero) == request("CHANGEDKEYS", "-"))
        #expect(try events(feed, Self.changes(state: 2)) == [.began])
        #expect(feed.heartbeat(at: .zero) == request("CHANGEDKEYS", "p"))
        return feed
    }

    // MARK: Tracking

    @Test func `a message of the turn that answers the first PING is part of the drain`() throws {
        let feed = try tracking()
        #expect(feed.drain(to: nil, at: .zero).suffix(14) == request("PING"))
        let asked = try events(feed, Self.info() + Self.noFunctions + "+PONG|")
        #expect(asked == [.ask(request("PING"))] && !feed.isDrained)
        #expect(try events(feed, Self.message) == [.changed([Self.key])] && !feed.isDrained)
        try events(feed, "+PONG|")
        #expect(feed.isDrained)
        feed.disconnect()
        #expect(!feed.isDrained)
    }

    @Test(arguments: ["NOPERM no permissions", "ERR command is not allowed"])
    func `functions are left out however the source refuses them`(error: String) throws {
        let feed = try tracking()
        _ = feed.drain(to: nil, at: .zero)
        let thing = try #require(LeftOut.functions(refusedWith: error))
        #expect(try events(feed, Self.info() + "-\(error)|") == [.leftOut(thing)])
    }

    @Test func `a message that somebody publishes is taken for no reply`() throws {
        let feed = try tracking()
        let published = ">3|" + ["message", "ember-import", "x"].map(Self.bulk).joined()
        #expect(try events(feed, published + Self.message) == [.changed([Self.key])])
    }

    @Test(arguments: [9, 90])
    func `a loss of most keys during a gap restarts the copy`(left: Int) throws {
        let feed = try tracking("db0:keys=100")
        feed.disconnect()
        _ = feed.greeting(nil, at: .zero)
        let found = try events(feed, "%0|+OK|+OK|" + Self.info("db0:keys=\(left)"))
        #expect(found == [left < 10 ? .changedAll("the source has lost most of its keys") : .began])
    }

    @Test func `a drain reads the streams again only if a group may have changed`() throws {
        let feed = try tracking("total_commands_processed:5")
        func hasChanged(calls: Int, _ fields: String) throws -> Bool {
            _ = feed.drain(to: nil, at: .zero)
            let info = Self.info("total_commands_processed:\(calls) " + fields)
            return try events(feed, info + Self.noFunctions + "+PONG|+PONG|")
                .contains(.changedStreams)
        }
        #expect(try !hasChanged(calls: 6, "cmdstat_xadd:calls=1"))
        #expect(try hasChanged(calls: 7, "cmdstat_xack:calls=1"))
        #expect(try !hasChanged(calls: 8, "cmdstat_xack:calls=1"))
        // The statistics were reset.
        #expect(try hasChanged(calls: 2, "cmdstat_xack:calls=1"))
    }

    @Test(arguments: ["~0|", "~1|+index|", "*1|$1|i|", "-NOPERM|"])
    func `search indexes are left out`(reply: String) throws {
        let feed = try tracking()
        _ = feed.drain(to: nil, at: .zero)
        let info = Self.info("module:name=search,ver=1")
        let found = try events(feed, info + Self.noFunctions + "+PONG|" + reply + "+PONG|")
        #expect(found.first == .ask(request("FT._LIST")) && feed.isDrained)
        #expect(found.contains(.leftOut(LeftOut(.searchIndexes))) == reply.contains("1"))
    }

    @Test(arguments: ["expiremember", "expirememberat", "pexpirememberat", "expire"])
    func `the expiry times of members are left out`(command: String) throws {
        let feed = try tracking()
        _ = feed.drain(to: nil, at: .zero)
        let info = Self.info("cmdstat_\(command):calls=1")
        let found = try events(feed, info + Self.noFunctions + "+PONG|+PONG|")
        #expect(found.contains(.leftOut(LeftOut(.memberExpiry))) == (command != "expire"))
    }

    @Test func `a key is named in every database that has had keys`() throws {
        let feed = try tracking(databaseCount: 3, "db0:keys=1")
        _ = feed.drain(to: nil, at: .zero)
        let found = try events(feed, Self.info("db2:keys=1 db3:keys=1") + Self.message)
        let names = [0, 2].map { FeedEvent.changed([KeyName(Self.key.bytes, in: Database($0))]) }
        #expect(found == [.appeared(Database(2)!), .leftOut(LeftOut(.database(3)))] + names)
    }

    @Test(arguments: [
        ">2|$10|invalidate|_|", ">2|$10|invalidate|*1|:1|", info("cmdstat_swapdb:calls=1"),
    ])
    func `a flush, a swap or a message without names restarts the copy`(bytes: String) throws {
        let feed = try tracking()
        _ = feed.drain(to: nil, at: .zero)
        guard case .changedAll? = try events(feed, bytes).first else {
            throw ImportError.protocolBroken
        }
    }

    @Test(arguments: [
        "?|", ":1|", "$-1|", ">1|$10|invalidate|", "$99999999999|", "*x|", info() + ":1|",
        info() + noFunctions + "+PONG|+PONG|+PONG|", String(repeating: "*1|", count: 9),
    ])
    func `tracking refuses replies that no server sends`(bytes: String) throws {
        let feed = try tracking()
        _ = feed.drain(to: nil, at: .zero)
        #expect(throws: ImportError.protocolBroken) { try events(feed, bytes) }
    }

    // MARK: The backlog

    @Test func `a drain needs a reply without further changes to a later request`() throws {
        let feed = try backlog()
        #expect(feed.drain(to: nil, at: .zero).isEmpty)
        for state in [1, 0] {
            #expect(try events(feed, Self.changes(state: state)) == [.hasMore] && !feed.isDrained)
            #expect(!feed.heartbeat(at: .zero).isEmpty)
        }
        let last = Self.changes(slots: "7", keys: "*1|*2|:0|*1|$1|k|")
        let found = try events(feed, last)
        #expect(found == [.emptied(SlotSet(HashSlot(7)!)), .changed([Self.key])] && feed.isDrained)
    }

    @Test func `another origin ends the feed before it names a key`() throws {
        let feed = try backlog()
        feed.disconnect()
        _ = feed.greeting(nil, at: .zero)
        let error = #expect(throws: ImportError.self) {
            try events(feed, Self.changes(origin: "new", state: 2))
        }
        #expect("\(error as Any)".contains("has restarted empty") && !feed.isLive)
    }

    @Test func `damage to the shard's files ends the feed before a comparison`() throws {
        let feed = try backlog()
        let error = #expect(throws: ImportError.self) { try events(feed, Self.changes(state: 3)) }
        #expect("\(error as Any)".contains("its files were damaged"))
    }

    @Test(arguments: [
        "+OK|", "*0|", changes(state: 4), changes(databases: ":1|"), changes() + changes(),
        changes(keys: "*1|:0|"), changes(keys: "*1|*2|:-1|*0|"), changes(keys: "*1|*2|:0|*1|:1|"),
        changes(keys: "*1|*2|:9223372036854775807|*0|"), changes(slots: "9-99999"),
        changes(databases: "*1|:-9223372036854775808|"),
    ])
    func `the backlog refuses replies that no node sends`(bytes: String) throws {
        let feed = try backlog()
        #expect(throws: ImportError.protocolBroken) { try events(feed, bytes) }
    }
}
