// The source and the target of a move speak over a link of their own. Its messages have the form
// that LinkMessage.swift describes. Each side skips kinds that it does not know.

import EmberCluster
import Keyspace
import ShardReplication

/// The first message of a source.
struct MoveOffer: Hashable, Sendable {
    let node: NodeID
    let source: ShardID
    /// The revision at which the source shard got its current primary.
    let sourceSince: Revision
    let target: ShardID
    /// The revision at which the target shard got its current primary, as far as the source knows.
    let targetSince: Revision
}

/// Slots that the source has stopped serving.
struct FinishedSlots: Hashable, Sendable {
    /// The index of the log entry that paused the slots.
    let pause: Revision
    /// The number of keys that the target must have in the slots.
    let keyCount: Int
    let slots: SlotSet
}

enum MoveMessage {
    // From the source.
    case offer(MoveOffer)
    /// The keys of these slots follow. The target drops any that it has received before.
    case begin(SlotSet)
    /// How many bytes of the source's memory the keys of the last `begin` take.
    case size(UInt64)
    /// Copied keys and forwarded writes, encoded as in the replication stream. A command may be
    /// split over several messages at any point.
    case units(UnsafeRawBufferPointer)
    /// Asks the target to replicate and persist everything so far. It answers with `secured` and
    /// the same number.
    case secure(UInt64)
    /// The digest of one slot, for the target to compare with its own. It precedes `complete`.
    case sample(SlotSample)
    /// Nothing changes these slots any more, and the target has been sent everything.
    case complete(FinishedSlots)
    /// The link is alive.
    case heartbeat

    // From the target.
    case secured(UInt64)
    /// The target has no memory for more keys. A refusal follows.
    case noMemory
    /// Says why the link is closed. It is the last message.
    case refusal(String)

    static let unitsKind: UInt8 = 66

    /// Decodes the body of a message. Returns nil for a kind that only a later version knows.
    static func read(
        kind: UInt8, _ body: UnsafeRawBufferPointer
    ) throws(LinkEnd) -> MoveMessage? {
        var reader = BodyReader(body)
        switch kind {
        case 64:
            return .offer(
                MoveOffer(
                    node: NodeID(
                        high: try reader.next(), middle: try reader.next(), low: try reader.next()),
                    source: try reader.shard(), sourceSince: try reader.next(),
                    target: try reader.shard(), targetSince: try reader.next()))
        case 65:
            return .begin(try reader.slots())
        case unitsKind: return .units(body)
        case 67: return .secure(try reader.next())
        case 68:
            return .complete(
                FinishedSlots(
                    pause: try reader.next(), keyCount: Int(clamping: try reader.next() as UInt64),
                    slots: try reader.slots()))
        case 69: return .heartbeat
        case 70:
            return .sample(
                SlotSample(
                    slot: try reader.slot(),
                    digest: SlotDigest(
                        keyCount: Int(clamping: try reader.next() as UInt64),
                        sum: try reader.next())))
        case 71: return .size(try reader.next())
        case 80: return .secured(try reader.next())
        case 82: return .noMemory
        case 81: return .refusal(String(decoding: body, as: UTF8.self))
        default: return nil
        }
    }
}

extension [UInt8] {
    init(_ message: MoveMessage) {
        self = []
        add(message)
    }

    mutating func add(_ message: MoveMessage) {
        switch message {
        case .offer(let offer):
            add(64) { body in
                body.add(offer.node)
                body.add(offer.source)
                body.add(offer.sourceSince)
                body.add(offer.target)
                body.add(offer.targetSince)
            }
        case .begin(let slots):
            add(65) { $0.add(slots) }
        case .units(let bytes):
            for start in stride(from: 0, to: bytes.count, by: LinkMessage.bodyByteLimit) {
                let part = bytes[start...].prefix(LinkMessage.bodyByteLimit)
                add(kind: MoveMessage.unitsKind, UnsafeRawBufferPointer(rebasing: part))
            }
        case .secure(let number): add(67) { $0.add(number) }
        case .complete(let finished):
            add(68) { body in
                body.add(finished.pause)
                body.add(UInt64(finished.keyCount))
                body.add(finished.slots)
            }
        case .heartbeat: add(69) { _ in }
        case .sample(let sample):
            add(70) { body in
                body.add(sample.slot.rawValue)
                body.add(UInt64(sample.digest.keyCount))
                body.add(sample.digest.sum)
            }
        case .size(let byteCount): add(71) { $0.add(byteCount) }
        case .secured(let number): add(80) { $0.add(number) }
        case .noMemory: add(82) { _ in }
        case .refusal(let reason): add(81) { $0 += reason.utf8.prefix(1_000) }
        }
    }

    private mutating func add(_ kind: UInt8, _ write: (inout [UInt8]) -> Void) {
        var body: [UInt8] = []
        write(&body)
        body.withUnsafeBytes { add(kind: kind, $0) }
    }
}

extension BodyReader {
    /// Reads the rest of the message as slot numbers.
    fileprivate mutating func slots() throws(LinkEnd) -> SlotSet {
        var slots = SlotSet()
        while !rest.isEmpty { slots.insert(try slot()) }
        return slots
    }
}

extension [UInt8] {
    fileprivate mutating func add(_ slots: SlotSet) {
        for slot in slots.slots { add(slot.rawValue) }
    }
}
