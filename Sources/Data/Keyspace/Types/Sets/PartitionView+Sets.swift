// The commands on the members of one set, and `SMOVE`.

@_spi(Mutants) import EmberCluster
import RESPCodec

extension PartitionView {
    mutating func sadd(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .set, into: &reply) else { return }
        let frame = call.arguments
        var set = lookup.entry ?? createSet(frame[1], in: call.slot, for: frame[2])
        var added = 0
        for position in 2..<frame.count where addMember(frame[position], toSet: &set) { added += 1 }
        if added > 0 {
            didChange(set)
            notify(.set, "sadd", set.key)
            propagate(call)
        }
        reply.integer(added)
    }

    mutating func srem(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .set, into: &reply) else { return }
        guard var set = lookup.entry else { return reply.integer(0) }
        var removed = 0
        for position in 2..<call.arguments.count
        where removeMember(call.arguments[position], fromSet: &set) {
            removed += 1
        }
        if removed > 0 {
            didRemoveMembers(fromSet: set, by: "srem")
            propagate(call)
        }
        reply.integer(removed)
    }

    mutating func smove(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        // As in Redis, a missing source is answered whatever the destination holds.
        guard let lookup = find(call, 1, as: .set, into: &reply) else { return }
        guard var source = lookup.entry else { return reply.integer(0) }
        guard let other = find(call, 2, as: .set, into: &reply) else { return }
        let existing = other.entry
        let name = call.arguments[3]
        guard existing != source else { return reply.integer(setContains(source, name) ? 1 : 0) }
        let growth = existing == nil ? nameGrowth(to: call.arguments[2]) : 0
        guard admitGrowth(growth, call, into: &reply) else { return }
        guard removeMember(name, fromSet: &source) else { return reply.integer(0) }
        didRemoveMembers(fromSet: source, by: "srem")
        var destination = existing ?? createSet(call.arguments[2], in: call.slot, for: name)
        if addMember(name, toSet: &destination) {
            didChange(destination)
            notify(.set, "sadd", destination.key)
        }
        propagate(call)
        reply.integer(1)
    }

    mutating func scard(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .set, into: &reply) else { return }
        reply.integer(lookup.entry.map(setCount) ?? 0)
    }

    /// `SISMEMBER`, and `SMISMEMBER` with an array around the answers.
    mutating func sismember(_ call: KeyspaceCall, asArray: Bool, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .set, into: &reply) else { return }
        if asArray { reply.array(call.arguments.count - 2) }
        for position in 2..<call.arguments.count {
            let isMember = lookup.entry.map { setContains($0, call.arguments[position]) } ?? false
            reply.integer(isMember ? 1 : 0)
        }
    }

    mutating func smembers(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .set, into: &reply) else { return }
        guard let set = lookup.entry else { return reply.set(0) }
        writeMembers(of: set, into: &reply)
    }

    private func writeMembers(of set: Entry, into reply: inout ReplyWriter) {
        reply.set(setCount(set))
        forEachMember(ofSet: set) { reply.bulk($0) }
    }

    mutating func sscan(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        scanElements(call, of: .set, into: &reply) { set, cursor, scan, reply in
            scanMembers(ofSet: set, from: cursor) { if scan.admits($0) { reply.bulk($0) } }
        }
    }

    // MARK: Random members

    mutating func srandmember(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let request = reply.parse(try RandomRequest(call.arguments, option: nil)),
            let lookup = find(call, 1, as: .set, into: &reply)
        else { return }
        guard let set = lookup.entry else { return request.writeNothing(into: &reply) }
        guard !set.isObject else {
            let members = set.object(as: SetObject.self).members
            return request.write(from: members, using: &generator, into: &reply)
        }
        guard call.arguments.count > 2 else {
            return withRandomMember(of: set, count: setCount(set)) { _, name in reply.bulk(name) }
        }
        let packed = PackedSet(set.value)
        var listed = ListedElements()
        packed.forEachStored { listed.pairs.append(($0, $0)) }
        request.write(
            from: listed, using: &generator, into: &reply,
            name: { stored, reply in packed.withName(ofStored: stored) { reply.bulk($0) } })
    }

    mutating func spop(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard call.arguments.count <= 3 else { return reply.error("ERR syntax error") }
        guard call.arguments.count == 2 else { return spopMany(call, into: &reply) }
        guard let lookup = find(call, 1, as: .set, into: &reply) else { return }
        guard var set = lookup.entry else { return reply.null() }
        withRandomMember(of: set, count: setCount(set)) { partition, name in
            reply.bulk(name)
            guard reply.admitsRemoval() else { return }
            if Mutant.randomPopRepeated.isPlanted {
                partition.propagate(call)
            } else {
                partition.propagate("SREM", call.arguments[1]) { $0.add(name) }
            }
            partition.removeMember(name, fromSet: &set)
        }
        if !reply.hasOverflowed { didRemoveMembers(fromSet: set, by: "spop") }
    }

    private mutating func spopMany(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let count = parseDecimal(call.arguments[2]), count >= 0 else {
            return reply.error("ERR value is out of range, must be positive")
        }
        guard let lookup = find(call, 1, as: .set, into: &reply) else { return }
        guard var set = lookup.entry, count > 0 else { return reply.set(0) }
        let oldCount = setCount(set)
        guard count < oldCount else {
            writeMembers(of: set, into: &reply)
            guard reply.admitsRemoval() else { return }
            notify(.set, "spop", set.key)
            return delete(set)
        }
        reply.set(Int(count))
        var popped: [UInt8] = []
        popped.reserveCapacity(256)
        for done in 0..<Int(count) {
            guard !reply.hasOverflowed else { break }
            withRandomMember(of: set, count: oldCount - done) { partition, name in
                reply.bulk(name)
                Pack.append(name, to: &popped)
                partition.removeMember(name, fromSet: &set)
            }
        }
        guard reply.admitsRemoval() else { return putBack(popped, intoSet: set) }
        notify(.set, "spop", set.key)
        didChange(set)
        propagate("SREM", call.arguments[1], names: popped)
    }

    /// Undoes the removal of the names in a ``Pack``. Their size is known only after the draw.
    private mutating func putBack(_ names: [UInt8], intoSet set: Entry) {
        var set = set
        names.withUnsafeBytes { names in
            var pack = Pack(names)
            while !pack.isAtEnd { _ = addMember(pack.next(), toSet: &set) }
        }
        countMemory(of: set)
    }

    @inline(__always)
    private mutating func withRandomMember(
        of set: Entry, count: Int, _ body: (inout PartitionView, UnsafeRawBufferPointer) -> Void
    ) {
        if set.isObject {
            let name = set.object(as: SetObject.self).members.random(using: &generator).name
            return body(&self, name)
        }
        let packed = PackedSet(set.value)
        let stored = packed.stored(at: .random(in: 0..<count, using: &generator))
        packed.withName(ofStored: stored) { body(&self, $0) }
    }
}
