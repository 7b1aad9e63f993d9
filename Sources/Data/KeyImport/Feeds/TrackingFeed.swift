// The default feed of an import: `CLIENT TRACKING ON BCAST`, in RESP3.
//
// Tracking does not see everything. The feed makes up for that as follows:
//
//     the database of a key      each key is named in every database that has had keys
//     SWAPDB                     `INFO` counts its calls
//     function libraries         they are read on each connection, and for each drain
//     consumer groups            a drain reads all streams again if `INFO` counts new calls
//     search indexes             they cannot be copied, so `FT._LIST` must be empty
//     expiry times of members    they cannot be copied, so `INFO` must count no `EXPIREMEMBER`

import DequeModule
import EmberCluster
package import RDBFormat

/// Names changed keys by the invalidation messages that a server sends for client-side caches.
final class TrackingFeed: ChangeFeed {
    private enum Request {
        case login, setup, subscription, libraries, indexes
        case info(sentAt: Instant, isOfDrain: Bool)
        /// A server sends its messages at the end of a turn of its event loop. So a reply can
        /// overtake those of the same turn, but not those of an earlier one.
        case firstPing, secondPing
    }

    private let address: ImportAddress
    /// False for a source that refuses tracking too. The feed then names no key.
    private let isTracking: Bool
    private var replies = ReplyReader()
    private var asked = Deque<Request>()
    private var events = Deque<FeedEvent>()
    private var infoDueAt = Instant.zero
    /// The first report on the latest connection.
    private var server: SourceReport?
    /// By the latest report.
    private var keyCount = 0
    private var callCount = 0
    /// The target gets the effects of so many untracked calls; nil if that is not known.
    private var coveredCallCount: Int?
    /// The numbers of the databases that have had keys, on either side.
    private var usedDatabases: [Int] = []
    private var libraries: [UInt8]?
    /// Drains that were asked for, and whose second `PING` has no reply yet.
    private var openDrainCount = 0
    private var hasDrained = false

    private(set) var isLive = false
    private(set) var byteCount = 0
    var databaseCount: Int?
    var hasCopied: Bool { true }
    var isDrained: Bool { hasDrained && openDrainCount == 0 && events.isEmpty }

    private static let infoInterval = Duration.seconds(1)
    /// By default, a server buffers without limit for a client that has stopped reading, unless the
    /// client is a subscriber. So the feed subscribes to a channel that nobody uses. Otherwise a
    /// node that hangs could fill the memory of the source.
    private static let channel = "ember-import"

    init(of address: ImportAddress, isTracking: Bool) {
        self.address = address
        self.isTracking = isTracking
    }

    /// The databases that are copied, and that have had keys.
    var databases: [Database?] {
        guard let databaseCount else { return [nil] }
        // A shard of a Redis Cluster may be empty, and get keys that another feed names.
        guard databaseCount > 1 else { return [.zero] }
        return usedDatabases.filter { $0 < databaseCount }.map { Database($0) }
    }

    /// Keys are named in this database from now on.
    ///
    /// - Returns: Whether that is new. The caller must then scan the database.
    func noteUse(of number: Int) -> Bool {
        guard !usedDatabases.contains(number) else { return false }
        usedDatabases.append(number)
        return true
    }

    // MARK: Requests

    func greeting(_ credentials: SourceCredentials?, at now: Instant) -> [UInt8] {
        var bytes = credentials?.request ?? []
        if credentials != nil { asked.append(.login) }
        if isTracking {
            asked += [.setup, .setup, .subscription]
            bytes += request("HELLO", "3") + request("CLIENT", "TRACKING", "ON", "BCAST")
            bytes += request("SUBSCRIBE", Self.channel)
        }
        return bytes + askForInfo(at: now) + askForLibraries()
    }

    func heartbeat(at now: Instant) -> [UInt8] {
        isLive && asked.isEmpty && infoDueAt <= now ? askForInfo(at: now) : []
    }

    func drain(to report: SourceReport?, at now: Instant) -> [UInt8] {
        guard isLive else { return [] }
        openDrainCount += 1
        defer { asked.append(.firstPing) }
        return askForInfo(at: now, isOfDrain: true) + askForLibraries() + request("PING")
    }

    private func askForInfo(at now: Instant, isOfDrain: Bool = false) -> [UInt8] {
        infoDueAt = now.advanced(by: Self.infoInterval)
        asked.append(.info(sentAt: now, isOfDrain: isOfDrain))
        return request("INFO", "all")
    }

    private func askForLibraries() -> [UInt8] {
        asked.append(.libraries)
        return request("FUNCTION", "DUMP")
    }

    func disconnect() {
        replies = ReplyReader()
        asked = []
        events.removeAll { if case .ask = $0 { true } else { false } }
        isLive = false
        openDrainCount = 0
        hasDrained = false
    }

    func follows(_ report: SourceReport) -> Bool { report.runID == server?.runID }

    // MARK: Replies

    func receive(_ bytes: [UInt8]) {
        byteCount += bytes.count
        replies.append(bytes)
    }

    func next(at now: Instant, isLarge: (KeyName) -> Bool) throws(ImportError) -> FeedEvent? {
        while events.isEmpty, let reply = try replies.next() {
            if case .list(let parts) = reply, parts.count == 2, parts[0].text == "invalidate" {
                invalidate(parts[1].strings)
            } else if case .list(let parts) = reply, parts.first?.text == "message" {
                continue
            } else if let request = asked.popFirst() {
                try take(reply, to: request)
            } else {
                throw reply.error ?? .protocolBroken
            }
        }
        return events.popFirst()
    }

