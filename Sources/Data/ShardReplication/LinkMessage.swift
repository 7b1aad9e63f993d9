// A primary and a replica speak over a link. A link is a stream of bytes in each direction, made of
// messages:
//
//     0  UInt32  number of bytes of the body, little-endian
//     4  UInt8   kind
//     5  body
//
// A later version may add fields at the end of a body. A reader skips unknown fields and messages
// of unknown kinds. Numbers are little-endian. A history is a shard's id (8, 8 and 4 bytes), a
// revision and a boot (8 each). A chain of histories is the number of former histories (1), each
// with its end (8), and the current history.

package import EmberCluster
package import Keyspace

/// The first message of a replica.
package struct ReplicaRequest: Hashable, Sendable {
    package let node: NodeID
    package let boot: Boot
    package let shard: ShardID
    /// The revision at which the addressed node became the primary, as far as the replica knows.
    package let since: Revision
    /// The position of the replica's data in the stream; nil if it has none, or only a part of a
    /// copy.
    package let position: HistoryPosition?
    /// The keyspace of the replica's cluster. It is the request's last byte, omitted for `slots`.
    package var keyspace = KeyspaceKind.slots
}

/// A message of the replication protocol. Buffers in it are valid only while it is handled.
package enum LinkMessage {
    // From the replica.
    case request(ReplicaRequest)
    /// Reports the offset up to which the replica has applied the stream. It is repeated as a
    /// heartbeat. `hasRoom` says that the replica's disk has room for the writes of clients.
    /// `persistence` is how the replica has kept the acknowledged writes; 0.8.0 does not send it.
    case acknowledgement(
        UInt64, isComplete: Bool, hasRoom: Bool = false, persistence: PersistenceMode? = nil)
    /// The checksum of a slot's keys, in answer to `compare`.
    case digest(HashSlot, SlotDigest)
    /// Answers `flush`: the replica has flushed the stream to its disk up to this offset.
    case flushed(UInt64)

    // From the primary.
    /// Accepts a partial resynchronisation: the stream continues at the replica's offset.
    case proceed(HistoryChain)
    /// The replica must empty its store. A copy follows, mixed with the effects from this offset
    /// on. `byteCount` is about the size of the copy; 0 if the primary does not say it.
    case synchronise(HistoryChain, from: UInt64, byteCount: UInt64)
    /// The next bytes of the replication stream. A command may be split over several messages.
    case effects(UnsafeRawBufferPointer)
    /// The next bytes of the full copy. They are encoded like the stream, but do not advance its
    /// offset.
    case copy(UnsafeRawBufferPointer)
    /// The full copy has been sent completely.
    case complete
    /// A heartbeat with the end of the primary's stream. `isResting` announces that the next one
    /// comes after ``ReplicationSettings/restInterval``; 0.8.0 neither sends nor gets that.
    case alive(end: UInt64, wantsAnswer: Bool, isResting: Bool = false)
    /// Asks for the digest of a slot at this position of the stream.
    case compare(HashSlot)
    /// Asks for a flush of the stream up to this position. A replica without a disk does not
    /// answer.
    case flush
    /// Says why the primary closes the link. It is the last message.
    case refusal(LinkRefusal)

    package enum Kind: UInt8 {
        case request = 1
        case acknowledgement = 2
        case digest = 3
        case flushed = 4
        case proceed = 16
        case synchronise = 17
        case effects = 18
        case copy = 19
        case complete = 20
        case alive = 21
        case compare = 22
        case textRefusal = 23
        case flush = 24
        case refusal = 25
    }

    var kind: Kind {
        switch self {
        case .request: .request
        case .acknowledgement: .acknowledgement
        case .digest: .digest
        case .flushed: .flushed
        case .proceed: .proceed
        case .synchronise: .synchronise
        case .effects: .effects
        case .copy: .copy
        case .complete: .complete
        case .alive: .alive
        case .compare: .compare
        case .flush: .flush
        case .refusal(let refusal): refusal.kind
        }
    }

    package static let headByteCount = 5
    /// Bodies are cut to this size, so that a link needs little memory and no message waits long
    /// behind another one.
    package static let bodyByteLimit = 64 << 10
}

// MARK: Writing

extension [UInt8] {
    /// Appends one message. The body is not split, so it must fit ``LinkMessage/bodyByteLimit``.
    mutating func add(_ kind: LinkMessage.Kind, _ body: UnsafeRawBufferPointer) {
        add(kind: kind.rawValue, body)
    }

