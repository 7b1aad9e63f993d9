// The effects of writes are a stream of bytes (see "Effects" in Keyspace/DESIGN.md). Replicas, the
// append-only file, migrations and imports all read this one form. The stream is a sequence of
// units, and a unit is applied whole or not at all. It holds the effects of one command or of one
// `EXEC`:
//
//     0  bits 0-39    UInt64   number of bytes that follow, little-endian
//        bits 40-55            slot of all keys; 0x4000 + n: database n; 0xFFFF: several, or all
//        bits 56-63            kind
//     8  commands as clients send them, `*3\r\n$3\r\nSET\r\n…`, one after the other
//
// The commands depend on nothing but the keys that are there: expiry times are absolute, `INCR`
// becomes the value that it made, an expired key becomes a `DEL`.
//
// The keys of a database do not show their slot (see "Databases" in Keyspace/DESIGN.md). So in a
// unit of several databases, or of `FLUSHALL` and a database, `SELECT n` stands before the commands
// on database n.
//
// Two kinds hold no commands, because no client can ask for them. They carry the generation of a
// slot (see "Shards, epochs, slots" in EmberCluster/DESIGN.md) as a UInt64, or nothing for keys
// from a cluster that the node has left. Two more kinds stand in copies only; see SlotCopy.swift. A
// mark of time (see "The archive" in KeyArchive/DESIGN.md) has no slot, and carries its time as an
// Int64, a revision as a UInt64, and its kind as one byte.

package import EmberCluster

/// The first eight bytes of a unit of effects.
package struct EffectHead: Hashable, Sendable {
    package enum Kind: UInt8, Sendable {
        case commands
        /// The slot has lost all its keys. What follows is of this generation.
        case slotEmptied
        /// The slot's keys are of this generation from now on.
        case slotKept
        /// Commands of a slot's copy. Other commands on the slot are skipped from now on.
        case copyPart
        /// The slot's copy is whole.
        case copyEnd
        /// A ``TimeMark``. It changes no key.
        case mark
    }

    package static let byteCount = 8
    private static let severalSlots: UInt64 = 0xFFFF
    private static let databaseBit: UInt64 = 0x4000

    package let kind: Kind
    /// Nil for several slots, or all.
    package let slot: HashSlot?
    /// Set if that slot is a database.
    package let database: Database?
    /// Number of bytes behind the head.
    package let bodyByteCount: Int
    package var unitByteCount: Int { Self.byteCount + bodyByteCount }

    init(_ kind: Kind, slot: HashSlot?, in keyspace: KeyspaceKind = .slots, bodyByteCount: Int) {
        precondition(bodyByteCount < 1 << 40, "\(bodyByteCount) bytes of effects in one unit")
        self.kind = kind
        self.slot = slot
        database = slot.flatMap(keyspace.database)
        self.bodyByteCount = bodyByteCount
    }

    /// Nil when the bytes are too few, or no head.
    package init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count >= Self.byteCount else { return nil }
        let word = UInt64(littleEndian: bytes.loadUnaligned(as: UInt64.self))
        let number = word &>> 40 & 0xFFFF
        guard let kind = Kind(rawValue: UInt8(word &>> 56)) else { return nil }
        slot = HashSlot(Int(number & ~Self.databaseBit))
        database = number & Self.databaseBit == 0 ? nil : slot.map { Database($0) }
        let needsSlot = kind != .commands && kind != .mark
        guard slot != nil || number == Self.severalSlots && !needsSlot else { return nil }
        self.kind = kind
        bodyByteCount = Int(word & (1 << 40 - 1))
    }

    /// The unit that removes all keys of the slot and its generation.
    package static func unit(emptying slot: HashSlot) -> [UInt8] {
        withUnsafeBytes(of: EffectHead(.slotEmptied, slot: slot, bodyByteCount: 0).word) {
            Array($0)
        }
    }

    /// Calls `body` with the head and the body of each whole unit.
    package static func forEachUnit(
        in units: UnsafeRawBufferPointer, _ body: (EffectHead, UnsafeRawBufferPointer) -> Void
    ) {
        var rest = units
        while let head = EffectHead(rest), head.unitByteCount <= rest.count {
            body(head, UnsafeRawBufferPointer(rebasing: rest[byteCount..<head.unitByteCount]))
            rest = UnsafeRawBufferPointer(rebasing: rest[head.unitByteCount...])
        }
    }

    /// The slot of the last whole unit that has one.
    package static func lastSlot(in units: UnsafeRawBufferPointer) -> HashSlot? {
        var last: HashSlot?
        forEachUnit(in: units) { head, _ in last = head.slot ?? last }
        return last
    }

    var word: UInt64 {
        var number = slot.map { UInt64($0.rawValue) } ?? Self.severalSlots
        if database != nil { number |= Self.databaseBit }
        return (UInt64(bodyByteCount) | number &<< 40 | UInt64(kind.rawValue) &<< 56).littleEndian
    }
}

