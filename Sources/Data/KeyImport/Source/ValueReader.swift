import DequeModule
import EmberCluster
import RDBFormat

/// A primary of this cluster treats the reads of a connection with this name as those of an export.
package let exportConnectionName = "ember-export-reader"

/// Reads the present values of keys that have changed at the source, each as `DUMP` and the time at
/// which it expires. It also lists the keys of slots and of databases.
///
/// A value may be newer than the command that named its key. The stream then names the key again,
/// unless the source dies first. So a value counts as unconfirmed until the stream has passed it.
///
/// A key has one read under way at most. Otherwise each write to a large value would ask for
/// another copy of it, for as long as the first one is on its way.
struct ValueReader: Sendable {
    struct Read: Hashable, Sendable {
        let name: KeyName
        /// The owner of the slot has answered `ASK`, and this node imports the slot.
        var isAsking = false
        /// Only asks whether the key exists.
        var isProbe = false
    }

    enum Answer: Hashable, Sendable {
        /// - offsets: Of the source's stream before and after the read of a large key.
        case key(ImportedKey, isAsking: Bool, sentAt: Instant, offsets: ClosedRange<Int64>? = nil)
        /// The slot is open, and the node that imports it may have the key.
        case ask(KeyName)
        /// The slot has another owner, or the source is busy.
        case later(KeyName, reason: String)
        /// A probe has not found the key, or has got no clear answer.
        case missing(KeyName)
        /// The key of the last answer was named again while it was being read.
        case changed(KeyName)
        /// The keys of a slot.
        case names([[UInt8]])
        /// Some keys of a database.
        case scanned([KeyName])
    }

    private enum Request: Sendable {
        case read(Read, sentAt: Instant, withOffsets: Bool)
        case listing(HashSlot)
        case scan(Database?)
        /// `SELECT` or `CLIENT SETNAME`.
        case setup
        /// A request that the source may refuse.
        case hint

        var replyCount: Int {
            guard case .read(let read, _, let withOffsets) = self else { return 1 }
            if read.isProbe { return 1 }
            return read.isAsking || withOffsets ? 4 : 2
        }
    }

    private enum Stage: Sendable { case waiting, sent, sentAndNamedAgain }

    /// The reads that wait, in the order in which they were added.
    private var reads = Deque<Read>()
    /// Of each read without an answer.
    private var stages: [Read: Stage] = [:]
    /// The next answer is ``Answer/changed(_:)`` for this key.
    private var changed: KeyName?
    private var unlisted = SlotSet()
    private var listingCount = 0
    private var scans = KeyScans()
    private var selected = Database.zero
    private var asked = Deque<Request>()
    private var unconfirmed = Deque<(name: KeyName, answeredAt: Instant)>()
    /// A scan may have missed a key because of a command that the stream has not brought yet.
    private var unconfirmedScans: [(database: Database?, answeredAt: Instant)] = []
    /// Requests that ask for offsets.
    private var offsetRequestCount = 0
    private var replies = ReplyReader(stringByteLimit: valueByteLimit)
    /// The replies to the first request so far.
    private var parts: [Reply] = []
    private var loginReplies = 0
    /// Servers before Redis 7 report only a key's remaining time to live.
    private var knowsExpiryTime = true

    /// About what the latest values took. It begins high, so that large ones do not come at once.
    private var usualByteCount = 512 << 10

    /// Maximum number of requests that are under way at a time, and of the bytes that they ask for.
    private static let requestLimit = 1_024
    private static let requestedByteLimit = 8 << 20
    /// No server holds a larger value.
    static let valueByteLimit = 1 << 40
    /// A server does nothing else while it lists a slot.
    private static let listingLimit = 8

    /// Keys whose present value was not read yet, and slots or databases that were not listed.
    var backlog: Int { reads.count + asked.count + unlisted.count + scans.backlog }

    /// The keys whose values were not read yet.
    var pendingNames: [KeyName] {
        var all = Array(reads)
        for case .read(let read, _, _) in asked { all.append(read) }
        return all.filter { !$0.isProbe }.map(\.name)
    }

    /// Whether slots or databases have yet to be listed.
    var isListing: Bool { !unlisted.isEmpty || listingCount > 0 || scans.backlog > 0 }

    /// Whether a large key is being read.
    var awaitsOffsets: Bool { offsetRequestCount > 0 }

    mutating func add(_ name: KeyName, isAsking: Bool = false) {
        add(Read(name: name, isAsking: isAsking))
    }

    /// Asks whether the key exists, which costs less than its value.
    mutating func probe(_ name: KeyName) { add(Read(name: name, isProbe: true)) }

    private mutating func add(_ read: Read) {
        switch stages.updateValue(.waiting, forKey: read) {
        case nil: reads.append(read)
        case .waiting: break
        case .sent, .sentAndNamedAgain: stages[read] = .sentAndNamedAgain
        }
    }