    /// Appends a message of a protocol that has its own kinds, such as that of a migration.
    package mutating func add(kind: UInt8, _ body: UnsafeRawBufferPointer) {
        precondition(body.count <= LinkMessage.bodyByteLimit, "\(kind) of \(body.count) bytes")
        add(UInt32(body.count))
        append(kind)
        self += body
    }

    private mutating func add(_ kind: LinkMessage.Kind, _ write: (inout [UInt8]) -> Void) {
        let start = count
        add(0 as UInt32)
        append(kind.rawValue)
        write(&self)
        let byteCount = UInt32(count - start - LinkMessage.headByteCount)
        withUnsafeMutableBytes {
            $0.storeBytes(of: byteCount.littleEndian, toByteOffset: start, as: UInt32.self)
        }
    }

    mutating func add(_ message: LinkMessage) {
        switch message {
        case .request(let request): add(.request) { $0.add(request) }
        case .acknowledgement(let offset, let isComplete, let hasRoom, let persistence):
            add(.acknowledgement) {
                $0.add(offset)
                $0.add(isComplete ? 1 : 0 as UInt8)
                if hasRoom || persistence != nil { $0.add(hasRoom ? 1 : 0 as UInt8) }
                if let persistence { $0.add(persistence.rawValue) }
            }
        case .digest(let slot, let digest):
            add(.digest) {
                $0.add(slot.rawValue)
                $0.add(UInt64(digest.keyCount))
                $0.add(digest.sum)
            }
        case .proceed(let histories): add(.proceed) { $0.add(histories) }
        case .synchronise(let histories, let offset, let byteCount):
            add(.synchronise) {
                $0.add(histories)
                $0.add(offset)
                if byteCount > 0 { $0.add(byteCount) }
            }
        case .effects(let bytes): add(.effects, bytes)
        case .copy(let bytes): add(.copy, bytes)
        case .complete: add(.complete) { _ in }
        case .alive(let end, let wantsAnswer, let isResting):
            add(.alive) {
                $0.add(end)
                $0.add(wantsAnswer ? 1 : 0 as UInt8)
                if isResting { $0.add(1 as UInt8) }
            }
        case .compare(let slot): add(.compare) { $0.add(slot.rawValue) }
        case .flush: add(.flush) { _ in }
        case .flushed(let offset): add(.flushed) { $0.add(offset) }
        case .refusal(let refusal): add(refusal.kind) { $0 += refusal.body }
        }
    }

    /// Appends the number little-endian, in its full width.
    package mutating func add(_ value: some FixedWidthInteger) { append(littleEndian: value) }

    private mutating func add(_ request: ReplicaRequest) {
        add(request.node)
        add(request.boot.rawValue)
        add(request.shard)
        add(request.since)
        add(request.position == nil ? 0 : 1 as UInt8)
        if let position = request.position {
            add(position.history)
            add(position.offset)
        }
        if request.keyspace != .slots { add(request.keyspace.rawValue) }
    }

    /// Appends the id of a node, shard or cluster: 8, 8 and 4 bytes.
    package mutating func add<Subject>(_ id: HexIdentifier<Subject>) {
        add(id.high)
        add(id.middle)
        add(id.low)
    }

    private mutating func add(_ history: History) {
        add(history.shard)
        add(history.since)
        add(history.boot.rawValue)
    }

    private mutating func add(_ histories: HistoryChain) {
        add(UInt8(histories.former.count))
        for part in histories.former {
            add(part.history)
            add(part.end)
        }
        add(histories.current)
    }

    /// Appends a replication position. The top of StoreJournal.swift describes the layout.
    mutating func add(_ position: JournalPosition) {
        add(position.cluster == nil ? 0 : 1 as UInt8)
        add(position.cluster ?? ClusterID(high: 0, middle: 0, low: 0))
        add(position.offset)
        add(position.histories == nil ? 0 : 1 as UInt8)
        if let histories = position.histories { add(histories) }
        let hasMore =
            position.isDamaged || position.cutBefore != 0 || position.setAsideNumber != nil
        guard position.writer != nil || hasMore else { return }
        add(position.writer == nil ? 0 : 1 as UInt8)
        if let writer = position.writer {
            add(writer.boot.rawValue)
            add(writer.place.rawValue)
            add(writer.flushesFirst ? 1 : 0 as UInt8)
        }
        guard hasMore else { return }
        add(position.isDamaged ? 1 : 0 as UInt8)
        add(position.cutBefore)
        add(position.setAsideNumber ?? 0)
        if position.isOrphaned { add(1 as UInt8) }
    }
}

