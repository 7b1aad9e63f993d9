// The feed of an export. It asks a primary of this cluster for the keys that its replication
// backlog names after a position. The primary keeps no state for the feed, and never waits for it.
//
//     CHANGEDKEYS position      `-` for the first request
//
// The reply is a list:
//
//     origin       the same for as long as the shard has not begun again without its keys
//     position     for the next request
//     state        0: more changes follow; 1: none do; 2: the backlog lacks the earlier position;
//                  3: damaged files have lost the writes up to that position
//     slots        ranges such as `0-5,9`, whose keys were all removed
//     databases    the numbers of those that were flushed
//     keys         for each database with changes: its number, and a list of names
//     refusal      1, and present only if the primary refuses writes for lack of copies or disk;
//                  never below feature level 8

import DequeModule
import EmberCluster
import RDBFormat

/// Names the changed keys of one shard of this cluster. It continues across failovers.
final class BacklogFeed: ChangeFeed {
    private enum State: Int64 { case hasMore, isAtEnd, isLost, isCut }

    private let shard: ShardID
    private var replies = ReplyReader()
    private var events = Deque<FeedEvent>()
    private var awaitsLogin = false
    /// When the request was sent that has no reply yet.
    private var askedAt: Instant?
    /// Whether that request only asks if the primary serves.
    private var isProbing = false
    private var origin: String?
    /// Whether the next reply starts a scan of the shard, even if the backlog has the position.
    private var needsScan = false
    private var position = "-"
    /// Whether a drain waits for a request that has not been sent yet.
    private var needsRequest = false
    private var isAtEnd = false

    /// When the latest request was sent that a primary has answered while it took writes.
    private(set) var writableAt = Instant.zero
    /// The feed has named all changes up to this time; nil before its first reply.
    private(set) var namedAt: Instant?
    private(set) var isLive = false
    private(set) var byteCount = 0
    var databaseCount: Int?
    var hasCopied: Bool { true }
    var isDrained: Bool { isLive && isAtEnd && events.isEmpty }

    init(of shard: ShardID) { self.shard = shard }

    /// Starts where the feed of a halted export has ended. The first reply then shows whether the
    /// shard has lost keys since, which the log may not know.
    func succeed(_ former: BacklogFeed) {
        origin = former.origin
        position = former.position
        needsScan = true
    }

    // MARK: Requests

    func greeting(_ credentials: SourceCredentials?, at now: Instant) -> [UInt8] {
        awaitsLogin = credentials != nil
        return (credentials?.request ?? []) + ask(at: now)
    }

    func heartbeat(at now: Instant) -> [UInt8] { isLive && askedAt == nil ? ask(at: now) : [] }

    /// Finds out whether the primary serves, and asks for no names.
    func probe(at now: Instant) -> [UInt8] {
        guard isLive, askedAt == nil else { return [] }
        askedAt = now
        isProbing = true
        return request("CHANGEDKEYS", "-")
    }

    func drain(to report: SourceReport?, at now: Instant) -> [UInt8] {
        isAtEnd = false
        needsRequest = true
        return heartbeat(at: now)
    }

    private func ask(at now: Instant) -> [UInt8] {
        askedAt = now
        isProbing = false
        needsRequest = false
        return request("CHANGEDKEYS", position)
    }

    /// The events stay, because the position is already behind them.
    func disconnect() {
        replies = ReplyReader()
        askedAt = nil
        isLive = false
        isAtEnd = false
    }

    /// The log names the primaries of this cluster, so an export has no reports of them.
    func follows(_ report: SourceReport) -> Bool { true }

    // MARK: Replies

    func receive(_ bytes: [UInt8]) {
        byteCount += bytes.count
        replies.append(bytes)
    }

    func next(at now: Instant, isLarge: (KeyName) -> Bool) throws(ImportError) -> FeedEvent? {
        while events.isEmpty, let reply = try replies.next() {
            // The node may be no primary any more. The log will name its successor.
            if let text = reply.errorText { throw .busy(String(text.prefix { $0 != " " })) }
            if exchange(&awaitsLogin, with: false) { continue }
            guard let sentAt = askedAt.take() else { throw .protocolBroken }
            guard case .list(let parts) = reply, (6...7).contains(parts.count) else {
                throw .protocolBroken
            }
            if parts.count == 6 { writableAt = sentAt }
            try requireOrigin(parts[0])
            if isProbing { continue }
            let state = try take(parts)
            if state != .hasMore {
                namedAt = sentAt
                events.append(.caughtUp(sentAt))
            }
            if state == .hasMore || needsRequest {
                events.append(.hasMore)
            } else {
                isAtEnd = true
            }
        }
        return events.popFirst()
    }

    private func requireOrigin(_ reply: Reply) throws(ImportError) {
        guard let origin = reply.text else { throw .protocolBroken }
        guard origin == self.origin ?? origin else {
            throw .keysLost("shard \(shard.short) has restarted empty")
        }
        self.origin = origin
    }

    private func take(_ parts: [Reply]) throws(ImportError) -> State {
        guard let position = parts[1].text, case .integer(let code) = parts[2],
            let state = State(rawValue: code), let ranges = parts[3].text,
            case .list(let replaced) = parts[4], case .list(let groups) = parts[5]
        else { throw .protocolBroken }
        guard state != .isCut else {
            throw .keysLost("shard \(shard.short) has lost writes because its files were damaged")
        }
        self.position = position
        isLive = true
        if exchange(&needsScan, with: false) || state == .isLost { events.append(.began) }
        var slots = SlotSet()
        for text in ranges.split(separator: ",") {
            guard let range = SlotRange(text) else { throw .protocolBroken }
            slots.insert(range)
        }
        if !slots.isEmpty { events.append(.emptied(slots)) }
        try take(replaced: replaced)
        for group in groups { try take(group: group) }
        return state
    }

    private func take(replaced numbers: [Reply]) throws(ImportError) {
        var databases: [Database] = []
        for reply in numbers {
            guard case .integer(let number) = reply, let database = Database(Int(number)) else {
                throw .protocolBroken
            }
            if number < databaseCount ?? 1 { databases.append(database) }
        }
        guard !databases.isEmpty else { return }
        events.append(databaseCount == nil ? .emptied(.all) : .replaced(databases, areEmpty: false))
    }

    private func take(group: Reply) throws(ImportError) {
        guard case .list(let parts) = group, parts.count == 2, case .integer(let number) = parts[0],
            let database = Database(Int(number)), let names = parts[1].strings
        else { throw .protocolBroken }
        guard number < databaseCount ?? 1 else { throw .cannotHold(.database(Int(number))) }
        events.append(
            .changed(names.map { KeyName($0, in: databaseCount == nil ? nil : database) }))
    }
}