    mutating func list(_ slot: HashSlot) { unlisted.insert(slot) }

    mutating func scan(_ database: Database?, slots: SlotSet = .all) {
        scans.add(database, slots: slots)
    }

    /// The stream has passed everything that was read before this time.
    mutating func confirm(before time: Instant) {
        while let first = unconfirmed.first, first.answeredAt < time { _ = unconfirmed.popFirst() }
        unconfirmedScans.removeAll { $0.answeredAt < time }
    }

    /// The stream has ended. The node that continues it may never have had the latest values.
    ///
    /// - Returns: The keys that are not read, or not confirmed. The reader forgets them.
    mutating func takeUnconfirmed() -> [KeyName] {
        repeatRequests()
        for (database, _) in exchange(&unconfirmedScans, with: []) { scan(database) }
        var names: [KeyName] = []
        while let read = unconfirmed.popFirst() { names.append(read.name) }
        while let read = reads.popFirst() { names.append(read.name) }
        stages = [:]
        return names
    }

    /// Returns the first bytes for a new connection. Requests without an answer are repeated.
    mutating func greeting(_ credentials: SourceCredentials?, isOfExport: Bool = false) -> [UInt8] {
        repeatRequests()
        loginReplies = credentials == nil ? 0 : 1
        asked.append(isOfExport ? .setup : .hint)
        return (credentials?.request ?? [])
            + (isOfExport ? request("CLIENT", "SETNAME", exportConnectionName) : noTouchRequest)
    }

    private mutating func repeatRequests() {
        while let request = asked.popFirst() {
            switch request {
            case .read(let read, _, _):
                stages[read] = nil
                add(read)
            case .listing(let slot): list(slot)
            case .scan, .setup, .hint: break
            }
        }
        if let name = changed.take() { add(name) }
        scans.restart()
        selected = .zero
        replies = ReplyReader(stringByteLimit: Self.valueByteLimit)
        parts = []
        listingCount = 0
        offsetRequestCount = 0
    }

    /// - Parameter isLarge: Whether the offsets of a key's read are needed.
    mutating func takeRequests(
        at now: Instant, isLarge: (KeyName) -> Bool = { _ in false }
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        let hasRoom = reads.count < KeyScans.backlogLimit
        while hasRoom, listingCount < Self.listingLimit, let slot = unlisted.removeFirst() {
            listingCount += 1
            asked.append(.listing(slot))
            bytes += listingRequest(for: slot)
        }
        if hasRoom, let step = scans.nextStep() {
            select(step.database ?? .zero, in: &bytes)
            asked.append(.scan(step.database))
            bytes += step.request
        }
        let limit = min(Self.requestLimit, max(1, Self.requestedByteLimit / usualByteCount))
        while let read = reads.first, asked.count < (read.isProbe ? Self.requestLimit : limit) {
            reads.removeFirst()
            stages[read] = .sent
            select(read.name.database ?? .zero, in: &bytes)
            let withOffsets = !read.isAsking && !read.isProbe && isLarge(read.name)
            if withOffsets { offsetRequestCount += 1 }
            asked.append(.read(read, sentAt: now, withOffsets: withOffsets))
            if withOffsets { bytes += request("INFO", "replication") }
            if !read.isProbe { append("*2\r\n$4\r\nDUMP\r\n", for: read, to: &bytes) }
            let expiry: StaticString =
                knowsExpiryTime ? "*2\r\n$11\r\nPEXPIRETIME\r\n" : "*2\r\n$4\r\nPTTL\r\n"
            append(expiry, for: read, to: &bytes)
            if withOffsets { bytes += request("INFO", "replication") }
        }
        return bytes
    }

    /// - Parameter head: A request of two words, without the second.
    private func append(_ head: StaticString, for read: Read, to bytes: inout [UInt8]) {
        if read.isAsking { bytes += request("ASKING") }
        head.withUTF8Buffer { bytes += $0 }
        appendWord(read.name.bytes, to: &bytes)
    }

    /// If the source refuses this, the connection ends before a later reply is used.
    private mutating func select(_ database: Database, in bytes: inout [UInt8]) {
        guard database != selected else { return }
        selected = database
        asked.append(.setup)
        bytes += request("SELECT", "\(database)")
    }

    mutating func receive(_ bytes: [UInt8]) { replies.append(bytes) }

    /// Returns the next answer, or nil when more bytes are needed.
    mutating func next(at now: ImportTime) throws(ImportError) -> Answer? {
        if let name = changed.take() { return .changed(name) }
        while let reply = try replies.next() {
            if loginReplies > 0 {
                loginReplies -= 1
                if case .error(let reason) = reply { throw ImportError(reason, isOfLogin: true) }
                continue
            }
            guard let request = asked.first else { throw reply.error ?? .protocolBroken }
            parts.append(reply)
            guard parts.count == request.replyCount else { continue }
            defer { parts.removeAll(keepingCapacity: true) }
            // A request that throws stays first, and the next connection repeats it.
            let answer = try answer(to: request, at: now)
            if case .read(let read, _, let withOffsets)? = asked.popFirst() {
                if withOffsets { offsetRequestCount -= 1 }
                finish(read, isReported: answer != nil)
            }
            if let answer { return answer }
        }
        return nil
    }