// MARK: Reading

extension LinkMessage {
    /// Decodes the body of a message.
    ///
    /// - Returns: Nil for a message of a later version.
    /// - Throws: ``LinkEnd/malformed(_:)``.
    static func read(
        kind: UInt8, _ body: UnsafeRawBufferPointer
    ) throws(LinkEnd) -> LinkMessage? {
        var reader = BodyReader(body)
        switch Kind(rawValue: kind) {
        case nil: return nil
        case .request: return .request(try reader.request())
        case .acknowledgement:
            return .acknowledgement(
                try reader.next(), isComplete: try reader.next(UInt8.self) != 0,
                hasRoom: reader.rest.first == 1,
                persistence: reader.rest.dropFirst().first.flatMap(PersistenceMode.init))
        case .digest:
            let slot = try reader.slot()
            let count = try reader.next(UInt64.self)
            return .digest(
                slot,
                SlotDigest(keyCount: Int(truncatingIfNeeded: count), sum: try reader.next()))
        case .proceed: return .proceed(try reader.histories())
        case .synchronise:
            return .synchronise(
                try reader.histories(), from: try reader.next(),
                byteCount: reader.rest.isEmpty ? 0 : try reader.next())
        case .effects: return .effects(body)
        case .copy: return .copy(body)
        case .complete: return .complete
        case .alive:
            return .alive(
                end: try reader.next(), wantsAnswer: try reader.next(UInt8.self) != 0,
                isResting: reader.rest.first == 1)
        case .compare: return .compare(try reader.slot())
        case .flush: return .flush
        case .flushed: return .flushed(try reader.next())
        case .textRefusal: return .refusal(try LinkRefusal(.textRefusal, from: &reader))
        case .refusal: return .refusal(try LinkRefusal(.refusal, from: &reader))
        }
    }
}

/// Reads the body of a message, field by field.
package struct BodyReader {
    /// The bytes that are not read yet.
    package var rest: UnsafeRawBufferPointer

    package init(_ body: UnsafeRawBufferPointer) { rest = body }

    /// Reads a little-endian number.
    ///
    /// - Throws: ``LinkEnd/malformed(_:)`` if the body ends early.
    package mutating func next<Value: FixedWidthInteger & BitwiseCopyable>(
        _: Value.Type = Value.self
    ) throws(LinkEnd) -> Value {
        let count = MemoryLayout<Value>.size
        guard rest.count >= count else { throw .malformed("truncated message") }
        defer { rest = UnsafeRawBufferPointer(rebasing: rest[count...]) }
        return Value(littleEndian: rest.loadUnaligned(as: Value.self))
    }

    package mutating func slot() throws(LinkEnd) -> HashSlot {
        guard let slot = HashSlot(rawValue: try next()) else {
            throw .malformed("invalid slot number")
        }
        return slot
    }

    package mutating func shard() throws(LinkEnd) -> ShardID {
        ShardID(high: try next(), middle: try next(), low: try next())
    }

    mutating func history() throws(LinkEnd) -> History {
        History(shard: try shard(), since: try next(), boot: Boot(rawValue: try next()))
    }

    mutating func request() throws(LinkEnd) -> ReplicaRequest {
        let node = NodeID(high: try next(), middle: try next(), low: try next())
        let boot = Boot(rawValue: try next())
        let shard = try shard()
        let since = try next(Revision.self)
        let hasPosition = try next(UInt8.self) != 0
        let position =
            hasPosition ? HistoryPosition(history: try history(), offset: try next()) : nil
        guard let keyspace = KeyspaceKind(rawValue: rest.first ?? 0) else {
            throw .refused("the replica uses a keyspace that this version does not support")
        }
        return ReplicaRequest(
            node: node, boot: boot, shard: shard, since: since, position: position,
            keyspace: keyspace)
    }

    mutating func histories() throws(LinkEnd) -> HistoryChain {
        let count = Int(try next(UInt8.self))
        guard count <= HistoryChain.formerLimit else {
            throw .malformed("too many previous replication IDs (\(count))")
        }
        var former: [(history: History, end: UInt64)] = []
        for _ in 0..<count { former.append((try history(), try next())) }
        return HistoryChain(former: former, current: try history())
    }

    mutating func position() throws(LinkEnd) -> JournalPosition {
        let hasCluster = try next(UInt8.self) != 0
        let cluster = ClusterID(high: try next(), middle: try next(), low: try next())
        let offset = try next(UInt64.self)
        let histories = try next(UInt8.self) != 0 ? try histories() : nil
        let hasWriter = rest.isEmpty ? false : try next(UInt8.self) != 0
        var position = JournalPosition(
            cluster: hasCluster ? cluster : nil, histories: histories, offset: offset,
            writer: hasWriter ? try writer() : nil)
        guard !rest.isEmpty else { return position }
        position.isDamaged = try next(UInt8.self) != 0
        position.cutBefore = try next()
        let number = try next(UInt64.self)
        position.setAsideNumber = number == 0 ? nil : number
        position.isOrphaned = rest.first == 1
        return position
    }

    private mutating func writer() throws(LinkEnd) -> JournalWriter {
        JournalWriter(
            boot: Boot(rawValue: try next()), place: BootPlace(rawValue: try next()),
            flushesFirst: try next(UInt8.self) != 0)
    }
}

