import DequeModule
import EmberCluster
import RDBFormat
import RESPCodec

/// Writes keys to one primary of this cluster, many at a time, in the order of the calls.
///
/// A write sets the key to a value or removes it, whatever it was before, so it may be repeated. A
/// large value is written in pieces, and the key changes only with the last step.
/// With ``keepsExisting``, a write only creates its key, and counts as taken if the key exists.
///
/// Nothing follows a `SELECT` until it is answered, because after a refusal it would go into the
/// wrong database. So the order holds only within a database: those of one are sent together.
struct KeyWriter {
    enum Answer {
        case taken
        /// The primary has taken more of a large value than ever before.
        case advanced
        /// A forwarded command is answered, or never will be.
        case forwarded(ForwardedCommand, isConfirmed: Bool)
        /// The primary did not take the key now. It may do so later, or another one may.
        case returned(ImportedKey, reason: String)
        /// The keys of a slot; nil if the primary does not serve it now.
        case listed(HashSlot, [[UInt8]]?)
        /// The reply to a step of a scan; nil if none comes.
        case scanned(Reply?)
        /// The primary refuses a database. Nothing is sent until the connection has ended.
        case unselected(reason: String)
        /// The primary serves so many keys, and its replicas have all that it was sent.
        case confirmed(keyCount: Int)
        case unconfirmed(reason: String)
    }

    private enum Request: Sendable {
        case write(ImportedKey)
        /// Asks whether the key of a large value exists.
        case lookup(ImportedKey)
        /// One command of a large value.
        case piece(byteCount: Int)
        /// The commands that end a large value; see ``LargeWrites/end(_:keepsExisting:)``.
        case end(ImportedKey, replyCount: Int, failure: String?)
        case forward(ForwardedCommand)
        /// Removes a key that may have a part of its value. The key is written again later.
        case discard(KeyName)
        case listing(HashSlot)
        case scan(KeyScans.Step)
        case selection(Database)
        case confirmation(replicaCount: Int, hasDatabases: Bool)

        var replyCount: Int {
            switch self {
            case .write, .lookup, .piece, .discard, .scan, .selection: 1
            case .end(_, let count, _): count
            case .forward(let command): command.replyCount
            case .listing: 3
            case .confirmation(_, let hasDatabases): hasDatabases ? 3 : 2
            }
        }

        /// The database that must be selected; nil if any will do.
        var database: Database? {
            switch self {
            case .write(let key): key.database
            case .forward(let command): command.keys[0].name.database
            case .discard(let name): name.database
            case .scan(let step): step.database
            case .lookup, .piece, .end, .listing, .selection, .confirmation: nil
            }
        }
    }

    let node: NodeID
    private let keepsExisting: Bool
    private var unsent = Deque<Request>()
    private var asked = Deque<Request>()
    private var large = LargeWrites()
    /// The staging key of a value whose connection has ended. The next one removes it.
    private var abandoned: KeyName?
    /// Nil until the primary has accepted a `SELECT`.
    private var selected: Database?
    /// Whether the next requests depend on the reply to a selection or to a lookup.
    private var isWaiting = false
    /// The key of the last lookup, if the primary did not have it.
    private var absent: KeyName?
    private var replies = ReplyReader()
    /// Replies to ``TargetFence`` that are missing.
    private var fenceReplyCount = TargetFence.requests.count
    /// The replies to the first request so far.
    private var parts: [Reply] = []
    /// Slots whose keys are being listed.
    private(set) var listingCount = 0
    /// Bytes of keys that are not answered.
    private(set) var pendingByteCount = 0

    /// An error with the generic prefix means that the request itself is wrong. It is not repeated.
    private static let permanentError = "ERR "

    /// The error of `RESTORE` for a value that cannot be decoded.
    private static let formatError = "ERR Bad data format"

    init(to node: NodeID, keepsExisting: Bool = false) {
        self.node = node
        self.keepsExisting = keepsExisting
    }

    var isIdle: Bool { asked.isEmpty && unsent.isEmpty }
    /// Keys that are not answered.
    var backlog: Int { unsent.count + asked.count - large.pendingCommandCount }

    mutating func write(_ key: ImportedKey) {
        pendingByteCount += key.byteCount
        unsent.append(.write(key))
    }

    mutating func forward(_ command: ForwardedCommand) {
        pendingByteCount += command.byteCount
        unsent.append(.forward(command))
    }

    mutating func list(_ slot: HashSlot) {
        listingCount += 1
        unsent.append(.listing(slot))
    }

    mutating func scan(_ step: KeyScans.Step) { unsent.append(.scan(step)) }

    mutating func confirm(replicaCount: Int, hasDatabases: Bool) {
        unsent.append(.confirmation(replicaCount: replicaCount, hasDatabases: hasDatabases))
    }

