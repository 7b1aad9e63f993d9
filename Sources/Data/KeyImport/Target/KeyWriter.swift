import DequeModule
import EmberCluster
import RDBFormat
import RESPCodec

/// Writes keys to one primary of the target, many at a time, in the order of the calls.
///
/// A write sets the key to a value or removes it, whatever it was before, so it may be repeated. A
/// large value is written in pieces, and the key changes only with the last step.
/// While it waits for replies, small writes to other keys go ahead of it.
/// With ``keepsExisting``, a write only creates its key, and counts as taken if the key exists.
///
/// Nothing follows a `SELECT` until it is answered, because after a refusal it would go into the
/// wrong database. So the order holds only within a database: those of one are sent together.
struct KeyWriter {
    private let keepsExisting: Bool
    /// Nil for a primary of this cluster.
    private let foreign: ExportTarget?
    private var unsent = Deque<Request>()
    /// Writes that replace no key of a type which this cluster lacks. They precede ``unsent``.
    private var cleared = Deque<ImportedKey>()
    /// Requests for types that have no reply yet.
    private var typeRequestCount = 0
    private var asked = Deque<Request>()
    private var large = LargeWrites()
    /// The value whose pieces are being sent. It has left the queues.
    private var staged: ImportedKey?
    /// The staging key of a value whose connection has ended. The next one removes it.
    private var abandoned: KeyName?
    /// Nil until the primary has accepted a `SELECT`.
    private var selected: Database?
    /// Whether the next requests depend on the reply to a selection or to a lookup.
    private var isWaiting = false
    /// The key of the last lookup, if the primary did not have it.
    private var absent: KeyName?
    private var replies = ReplyReader(stringByteLimit: ValueReader.valueByteLimit)
    /// Replies to ``TargetFence`` that are missing.
    private var fenceReplyCount = TargetFence.requests.count
    /// Whether the last of these replies lists the clients of a foreign target.
    private var awaitsClients = false
    /// The requests that follow from that list.
    private var fenceRequests: [UInt8] = []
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

    init(keepsExisting: Bool = false, foreign: ExportTarget? = nil) {
        self.keepsExisting = keepsExisting
        self.foreign = foreign
    }

    var isIdle: Bool { asked.isEmpty && unsent.isEmpty && cleared.isEmpty && staged == nil }
    /// Whether the primary may still execute requests that it was sent.
    var awaitsReplies: Bool { !asked.isEmpty }
    /// Keys that are not answered.
    var backlog: Int {
        unsent.count + cleared.count + asked.count - large.pendingCommandCount
            + (staged == nil ? 0 : 1)
    }

    /// The keys whose values are not answered.
    var pendingNames: [KeyName] {
        var keys = asked.compactMap(\.key) + unsent.compactMap(\.key)
        keys += cleared
        if let staged { keys.append(staged) }
        return keys.map(\.fullName)
    }

    /// The part of ``pendingByteCount`` that belongs to the value whose pieces are being sent.
    var stagedByteCount: Int { staged?.byteCount ?? 0 }

    /// Reads the primary's value of the key, and changes nothing.
    mutating func compare(_ key: ImportedKey) {
        pendingByteCount += key.byteCount
        unsent.append(.comparison(key))
    }