extension JournalPosition {
    /// Reads the payload of a record. The layout is at the head of StoreJournal.swift.
    ///
    /// - Throws: ``LinkEnd/malformed(_:)``.
    package init(_ bytes: UnsafeRawBufferPointer) throws(LinkEnd) {
        var reader = BodyReader(bytes)
        self = try reader.position()
    }
}

/// Splits a stream of bytes into messages.
package struct LinkInput: Sendable {
    private var bytes: [UInt8] = []
    private var position = 0

    package init() {}

    package mutating func receive(_ more: some Collection<UInt8>) {
        bytes.removeFirst(position)
        position = 0
        bytes += more
    }

    /// Calls `body` with the next whole message. Messages of unknown kinds are skipped.
    ///
    /// - Returns: False when no message is whole.
    mutating func next(
        _ body: (LinkMessage) throws(LinkEnd) -> Void
    ) throws(LinkEnd) -> Bool {
        try nextMessage { (kind, content) throws(LinkEnd) in
            if let message = try LinkMessage.read(kind: kind, content) { try body(message) }
        }
    }

    /// Calls `body` with kind and content of the next whole message.
    ///
    /// - Returns: False when no message is whole.
    package mutating func nextMessage(
        _ body: (UInt8, UnsafeRawBufferPointer) throws(LinkEnd) -> Void
    ) throws(LinkEnd) -> Bool {
        let start = position + LinkMessage.headByteCount
        guard start <= bytes.count else { return false }
        let count = bytes.withUnsafeBytes {
            Int(UInt32(littleEndian: $0.loadUnaligned(fromByteOffset: position, as: UInt32.self)))
        }
        guard count <= LinkMessage.bodyByteLimit else {
            throw .malformed("invalid message length of \(count) bytes")
        }
        guard start + count <= bytes.count else { return false }
        position = start + count
        let kind = bytes[start - 1]
        try bytes.withUnsafeBufferPointer { buffer throws(LinkEnd) in
            let content = UnsafeRawBufferPointer(
                UnsafeBufferPointer(rebasing: buffer[start..<start + count]))
            try body(kind, content)
        }
        return true
    }
}

extension [UInt8] {
    /// Reassembles commands that are split across messages. This array buffers the incomplete rest.
    ///
    /// - Parameter apply: Gets the buffered bytes and the new ones. It executes the whole units,
    ///   and returns their number of bytes.
    package mutating func feed(
        _ bytes: UnsafeRawBufferPointer, _ apply: (UnsafeRawBufferPointer) throws(LinkEnd) -> Int
    ) throws(LinkEnd) {
        guard !isEmpty else {
            let count = try apply(bytes)
            self += bytes[count...]
            return
        }
        let size = withUnsafeBytes { EffectHead($0)?.unitByteCount } ?? 0
        if let capacity = bufferCapacity(for: size, received: self.count) {
            reserveCapacity(capacity)
        }
        self += bytes
        let count = try withUnsafeBufferPointer { buffer throws(LinkEnd) in
            try apply(UnsafeRawBufferPointer(buffer))
        }
        // After a large unit, replace the buffer to free its memory.
        if count >= EffectBlock.byteCountMin {
            self = Array(self[count...])
        } else {
            removeFirst(count)
        }
    }
}
