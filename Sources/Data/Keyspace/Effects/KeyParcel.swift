package import EmberCluster
import RESPCodec

/// A key on its way to another server, which takes it by `RESTORE`.
package struct KeyParcel: Sendable {
    /// The result of removing a key that has arrived. The key stays unless it is `done`.
    package enum Removal: Sendable {
        case done
        /// The key may not be what it was when it was packed.
        case changed
        /// This store takes no writes now.
        case refused
    }

    package let key: [UInt8]
    /// The value as `DUMP` gives it. Empty for a value that is too large, which no server takes.
    package let payload: [UInt8]
    /// In milliseconds; 0 if the key does not expire.
    package let timeToLive: Int64
    fileprivate let watch: WatchedKey
}

extension EmbeddedKeyspace {
    /// - Parameter now: In Unix milliseconds.
    package func contains(_ key: [UInt8], in slot: HashSlot, now: Int64) -> Bool {
        withPartition(of: slot) { $0.contains(key, in: slot, now: now) }
    }

    /// Packs a key; nil if there is none.
    package func pack(_ key: [UInt8], in slot: HashSlot, now: Int64) -> KeyParcel? {
        let found = withPartition(of: slot) { partition in
            partition.detach(key, in: slot, now: now).map { taken in
                (taken, key.withUnsafeBytes { partition.watchWhole($0, in: slot, now: now) })
            }
        }
        guard let ((value, expiry), watch) = found else { return nil }
        return KeyParcel(
            key: key, payload: value.payload(), timeToLive: expiry.map { max(1, $0 - now) } ?? 0,
            watch: watch)
    }

    /// Removes a key that has arrived at another server.
    package func remove(
        _ parcel: KeyParcel, in slot: HashSlot, now: Int64
    ) -> KeyParcel.Removal {
        defer { release([parcel.watch]) }
        return withUnit(.slot(slot), watching: [parcel.watch]) { unit in
            guard unit.isUnchanged(parcel.watch, now: now) else { return .changed }
            var reply = ReplyWriter()
            withCommandFrame([Array("DEL".utf8), parcel.key]) { frame in
                guard let id = CommandTable.standard.command(named: frame[0]) else { return }
                unit.execute(KeyspaceCall(id, frame, slot: slot, now: now), into: &reply)
            }
            return reply.bytes.first == UInt8(ascii: ":") ? .done : .refused
        }
    }
}

extension StorePartition {
    // A lookup removes a key that has expired, and that effect must reach the sink.
    fileprivate mutating func contains(_ key: [UInt8], in slot: HashSlot, now: Int64) -> Bool {
        defer { endCommand(in: slot) }
        return key.withUnsafeBytes { find($0, in: slot, now: now, isRead: true).entry != nil }
    }
}
