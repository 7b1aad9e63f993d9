// Single keys between the two shards of an open slot (DESIGN D7). They are written and removed by
// the commands of clients, so replicas and files follow.

package import EmberCluster
import RESPCodec

/// A key with its value.
package struct DumpedKey: Hashable, Sendable {
    package let key: [UInt8]
    /// The value as `DUMP` gives it.
    package let payload: [UInt8]
    /// In Unix milliseconds; 0 if the key does not expire.
    package let expiry: Int64

    package init(_ key: [UInt8], payload: [UInt8], expiry: Int64) {
        self.key = key
        self.payload = payload
        self.expiry = expiry
    }
}

/// A `MIGRATE` to the target of an open slot.
package struct KeyTransfer: Sendable {
    package enum Outcome: Hashable, Sendable {
        /// The keys that were here are safe at the target, and their removal is safe here.
        case done
        /// None of the keys was here.
        case noKey
        /// The target has refused a key, with this error line. The other keys have moved.
        case refused(String)
        /// Each key is on one of the two sides; nobody has waited to see on which.
        case interrupted(String)

        package static let stopped = Outcome.interrupted("the node is stopping")
    }

    package let slot: HashSlot
    /// ``OpenSlot/opening``.
    package let opening: Revision
    package let keys: [[UInt8]]
    /// Whether the keys stay here, too.
    package var copies = false
    /// Whether keys of the same name are overwritten at the target.
    package var replaces = false
    /// How long each batch of keys may take.
    package let timeout: Duration

    package init(of keys: [[UInt8]], in slot: HashSlot, opening: Revision, timeout: Duration) {
        self.slot = slot
        self.opening = opening
        self.keys = keys
        self.timeout = timeout
    }
}

extension EmbeddedKeyspace {
    /// Dumps the first of these keys, until they have `byteLimit` bytes or more.
    ///
    /// - Returns: The keys that exist, each once, and the number of keys that were looked up.
    package func dump(
        _ keys: some Sequence<[UInt8]>, in slot: HashSlot, byteLimit: Int, now: Int64
    ) -> (keys: [DumpedKey], count: Int) {
        var (dumped, count, byteCount) = ([DumpedKey](), 0, 0)
        var seen: Set<[UInt8]> = []
        for key in keys {
            guard byteCount < byteLimit else { break }
            count += 1
            guard seen.insert(key).inserted else { continue }
            let found = withPartition(of: slot) { $0.dump(key, in: slot, now: now) }
            guard let found else { continue }
            dumped.append(found)
            byteCount += key.count + found.payload.count
        }
        return (dumped, count)
    }

    /// Executes `RESTORE`, within the memory limit.
    ///
    /// - Returns: Its error line; nil if the key is here now.
    package func restore(
        _ dumped: DumpedKey, in slot: HashSlot, replaces: Bool, now: Int64
    ) -> String? {
        var words = [
            Array("RESTORE".utf8), dumped.key, Array("\(dumped.expiry)".utf8), dumped.payload,
            Array("ABSTTL".utf8),
        ]
        if replaces { words.append(Array("REPLACE".utf8)) }
        return execute(words, in: slot, now: now)
    }

    /// Executes `DEL`.
    ///
    /// - Returns: Its error line; nil if the keys are gone.
    package func remove(_ keys: [[UInt8]], in slot: HashSlot, now: Int64) -> String? {
        keys.isEmpty ? nil : execute([Array("DEL".utf8)] + keys, in: slot, now: now)
    }

    private func execute(_ words: [[UInt8]], in slot: HashSlot, now: Int64) -> String? {
        var reply = ReplyWriter(capacity: 64)
        withFrame(words) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            execute(KeyspaceCall(id, frame, slot: slot, now: now), into: &reply)
        }
        guard reply.bytes.first == UInt8(ascii: "-") else { return nil }
        return String(decoding: reply.bytes.dropFirst().dropLast(2), as: UTF8.self)
    }
}

extension StorePartition {
    fileprivate mutating func dump(_ key: [UInt8], in slot: HashSlot, now: Int64) -> DumpedKey? {
        // The lookup removes a key that has expired.
        defer { endCommand(in: slot) }
        return key.withUnsafeBytes { name in
            guard let entry = find(name, in: slot, now: now).entry else { return nil }
            return DumpedKey(
                key, payload: ValuePayload.dump(entry),
                expiry: contents.expiries.when(entry) ?? 0)
        }
    }
}