    private static func answer(_ replies: [Reply], replicaCount: Int) -> Answer {
        let error = replies.lazy.compactMap(\.error).first
        guard case .integer(let replicas) = replies[0], case .integer(var keys) = replies[1],
            error == nil
        else { return .unconfirmed(reason: error?.description ?? "expected an integer reply") }
        // `DBSIZE` counts one database.
        if replies.count > 2 { keys = Int64(SourceReport.keyCount(in: replies[2].text ?? "")) }
        return replicas >= replicaCount
            ? .confirmed(keyCount: Int(min(max(0, keys), Int64(RDBStream.keyCountLimit))))
            : .unconfirmed(reason: "a replica has not received all imported keys yet")
    }

    /// The first bytes for a new connection.
    mutating func greeting(_ credentials: SourceCredentials?) -> [UInt8] {
        let requests = TargetFence.requests(after: credentials)
        if let name = abandoned.take() { unsent.prepend(.discard(name)) }
        fenceReplyCount = requests.count
        return Array(requests.joined())
    }

    /// - Throws: ``ImportError/malformedValue``.
    mutating func takeRequests() throws(ImportError) -> [UInt8] {
        var bytes: [UInt8] = []
        while fenceReplyCount == 0, !isWaiting, var next = unsent.first {
            if let database = next.database, database != selected {
                isWaiting = true
                asked.append(.selection(database))
                return bytes + request("SELECT", "\(database)")
            }
            switch next {
            case .write(let key) where large.takes(key) && keepsExisting && absent != key.fullName:
                // The primary may have no room for a second copy, as when a restore is repeated.
                appendRequest([Array("EXISTS".utf8), key.name], to: &bytes)
                isWaiting = true
                next = .lookup(key)
            case .write(let key) where large.takes(key):
                guard let end = try writePieces(of: key, to: &bytes) else { return bytes }
                next = end
            case .write(let key): writeWhole(key, to: &bytes)
            case .forward(let command): command.write(to: &bytes)
            case .discard(let name): appendRequest([Array("DEL".utf8), name.bytes], to: &bytes)
            case .scan(let step): bytes += step.request
            case .listing(let slot):
                // A node lists any slot, also one that it has given away. So a read before the
                // listing and one after it show that the node serves the slot.
                var probe: [UInt8] = []
                let name = LargeWrites.stagingKey(in: slot)
                appendRequest([Array("EXISTS".utf8), name], to: &probe)
                bytes += probe + listingRequest(for: slot) + probe
            case .confirmation(let replicaCount, let hasDatabases):
                // Only a primary with a lease answers both requests without an error.
                bytes += request("WAIT", "\(replicaCount)", "500") + request("DBSIZE")
                if hasDatabases { bytes += request("INFO", "keyspace") }
            case .lookup, .piece, .end, .selection:
                preconditionFailure("such a request is never queued")
            }
            asked.append(next)
            _ = unsent.popFirst()
        }
        return bytes
    }

    private func writeWhole(_ key: ImportedKey, to bytes: inout [UInt8]) {
        guard let payload = key.payload else {
            bytes += "*2\r\n$3\r\nDEL\r\n".utf8
            return appendWord(key.name, to: &bytes)
        }
        var expiry: [UInt8] = []
        appendDigits(key.expiry, to: &expiry)
        bytes += (keepsExisting ? "*5\r\n$7\r\nRESTORE\r\n" : "*6\r\n$7\r\nRESTORE\r\n").utf8
        appendWord(key.name, to: &bytes)
        appendWord(expiry, to: &bytes)
        appendWord(payload, to: &bytes)
        if !keepsExisting { bytes += "$7\r\nREPLACE\r\n".utf8 }
        bytes += "$6\r\nABSTTL\r\n".utf8
    }

    /// - Returns: The request that ends the value; nil if more replies must come first.
    private mutating func writePieces(
        of key: ImportedKey, to bytes: inout [UInt8]
    ) throws(ImportError) -> Request? {
        while large.hasRoom, !large.isSent {
            let commands = try large.nextCommands(of: key)
            bytes += commands.bytes
            for size in commands.sizes { asked.append(.piece(byteCount: size)) }
        }
        guard large.isSent, large.pendingCommandCount == 0 else { return nil }
        absent = nil
        let end = large.end(key, keepsExisting: keepsExisting)
        for words in end.commands { appendRequest(words, to: &bytes) }
        return .end(key, replyCount: end.commands.count, failure: end.failure)
    }

    mutating func receive(_ bytes: [UInt8]) { replies.append(bytes) }