    /// - Parameter names: Nil after a flush.
    private func invalidate(_ names: [[UInt8]]?) {
        guard isLive else { return }
        guard let names else { return events.append(.changedAll("the source was flushed")) }
        for database in databases {
            events.append(.changed(names.map { KeyName($0, in: database) }))
        }
    }

    private func take(_ reply: Reply, to request: Request) throws(ImportError) {
        switch (request, reply) {
        case (.login, .error(let text)): throw ImportError(text, isOfLogin: true)
        case (.libraries, .error(let text)) where !ImportError(text).mayPass:
            if let thing = LeftOut.functions(refusedWith: text) { events.append(.leftOut(thing)) }
        case (.subscription, .error(let text)) where !ImportError(text).mayPass: break
        case (.indexes, _):
            if let thing = LeftOut.searchIndexes(in: reply) { events.append(.leftOut(thing)) }
        case (_, .error(let text)): throw ImportError(text)
        case (.login, _), (.setup, _), (.subscription, _): break
        case (.libraries, .bulk(let payload?)): take(libraries: payload)
        case (.libraries, _): throw .protocolBroken
        case (.info(let sentAt, let isOfDrain), _):
            let report = try SourceReport(of: address, info: reply.text ?? "")
            let isFirst = !isLive
            try take(report)
            watchStreams(report, isFirst: isFirst, isOfDrain: isOfDrain)
            if report.hasExpiringMembers, isFirst || isOfDrain {
                events.append(.leftOut(LeftOut(.memberExpiry)))
            }
            if report.hasSearch, isFirst || isOfDrain {
                asked.append(.indexes)
                events.append(.ask(LeftOut.searchIndexRequest))
            }
            events.append(.caughtUp(sentAt))
        case (.firstPing, _):
            asked.append(.secondPing)
            events.append(.ask(KeyImport.request("PING")))
        case (.secondPing, _):
            openDrainCount -= 1
            hasDrained = true
        }
    }

    private func take(_ report: SourceReport) throws(ImportError) {
        guard report.isPrimary else { throw .busy("\(address) has become a replica") }
        if let server, !isLive, server.runID != report.runID || report.runID.isEmpty {
            return events.append(.changedAll("the source has restarted or failed over"))
        }
        // The feed may have missed a flush. A copy that starts over does not spread such a loss.
        if !isLive, [report].haveLostKeys(of: keyCount, age: 0, databaseCount: databaseCount) {
            return events.append(.changedAll("the source has lost most of its keys"))
        }
        keyCount = report.keyCount(for: databaseCount)
        if let server, isLive, server.swapCount != report.swapCount {
            return events.append(.changedAll("the databases of the source were swapped"))
        }
        for (number, _) in report.databases where noteUse(of: number) {
            if number >= databaseCount ?? 1 {
                events.append(.leftOut(LeftOut(.database(number))))
            } else if isLive, databaseCount != nil, let database = Database(number) {
                events.append(.appeared(database))
            }
        }
        guard !isLive else { return }
        if server == nil { events.append(.keyCount(keyCount)) }
        server = report
        isLive = true
        events.append(.began)
    }

    /// Writers wait during a drain, so it reads the streams only if they may have changed.
    ///
    /// - Parameter isFirst: On this connection. All keys are read after that report.
    private func watchStreams(_ report: SourceReport, isFirst: Bool, isOfDrain: Bool) {
        if report.callCount < callCount { coveredCallCount = nil }
        callCount = report.callCount
        if isOfDrain, coveredCallCount == nil || coveredCallCount != report.untrackedCallCount {
            events.append(.changedStreams)
        }
        if isFirst || isOfDrain { coveredCallCount = report.untrackedCallCount }
    }

    private func take(libraries payload: [UInt8]) {
        guard payload != libraries else { return }
        libraries = payload
        do throws(FunctionPayload.Fault) {
            let codes = try payload.withUnsafeBufferPointer { bytes throws(FunctionPayload.Fault) in
                try FunctionPayload.sources(in: UnsafeRawBufferPointer(bytes))
            }
            events.append(.libraries(.load(codes, deletingOthers: true)))
        } catch {
            events.append(.leftOut(LeftOut(.functions(error.rawValue))))
        }
    }
}

extension LeftOut {
    /// A module keeps search indexes outside of keys, so no scan shows them.
    package static let searchIndexRequest = request("FT._LIST")

    /// - Parameter reply: To ``searchIndexRequest``.
    /// - Returns: Nil if the source has no indexes, or does not say so.
    package static func searchIndexes(in reply: Reply) -> LeftOut? {
        guard case .list(let names) = reply, !names.isEmpty else { return nil }
        return LeftOut(.searchIndexes)
    }

    /// Without a snapshot, only `FUNCTION DUMP` shows the function libraries of a source. Managed
    /// services refuse it in words of their own.
    ///
    /// - Returns: Nil if the source is only busy, or has no functions at all, like Redis 6.2.
    package static func functions(refusedWith error: String) -> LeftOut? {
        if error.lowercased().hasPrefix("err unknown") || ImportError(error).mayPass { return nil }
        return LeftOut(
            .functions("the source refuses FUNCTION DUMP, so any that it has are unknown"))
    }
}