    /// The owner decides when to repeat a read that it hears of, because the value may be large.
    private mutating func finish(_ read: Read, isReported: Bool) {
        guard stages.removeValue(forKey: read) == .sentAndNamedAgain else { return }
        if isReported { changed = read.name } else { add(read) }
    }

    /// Nil when there is nothing to report.
    private mutating func answer(
        to request: Request, at now: ImportTime
    ) throws(ImportError) -> Answer? {
        switch request {
        case .read(let read, _, _) where read.isProbe:
            guard case .integer(let time) = parts[0], time != -2 else { return .missing(read.name) }
            unconfirmed.append((read.name, now.instant))
            return nil
        case .read(let read, let sentAt, let withOffsets):
            return try answer(to: read, sentAt: sentAt, withOffsets: withOffsets, at: now)
        case .listing:
            guard let names = parts[0].strings else { throw parts[0].error ?? .protocolBroken }
            listingCount -= 1
            return .names(names)
        case .scan(let database):
            guard let names = scans.take(parts[0]) else { throw parts[0].error ?? .protocolBroken }
            unconfirmedScans.removeAll { $0.database == database }
            unconfirmedScans.append((database, now.instant))
            return .scanned(names)
        case .setup:
            if let error = parts[0].error { throw error }
            return nil
        case .hint: return nil
        }
    }

    /// Nil when the key must be read again.
    private mutating func answer(
        to read: Read, sentAt: Instant, withOffsets: Bool, at now: ImportTime
    ) throws(ImportError) -> Answer? {
        for case .error(let reason) in parts { return try answer(to: read, refused: reason) }
        let key: ImportedKey
        switch (parts[parts.count == 4 ? 1 : 0], parts[withOffsets ? 2 : parts.count - 1]) {
        case (.bulk(nil), _), (.bulk, .integer(-2)): key = read.name.removed
        case (.bulk(let value?), .integer(let time)):
            let base = knowsExpiryTime ? 0 : now.unixMilliseconds
            let expiry = time < 0 ? 0 : max(1, base + min(time, .max - base))
            key = ImportedKey(
                read.name.bytes, in: read.name.database, payload: value, expiry: expiry)
        default: throw .protocolBroken
        }
        usualByteCount = max(key.payload?.count ?? 0, usualByteCount * 7 / 8, 1)
        unconfirmed.append((read.name, now.instant))
        let offsets = withOffsets ? try Self.offsets(parts[0], parts[3]) : nil
        return .key(key, isAsking: read.isAsking, sentAt: sentAt, offsets: offsets)
    }

    /// A server executes requests that arrive together without a break, so both are usually equal.
    private static func offsets(
        _ before: Reply, _ after: Reply
    ) throws(ImportError) -> ClosedRange<Int64> {
        let offsets = [before, after].compactMap { reply in
            SourceReport.fields(in: reply.text ?? "")["master_repl_offset"].flatMap { Int64($0) }
        }
        guard offsets.count == 2, offsets[0] <= offsets[1] else { throw .protocolBroken }
        return offsets[0]...offsets[1]
    }

    private mutating func answer(
        to read: Read, refused reason: String
    ) throws(ImportError) -> Answer? {
        if reason.hasPrefix("ASK "), !read.isAsking { return .ask(read.name) }
        if reason.hasPrefix("ERR unknown command"), reason.contains("PEXPIRETIME") {
            knowsExpiryTime = false
            add(read)
            return nil
        }
        let error = ImportError(reason)
        if reason.hasPrefix("MOVED ") || reason.hasPrefix("ASK ") {
            return .later(read.name, reason: "the source is migrating slot \(read.name.sourceSlot)")
        }
        guard error.mayPass else { throw error }
        return .later(read.name, reason: "\(error)")
    }
}

/// Keeps the reads of a connection from changing the order in which the server evicts keys. Servers
/// before Redis 7.2 refuse it.
package let noTouchRequest = request("CLIENT", "NO-TOUCH", "ON")

/// Asks for all keys that a node has in the slot.
func listingRequest(for slot: HashSlot) -> [UInt8] {
    request("CLUSTER", "GETKEYSINSLOT", "\(slot)", "\(Int32.max)")
}

extension SlotSet {
    mutating func removeFirst() -> HashSlot? {
        guard !isEmpty, let slot = slots.first(where: { _ in true }) else { return nil }
        remove(slot)
        return slot
    }
}