extension TimeMark {
    /// The mark as a stream has it.
    package var unit: [UInt8] {
        let head = EffectHead(.mark, slot: nil, bodyByteCount: Self.bodyByteCount)
        var bytes = withUnsafeBytes(of: head.word) { Array($0) }
        bytes.append(littleEndian: time)
        bytes.append(littleEndian: revision)
        bytes.append(kind.rawValue)
        return bytes
    }

    private static var bodyByteCount: Int { Int(byteCount) - EffectHead.byteCount }

    /// Reads the bytes behind the head of a mark; nil if they are none.
    package init?(body: UnsafeRawBufferPointer) {
        guard body.count == Self.bodyByteCount, let kind = Kind(rawValue: body[16]) else {
            return nil
        }
        self.init(
            kind, at: Int64(littleEndian: body.loadUnaligned(as: Int64.self)),
            revision: UInt64(littleEndian: body.loadUnaligned(fromByteOffset: 8, as: UInt64.self)))
    }
}

/// One unit of effects on its way into a sink. Valid during the call only.
///
/// It is in parts, so that what the client has sent is copied once: from the input buffer of its
/// connection into the sink.
package struct EffectUnit {
    let head: EffectHead
    let parts: (UnsafeRawBufferPointer, UnsafeRawBufferPointer)
    /// Has all bytes of a large unit, and a sink may keep it. Nil for a small unit.
    package var block: Unmanaged<EffectBlock>?

    /// The number of bytes of all parts: by so much the stream's offset grows.
    package var byteCount: Int { head.unitByteCount }

    /// Calls `body` with the bytes of the unit, in order.
    package func forEachPart(_ body: (UnsafeRawBufferPointer) -> Void) {
        withUnsafeBytes(of: head.word, body)
        if !parts.0.isEmpty { body(parts.0) }
        if !parts.1.isEmpty { body(parts.1) }
    }
}

/// Takes the effects of a store's writes.
///
/// Called by several threads. Each holds the lock of the partition whose keys have changed, so
/// units of one slot arrive in the order of its writes. Whoever holds that lock and reads
/// ``offset`` knows that the slot's keys contain all effects up to there, and none beyond
/// (``EmbeddedKeyspace/copyKeys(of:from:byteLimit:withGeneration:spillingTo:into:)``).
package protocol EffectSink: AnyObject, Sendable {
    /// Number of bytes that the stream has had so far. Never decreases.
    var offset: UInt64 { get }

    /// Takes over a unit. The caller holds a lock that other clients wait for.
    ///
    /// - Returns: The offset behind the unit.
    func append(_ unit: EffectUnit) -> UInt64

    /// The generations of all slots are of this cluster. A call with a lower number may come later.
    func enter(_ cluster: EnteredCluster)

    /// The time of the ``TimeMark`` before a unit that removes all keys, or those of a database;
    /// nil if the stream has no marks. Unless the caller holds all partitions, other marks can come
    /// first, and this one gets a later time.
    ///
    /// - Parameter now: In Unix milliseconds.
    func flushMarkTime(at now: Int64) -> Int64?

    /// Takes that mark. The unit follows at once.
    func markFlush(at time: Int64, revision: Revision)
}

extension EffectSink {
    package func enter(_ cluster: EnteredCluster) {}
    package func flushMarkTime(at now: Int64) -> Int64? { nil }
    package func markFlush(at time: Int64, revision: Revision) {}
}

/// The cluster that a store follows.
package struct EnteredCluster: Hashable, Sendable {
    package let id: ClusterID
    /// ``OwnedSlots/number`` of the topology.
    package let number: UInt64
}