    mutating func replaceLibraries(with codes: [[UInt8]]) { unsent.append(.libraries(codes)) }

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
        var requests = TargetFence.requests(after: credentials)
        awaitsClients = foreign != nil
        if awaitsClients {
            requests = (credentials.map { [$0.request] } ?? []) + [request("CLIENT", "LIST")]
        }
        if let name = abandoned.take() { unsent.prepend(.discard(name)) }
        fenceReplyCount = requests.count
        return Array(requests.joined())
    }

    /// The request to send now. Only further writes may overtake one that waits for a type, so that
    /// a listing still shows all earlier writes.
    private var nextRequest: Request? {
        if let key = cleared.first { return .write(key) }
        guard foreign?.mayHaveOtherTypes == true else { return unsent.first }
        if case .write(let key)? = unsent.first, key.database == nil || key.database == selected {
            return .type(key)
        }
        return typeRequestCount == 0 ? unsent.first : nil
    }

    private func takesInPieces(_ key: ImportedKey) -> Bool {
        foreign?.takesInPieces(key) ?? large.takes(key)
    }

    /// Whether the request may be sent before the staged value has its name.
    private func mayOvertakeStaged(_ request: Request) -> Bool {
        guard let staged else { return true }
        guard request.database == nil || request.database == selected else { return false }
        func isOther(_ name: [UInt8]) -> Bool { name != staged.name && name != large.staging }
        if case .write(let key) = request { return isOther(key.name) && !takesInPieces(key) }
        if case .forward(let command) = request {
            return command.keys.allSatisfy { isOther($0.name.bytes) }
        }
        if case .type = request { return true }
        return false
    }

    /// - Throws: ``ImportError/malformedValue``, and ``ImportError/cannotHold(_:)``.
    mutating func takeRequests() throws(ImportError) -> [UInt8] {
        var bytes = exchange(&fenceRequests, with: [])
        try writePieces(to: &bytes)
        while fenceReplyCount == 0, !isWaiting, var next = nextRequest, mayOvertakeStaged(next) {
            if let foreign, case .write(let key) = next, let blocker = foreign.blocker(for: key) {
                throw .cannotHold(blocker)
            }
            if let database = next.database, database != selected {
                isWaiting = true
                asked.append(.selection(database))
                return bytes + request("SELECT", "\(database)")
            }
            switch next {
            case .write(let key) where keepsExisting && large.takes(key) && absent != key.fullName:
                // The primary may have no room for a second copy, as when a restore is repeated.
                appendRequest([Array("EXISTS".utf8), key.name], to: &bytes)
                isWaiting = true
                next = .lookup(key)
            case .write(let key) where takesInPieces(key):
                staged = key
                removeNextRequest()
                try writePieces(to: &bytes)
                continue
            case .write(let key) where foreign?.needsCommands(for: key) == true:
                next = .transaction(key, replyCount: try HashTransaction.write(key, to: &bytes))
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
            case .type(let key):
                typeRequestCount += 1
                bytes += "*2\r\n$4\r\nTYPE\r\n".utf8
                appendWord(key.name, to: &bytes)
            case .comparison(let key):
                for command in ["DUMP", "PEXPIRETIME"] {
                    appendRequest([Array(command.utf8), key.name], to: &bytes)
                }
            case .libraries(let codes):
                let words = ["FUNCTION", "RESTORE"].map { Array($0.utf8) }
                appendRequest(
                    words + [FunctionPayload.dump(codes), Array("FLUSH".utf8)], to: &bytes)
            case .lookup, .piece, .end, .transaction, .selection:
                preconditionFailure("such a request is never queued")
            }
            asked.append(next)
            removeNextRequest()
        }
        return bytes
    }

    private mutating func removeNextRequest() {
        if cleared.popFirst() == nil { _ = unsent.popFirst() }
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

    /// Goes on with the staged value, as far as the replies allow.
    private mutating func writePieces(to bytes: inout [UInt8]) throws(ImportError) {
        guard let key = staged else { return }
        while large.hasRoom, !large.isSent {
            let commands = try large.nextCommands(of: key)
            bytes += commands.bytes
            for size in commands.sizes { asked.append(.piece(byteCount: size)) }
        }
        guard large.isSent, large.pendingCommandCount == 0 else { return }
        staged = nil
        absent = nil
        let end = large.end(key, keepsExisting: keepsExisting)
        for words in end.commands { appendRequest(words, to: &bytes) }
        asked.append(.end(key, replyCount: end.commands.count, failure: end.failure))
    }

    mutating func receive(_ bytes: [UInt8]) { replies.append(bytes) }

    /// Nil when more bytes are needed.
    mutating func next() throws(ImportError) -> Answer? {
        while let reply = try replies.next() {
            // A node that takes no more clients says so once, and closes the connection.
            if fenceReplyCount > 0 {
                takeFenceReply(reply)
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
            case .transaction(let key, _):
                return try answer(for: key, refusal: HashTransaction.refusal(in: parts))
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
            case .type(let key): if let answer = try clear(key, type: reply) { return answer }
            case .comparison(let key): return try answer(forComparing: key)
            case .libraries(let codes):
                // A server that refuses functions has none to remove.
                guard let reason = reply.errorText, !codes.isEmpty || ImportError(reason).mayPass
                else { return .libraries(refusal: nil) }
                try Self.requireTemporary(reason)
                return .libraries(refusal: reason)
            }
        }
        return nil
    }

    private mutating func takeFenceReply(_ reply: Reply) {
        fenceReplyCount -= 1
        guard fenceReplyCount == 0, exchange(&awaitsClients, with: false) else { return }
        let requests = ExportTarget.fence(reply)
        fenceRequests = Array(requests.joined())
        fenceReplyCount = requests.count
    }

    /// - Returns: Nil if the write goes ahead.
    private mutating func clear(_ key: ImportedKey, type: Reply) throws(ImportError) -> Answer? {
        typeRequestCount -= 1
        guard let name = type.text else {
            return try answer(for: key, refusal: type.errorText ?? "expected the type of a key")
        }
        guard name != "none", RDBType.Kind(rawValue: name)?.isStored != true else {
            cleared.append(key)
            return nil
        }
        guard key.payload == nil else { throw .cannotHold(.nameInUse(type: "\(name.prefix(64))")) }
        return try answer(for: key, refusal: nil)
    }

    private mutating func answer(forComparing key: ImportedKey) throws(ImportError) -> Answer {
        guard case .bulk(let payload) = parts[0], case .integer(let time) = parts[1] else {
            let refusal = parts.lazy.compactMap(\.errorText).first
            return try answer(for: key, refusal: refusal ?? "expected the value of a key")
        }
        pendingByteCount -= key.byteCount
        let found = ImportedKey(
            key.name, in: key.database, payload: time == -2 ? nil : payload, expiry: max(0, time))
        // An export leaves keys alone that this cluster cannot store.
        return .found(found.leftOut == nil ? found : key.fullName.removed, expected: key)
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
        guard let refusal else { return .taken(key.fullName) }
        if keepsExisting, refusal.hasPrefix("BUSYKEY") { return .taken(key.fullName) }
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
        if let staged { cleared.prepend(staged) }
        for request in Array(asked) + cleared.map(Request.write) + unsent {
            switch request {
            case .libraries: answers.append(.libraries(refusal: reason))
            case .write(let key), .lookup(let key), .transaction(let key, _), .type(let key),
                .comparison(let key):
                answers.append(.returned(key, reason: reason))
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
        self = KeyWriter(keepsExisting: keepsExisting, foreign: foreign)
        abandoned = staging
        return answers
    }
}

extension ImportedKey {
    /// About what it takes until it is written.
    var byteCount: Int { name.count + (payload?.count ?? 0) + 100 }
}
