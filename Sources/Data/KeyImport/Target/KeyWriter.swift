import EmberCluster

/// Writes keys to one primary of this cluster, many at a time.
///
/// A write sets the key to a value or removes it, whatever it was before, so it may be repeated.
struct KeyWriter: Sendable {
    enum Answer {
        case taken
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
        case listing(HashSlot)
        case confirmation(replicaCount: Int)
    }

    let node: NodeID
    private var asked = FIFOQueue<Request>()
    private var requests: [UInt8] = []
    private var replies = ReplyReader()
    /// Replies to ``TargetFence`` that are missing.
    private var fenceReplyCount = TargetFence.requests.count
    /// The replies to the first listing or confirmation so far.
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

    var isIdle: Bool { asked.isEmpty }
    /// Keys that are not answered.
    var backlog: Int { asked.count }

    mutating func write(_ key: ImportedKey) {
        if let payload = key.payload {
            requests += "*6\r\n$7\r\nRESTORE\r\n".utf8
            appendWord(key.name, to: &requests)
            appendNumberWord(key.expiry)
            appendWord(payload, to: &requests)
            requests += "$7\r\nREPLACE\r\n$6\r\nABSTTL\r\n".utf8
        } else {
            requests += "*2\r\n$3\r\nDEL\r\n".utf8
            appendWord(key.name, to: &requests)
        }
        pendingByteCount += key.byteCount
        asked.append(.write(key))
    }

    /// A node lists any slot, also one that it has given away. So a read before the listing and one
    /// after it show that the node serves the slot.
    mutating func list(_ slot: HashSlot) {
        var probe: [UInt8] = []
        appendRequest([Array("EXISTS".utf8), Self.name(of: Self.probes[slot.index])], to: &probe)
        requests += probe + listingRequest(for: slot) + probe
        listingCount += 1
        asked.append(.listing(slot))
    }

    /// Only a primary with a lease answers both requests without an error.
    mutating func confirm(replicaCount: Int) {
        requests += request("WAIT", "\(replicaCount)", "500") + request("DBSIZE")
        asked.append(.confirmation(replicaCount: replicaCount))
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

    private mutating func appendNumberWord(_ number: Int64) {
        var digits: [UInt8] = []
        appendDigits(number, to: &digits)
        appendWord(digits, to: &requests)
    }

    /// The first bytes for a new connection.
    mutating func greeting(_ credentials: SourceCredentials?) -> [UInt8] {
        let requests = TargetFence.requests(after: credentials)
        fenceReplyCount = requests.count
        return Array(requests.joined())
    }

    mutating func takeRequests() -> [UInt8] {
        guard fenceReplyCount == 0 else { return [] }
        defer { requests = [] }
        return requests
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
                pendingByteCount -= key.byteCount
                guard case .error(let reason) = reply else { return .taken }
                if reason.hasPrefix(Self.permanentError) { throw .notTaken(reason) }
                return .returned(key, reason: reason)
            case .listing(let slot)?:
                parts.append(reply)
                guard parts.count == 3 else { continue }
                defer { parts = [] }
                _ = asked.popFirst()
                listingCount -= 1
                if case .error(let reason) = parts[1], reason.hasPrefix(Self.permanentError) {
                    throw .notTaken(reason)
                }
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

    /// The connection has ended.
    ///
    /// - Returns: The answers to the requests that it has left open.
    mutating func reset(_ reason: String) -> [Answer] {
        var answers: [Answer] = []
        while let request = asked.popFirst() {
            switch request {
            case .write(let key): answers.append(.returned(key, reason: reason))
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
