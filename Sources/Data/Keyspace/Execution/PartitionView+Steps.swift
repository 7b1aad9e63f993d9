// Steps that commands of several types share. They are made of the operations of the view.

import RESPCodec

extension PartitionView {
    // MARK: Lookups

    /// Looks up the key at a position of the request, and ends its idle time.
    @inline(__always)
    mutating func find(_ call: KeyspaceCall, _ position: Int) -> Lookup {
        let lookup = peek(call, position)
        if call.tracker.touchesKeys, let entry = lookup.entry { touch(entry) }
        return lookup
    }

    /// Looks up the key at a position of the request. For a read, that is a hit or a miss.
    @inline(__always)
    mutating func peek(_ call: KeyspaceCall, _ position: Int) -> Lookup {
        let isRead = !call.command.isKeyspaceWrite
        let lookup = locate(call, position, isRead: isRead)
        if isRead { countRead(at: lookup, of: call.arguments[position]) }
        return lookup
    }

    /// Looks up a key that must be missing or hold a value of this type. Otherwise writes the error
    /// and returns nil.
    @inline(__always)
    mutating func find(
        _ call: KeyspaceCall, _ position: Int, as type: ValueType, into reply: inout ReplyWriter
    ) -> Lookup? {
        let lookup = find(call, position)
        guard let entry = lookup.entry, entry.type != type else { return lookup }
        reply.refuseWrongType()
        return nil
    }

    /// Looks up a key that a command only reads, even if the command writes another key.
    mutating func findSource(_ call: KeyspaceCall, _ position: Int) -> Lookup {
        let lookup = find(call, position)
        notifyMiss(ofSource: lookup, call, position)
        return lookup
    }

    /// The same for a key that must be missing or hold a value of this type.
    @inline(__always)
    mutating func findSource(
        _ call: KeyspaceCall, _ position: Int, as type: ValueType, into reply: inout ReplyWriter
    ) -> Lookup? {
        let lookup = find(call, position, as: type, into: &reply)
        if let lookup { notifyMiss(ofSource: lookup, call, position) }
        return lookup
    }

    /// The lookup itself reports a miss only for a command that writes nothing.
    @inline(__always)
    func notifyMiss(ofSource lookup: Lookup, _ call: KeyspaceCall, _ position: Int) {
        guard lookup.location == nil, call.command.isKeyspaceWrite else { return }
        notify(.keyMiss, "keymiss", call.arguments[position])
    }

    /// Calls `body` with the position of each key of a command on many keys, which it prefetches in
    /// groups. `body` gets a call that has the hash of the key.
    ///
    /// - Parameter step: 2 if a value follows each key.
    @inline(__always)
    mutating func forEachKey(
        of call: KeyspaceCall, step: Int = 1,
        _ body: (inout PartitionView, KeyspaceCall, _ position: Int) -> Void
    ) {
        let end = call.arguments.count
        guard end > 1 + step, outgrowsCaches else {
            for position in stride(from: 1, to: end, by: step) { body(&self, call, position) }
            return
        }
        let limit = KeyPrefetch.groupLimit
        withUnsafeTemporaryAllocation(of: KeyPrefetch.Lookup.self, capacity: limit) { lookups in
            var call = call
            for start in stride(from: 1, to: end, by: limit * step) {
                let group = stride(from: start, to: min(start + limit * step, end), by: step)
                prefetch(group, of: call, into: lookups)
                for (index, position) in group.enumerated() {
                    call.hashedKey = HashedKey(lookups[index].hash, at: position)
                    body(&self, call, position)
                }
            }
        }
    }

    // MARK: Changes

    /// Replaces all bytes of a packed value. The entry may move.
    mutating func replacePacked(_ entry: inout Entry, by bytes: [UInt8]) {
        splice(&entry, 0..<entry.valueCount, count: bytes.count)
            .copyMemory(from: bytes, byteCount: bytes.count)
    }

    /// Removes a key at the request of a command.
    mutating func delete(_ entry: Entry) {
        notify(.generic, "del", entry.key)
        propagateRemoval(of: entry)
        discard(entry)
    }

    /// Reports the change of a value that has lost elements, and discards it if it is empty.
    mutating func didShrink(_ entry: Entry, isEmpty: Bool) {
        guard isEmpty else { return didChange(entry) }
        notify(.generic, "del", entry.key)
        discard(entry)
    }

    /// Propagates a command on the key for all names of a ``Pack``. It is repeated as often as the
    /// limits of a request demand, and has at least as many bytes of names as of the key.
    func propagate(_ command: StaticString, _ key: UnsafeRawBufferPointer, names: [UInt8]) {
        guard propagatesEffects else { return }
        names.withUnsafeBytes { names in
            var pack = Pack(names)
            while !pack.isAtEnd {
                var part = pack
                let end = pack.position + max(256 << 10, key.count)
                for _ in 0..<CommandWriter.argumentLimit {
                    guard !pack.isAtEnd, pack.position < end else { break }
                    _ = pack.next()
                }
                propagate(command, key) {
                    while part.position < pack.position { $0.add(part.next()) }
                }
            }
        }
    }

    /// The bytes that a command adds by moving data to a new key with a long name. A few do not
    /// count, so that a full store can still rename its keys, as Redis can.
    func nameGrowth(to key: UnsafeRawBufferPointer, freeing byteCount: Int = 0) -> Int {
        key.count - byteCount > 1 << 10 ? key.count - byteCount : 0
    }

    /// Ends a command that stores its result, such as `ZUNIONSTORE`. It replaces the key at a
    /// position and answers with the count, unless memory or disk have no room for the value.
    ///
    /// - Parameters:
    ///   - value: With nil, the key is removed, and that is propagated.
    ///   - event: The class and the name of the notification for a new value.
    /// - Returns: The new entry, for which the caller must propagate an effect.
    mutating func storeResult(
        _ value: StoredValue?, count: Int, _ call: KeyspaceCall, at position: Int,
        event: (NotificationClasses, StaticString), into reply: inout ReplyWriter
    ) -> Entry? {
        let old = find(call, position).entry
        guard let value else {
            if let old { delete(old) }
            reply.integer(0)
            return nil
        }
        let overhead = value.copyOverhead(under: call.arguments[position])
        guard admitGrowth(value.byteCount, copyOverhead: overhead, call, into: &reply) else {
            return nil
        }
        reply.integer(count)
        defer { notify(event.0, event.1, call.arguments[position]) }
        return put(value, of: call.arguments[position], in: call.slot)
    }
}