    /// Nil when more bytes are needed.
    mutating func next() throws(ImportError) -> Answer? {
        while let reply = try replies.next() {
            // A node that takes no more clients says so once, and closes the connection.
            if fenceReplyCount > 0 {
                fenceReplyCount -= 1
                continue
            }
            guard let request = asked.first else { throw .protocolBroken }
            parts.append(reply)
            guard parts.count == request.replyCount else { continue }
            defer { parts.removeAll(keepingCapacity: true) }
            _ = asked.popFirst()
            switch request {
            case .write(let key): return try answer(for: key, refusal: reply.errorText)
            case .lookup(let key):
                isWaiting = false
                guard reply == .integer(0) else {
                    return try answer(for: key, refusal: reply.errorText)
                }
                absent = key.fullName
                unsent.prepend(.write(key))
            case .piece(let byteCount):
                if large.answer(reply, byteCount: byteCount) { return .advanced }
            case .end(let key, _, nil): return try answer(forRenaming: key)
            case .end(let key, _, let failure): return try answer(for: key, refusal: failure)
            case .discard: break
            case .forward(let command): return answer(for: command, reply)
            case .listing(let slot):
                listingCount -= 1
                if let reason = parts[1].errorText { try Self.requireTemporary(reason) }
                return .listed(slot, parts.allSatisfy { $0.error == nil } ? parts[1].strings : nil)
            case .scan:
                if let reason = reply.errorText { try Self.requireTemporary(reason) }
                return .scanned(reply)
            case .selection(let database):
                // The primary may not know yet that the cluster has more databases now.
                if let reason = reply.errorText { return .unselected(reason: reason) }
                enter(database)
            case .confirmation(let count, _): return Self.answer(parts, replicaCount: count)
            }
        }
        return nil
    }

    private mutating func enter(_ database: Database) {
        selected = database
        isWaiting = false
        let others = unsent.filter { $0.database != database }
        unsent.removeAll { $0.database != database }
        unsent += others
    }

    private mutating func answer(
        for key: ImportedKey, refusal: String?
    ) throws(ImportError) -> Answer {
        pendingByteCount -= key.byteCount
        guard let refusal else { return .taken }
        if keepsExisting, refusal.hasPrefix("BUSYKEY") { return .taken }
        try Self.requireTemporary(refusal)
        return .returned(key, reason: redactingKeys(inError: refusal))
    }

    /// ``parts`` has the replies to the transaction that names a large value.
    private mutating func answer(forRenaming key: ImportedKey) throws(ImportError) -> Answer {
        var results: [Reply] = []
        if case .list(let replies)? = parts.last { results = replies }
        // The `DEL` of the staging key follows the reply that counts.
        if keepsExisting { _ = results.popLast() }
        let refusal = (parts + results.suffix(1)).lazy.compactMap(\.errorText).first
        guard refusal == "ERR no such key" else {
            if refusal != nil {
                unsent.append(.discard(LargeWrites.stagingKey(of: key)))
            }
            return try answer(for: key, refusal: refusal)
        }
        guard results.first == .integer(1) else {
            return try answer(for: key, refusal: LargeWrites.evicted)
        }
        if keepsExisting { return try answer(for: key, refusal: nil) }
        // The value has expired, so it removes the former one, as `RESTORE` does.
        pendingByteCount -= key.byteCount
        return .returned(key.fullName.removed, reason: "a large value has expired")
    }

    /// - Parameter reply: To `EXEC`.
    private mutating func answer(for command: ForwardedCommand, _ reply: Reply) -> Answer {
        pendingByteCount -= command.byteCount
        let outcome = command.outcome(of: reply)
        if outcome == .lackedKey { for key in command.keys { unsent.append(.discard(key.name)) } }
        return .forwarded(command, isConfirmed: outcome == .confirmed)
    }

    private static func requireTemporary(_ error: String) throws(ImportError) {
        if error == formatError { throw .malformedValue }
        if error.hasPrefix(permanentError) { throw .notTaken(redactingKeys(inError: error)) }
    }

    /// The connection has ended.
    ///
    /// - Returns: The answers to the requests that it has left open.
    mutating func reset(_ reason: String) -> [Answer] {
        var answers: [Answer] = []
        var staging = large.staging.map { KeyName($0, in: selected) } ?? abandoned
        while let request = asked.popFirst() ?? unsent.popFirst() {
            switch request {
            case .write(let key), .lookup(let key): answers.append(.returned(key, reason: reason))
            case .end(let key, _, _):
                answers.append(.returned(key, reason: reason))
                staging = staging ?? LargeWrites.stagingKey(of: key)
            case .piece, .discard, .selection: break
            case .scan: answers.append(.scanned(nil))
            case .forward(let command): answers.append(.forwarded(command, isConfirmed: false))
            case .listing(let slot): answers.append(.listed(slot, nil))
            case .confirmation: answers.append(.unconfirmed(reason: reason))
            }
        }
        self = KeyWriter(to: node, keepsExisting: keepsExisting)
        abandoned = staging
        return answers
    }
}

extension ImportedKey {
    /// About what it takes until it is written.
    var byteCount: Int { name.count + (payload?.count ?? 0) + 100 }
}
