// Single keys between the two shards of an open slot (see "Migration" in SlotMigration/DESIGN.md).
// They are written and removed by the commands of clients, so replicas and files follow.

package import EmberCluster
import RDBFormat
import RESPCodec

/// A key with its value.
package struct DumpedKey: Hashable, Sendable {
    package let key: [UInt8]
    /// The value as `DUMP` gives it. Empty for a value that is too large, which no store takes.
    package let payload: [UInt8]
    /// In Unix milliseconds; 0 if the key does not expire.
    package let expiry: Int64

    package static let tooLarge =
        "the value is larger than 512 MiB and was not moved; migrate its whole slot instead"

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
        var dumped: [DumpedKey] = []
        var count = 0
        var byteCount = 0
        var seen: Set<[UInt8]> = []
        for key in keys {
            guard byteCount < byteLimit else { break }
            count += 1
            guard seen.insert(key).inserted else { continue }
            let taken = withPartition(of: slot) { $0.detach(key, in: slot, now: now) }
            guard let (value, expiry) = taken else { continue }
            let found = DumpedKey(key, payload: value.payload(), expiry: expiry ?? 0)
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
        guard !dumped.payload.isEmpty else { return "ERR " + DumpedKey.tooLarge }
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

    /// - Returns: The error line of the command, if it has failed.
    func execute(_ words: [[UInt8]], in slot: HashSlot, now: Int64) -> String? {
        var refusal: String?
        withCommandFrame(words) { refusal = execute($0, in: slot, now: now) }
        return refusal
    }

    func execute(_ frame: CommandFrame, in slot: HashSlot, now: Int64) -> String? {
        var reply = ReplyWriter(capacity: 64)
        if let id = CommandTable.standard.resolve(frame, into: &reply) {
            execute(KeyspaceCall(id, frame, slot: slot, now: now), into: &reply)
        }
        guard reply.bytes.first == UInt8(ascii: "-") else { return nil }
        return String(decoding: reply.bytes.dropFirst().dropLast(2), as: UTF8.self)
    }
}

/// The value of a key, apart from its partition. Clients need not wait while it is dumped.
enum DetachedValue {
    case dumped([UInt8])
    case object(ValueObject)

    /// - Parameter byteLimit: No server takes a longer argument.
    /// - Returns: No bytes if the payload of a collection exceeds the limit.
    func payload(byteLimit: Int = RDBString.byteLimit) -> [UInt8] {
        switch self {
        case .dumped(let payload): return payload
        case .object(let object):
            let payload = ValuePayload.dump { $0.write(object, byteLimit: byteLimit) }
            return payload.count > byteLimit ? [] : payload
        }
    }
}

extension StorePartition {
    /// Nil for a missing key.
    mutating func detach(
        _ key: [UInt8], in slot: HashSlot, now: Int64
    ) -> (value: DetachedValue, expiry: Int64?)? {
        // The lookup removes a key that has expired.
        defer { endCommand(in: slot) }
        guard let entry = key.withUnsafeBytes({ find($0, in: slot, now: now).entry }) else {
            return nil
        }
        let value: DetachedValue =
            entry.isObject ? .object(entry.object().copy()) : .dumped(ValuePayload.dump(entry))
        return (value, contents.expiries.when(entry))
    }
}
