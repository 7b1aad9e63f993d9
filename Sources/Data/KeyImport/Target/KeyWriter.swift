import EmberCluster

/// Writes keys to one primary of this cluster, many at a time, in the order of the calls.
///
/// A write sets the key to a value or removes it, whatever it was before, so it may be repeated. A
/// large value is written as `DEL`, commands that each add a piece, and its expiry.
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
        /// The primary serves so many keys, and its replicas have all that it was sent.
        case confirmed(keyCount: Int)
        case unconfirmed(reason: String)
    }

    private enum Request: Sendable {
        case write(ImportedKey)
        /// One command of the large value with this number. Its last command counts as `write`.
        case piece(of: Int, byteCount: Int)
        /// The command that removes the mark of the large value with this number.
        case unmark(of: Int)
        case forward(ForwardedCommand)
        /// Removes a key that may have a part of its value. The key is written again later.
        case discard([UInt8])
        case listing(HashSlot)
        case confirmation(replicaCount: Int)
    }

    let node: NodeID
    private var unsent = FIFOQueue<Request>()
    private var asked = FIFOQueue<Request>()
    private var large = LargeWrites()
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

    /// A key of two bytes for each slot.
    private static let probes: [UInt16] = {
        var probes = [UInt16](repeating: 0, count: HashSlot.count)
        for probe in 0...UInt16.max { probes[keySlot(name(of: probe)).index] = probe }
        return probes
    }()

    private static func name(of probe: UInt16) -> [UInt8] {
        [UInt8(probe >> 8), UInt8(probe & 0xFF)]
    }

    init(to node: NodeID) { self.node = node }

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

    mutating func confirm(replicaCount: Int) {
        unsent.append(.confirmation(replicaCount: replicaCount))
    }

    private static func answer(_ replies: [Reply], replicaCount: Int) -> Answer {
        guard case .integer(let replicas) = replies[0], case .integer(let keys) = replies[1] else {
            let error = replies[0].error ?? replies[1].error
            return .unconfirmed(reason: error?.description ?? "no number")
        }
        return replicas >= replicaCount
            ? .confirmed(keyCount: Int(min(max(0, keys), Int64(RDBStream.keyCountLimit))))
            : .unconfirmed(reason: "a replica does not have all keys yet")
    }

    /// The first bytes for a new connection.
    mutating func greeting(_ credentials: SourceCredentials?) -> [UInt8] {
        let requests = TargetFence.requests(after: credentials)
        fenceReplyCount = requests.count
        return Array(requests.joined())
    }

    /// - Throws: ``ImportError/notTaken(_:)`` for a large value that is malformed.
    mutating func takeRequests() throws(ImportError) -> [UInt8] {
        var bytes: [UInt8] = []
        while fenceReplyCount == 0, let next = unsent.first {
            switch next {
            case .write(let key) where large.takes(key):
                guard try writePieces(of: key, to: &bytes) else { return bytes }
            case .write(let key): Self.writeWhole(key, to: &bytes)
            case .forward(let command): command.write(to: &bytes)
            case .discard(let name): appendRequest([Array("DEL".utf8), name], to: &bytes)
            case .listing(let slot):
                // A node lists any slot, also one that it has given away. So a read before the
                // listing and one after it show that the node serves the slot.
                var probe: [UInt8] = []
                let name = Self.name(of: Self.probes[slot.index])
                appendRequest([Array("EXISTS".utf8), name], to: &probe)
                bytes += probe + listingRequest(for: slot) + probe
            case .confirmation(let replicaCount):
                // Only a primary with a lease answers both requests without an error.
                bytes += request("WAIT", "\(replicaCount)", "500") + request("DBSIZE")
            case .piece, .unmark: preconditionFailure("a piece is made when it is sent")
            }
            asked.append(next)
            _ = unsent.popFirst()
        }
        return bytes
    }

    private static func writeWhole(_ key: ImportedKey, to bytes: inout [UInt8]) {
        guard let payload = key.payload else {
            bytes += "*2\r\n$3\r\nDEL\r\n".utf8
            return appendWord(key.name, to: &bytes)
        }
        var expiry: [UInt8] = []
        appendDigits(key.expiry, to: &expiry)
        bytes += "*6\r\n$7\r\nRESTORE\r\n".utf8
        appendWord(key.name, to: &bytes)
        appendWord(expiry, to: &bytes)
        appendWord(payload, to: &bytes)
        bytes += "$7\r\nREPLACE\r\n$6\r\nABSTTL\r\n".utf8
    }

    /// - Returns: Whether the value is written to its end.
    private mutating func writePieces(
        of key: ImportedKey, to bytes: inout [UInt8]
    ) throws(ImportError) -> Bool {
        while large.hasRoom {
            guard let commands = try large.nextCommands(of: key) else {
                if large.unmark(key, in: &bytes) { asked.append(.unmark(of: large.number)) }
                let last = key.expiry == 0 ? ["PERSIST"] : ["PEXPIREAT", "\(key.expiry)"]
                var words = last.map { Array($0.utf8) }
                words.insert(key.name, at: 1)
                appendRequest(words, to: &bytes)
                return true
            }
            bytes += commands.bytes
            for size in commands.sizes { asked.append(.piece(of: large.number, byteCount: size)) }
        }
        return false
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
            switch asked.first {
            case nil: throw .protocolBroken
            case .write(let key)?:
                _ = asked.popFirst()
                return try answer(for: key, reply)
            case .piece(let number, let byteCount)?:
                _ = asked.popFirst()
                let isProgress = large.answer(of: number, byteCount: byteCount, reply.errorText)
                if isProgress { return .advanced }
            case .unmark(let number)?:
                _ = asked.popFirst()
                if reply == .integer(0) { large.noteLostMark(of: number) }
                _ = large.answer(of: number, byteCount: 0, reply.errorText)
            case .discard?: _ = asked.popFirst()
            case .forward(let command)?:
                parts.append(reply)
                guard parts.count == command.replyCount else { continue }
                parts = []
                _ = asked.popFirst()
                return answer(for: command, reply)
            case .listing(let slot)?:
                parts.append(reply)
                guard parts.count == 3 else { continue }
                defer { parts = [] }
                _ = asked.popFirst()
                listingCount -= 1
                if let reason = parts[1].errorText { try Self.requireTemporary(reason) }
                return .listed(slot, parts.allSatisfy { $0.error == nil } ? parts[1].strings : nil)
            case .confirmation(let replicaCount)?:
                parts.append(reply)
                guard parts.count == 2 else { continue }
                defer { parts = [] }
                _ = asked.popFirst()
                return Self.answer(parts, replicaCount: replicaCount)
            }
        }
        return nil
    }

    /// - Parameter reply: To the last command for the key.
    private mutating func answer(for key: ImportedKey, _ reply: Reply) throws(ImportError) -> Answer
    {
        pendingByteCount -= key.byteCount
        if large.hasFailed { unsent.append(.discard(key.name)) }
        guard let reason = large.endValue() ?? reply.errorText else { return .taken }
        try Self.requireTemporary(reason)
        return .returned(key, reason: reason)
    }

    /// - Parameter reply: To `EXEC`.
    private mutating func answer(for command: ForwardedCommand, _ reply: Reply) -> Answer {
        pendingByteCount -= command.byteCount
        let outcome = command.outcome(of: reply)
        if outcome == .lackedKey { for key in command.keys { unsent.append(.discard(key.name)) } }
        return .forwarded(command, isConfirmed: outcome == .confirmed)
    }

    private static func requireTemporary(_ error: String) throws(ImportError) {
        if error.hasPrefix(permanentError) { throw .notTaken(error) }
    }

    /// The connection has ended.
    ///
    /// - Returns: The answers to the requests that it has left open.
    mutating func reset(_ reason: String) -> [Answer] {
        var answers: [Answer] = []
        while let request = asked.popFirst() ?? unsent.popFirst() {
            switch request {
            case .write(let key): answers.append(.returned(key, reason: reason))
            case .piece, .unmark, .discard: break
            case .forward(let command): answers.append(.forwarded(command, isConfirmed: false))
            case .listing(let slot): answers.append(.listed(slot, nil))
            case .confirmation: answers.append(.unconfirmed(reason: reason))
            }
        }
        self = KeyWriter(to: node)
        return answers
    }
}

extension ImportedKey {
    /// About what it takes until it is written.
    var byteCount: Int { name.count + (payload?.count ?? 0) + 100 }
}
