// The source of open slots asks, and their target answers, over one link. Messages have the form
// that LinkMessage.swift describes. Numbers are little-endian; bytes and lists have a UInt32 count.
//
//    96 offer      source shard, source since, target shard, target since, link number
//    97 part       the beginning of a body that is too large for one message
//    98 heartbeat  the first one of a target accepts the offer
//    99 refusal    text
//
// All other bodies begin with the slot (2) and its opening (8):
//   100 store      replaces (1), keys with expiry (8) and payload
//   101 discard    keys
//   102 fetch      keys
//   103 drained    nothing; it has no answer
//   104 release    nothing; it has no answer
//   110 stored     an error line for each key, empty if the key was taken
//   111 discarded  nothing
//   112 fetched    answered keys (4), is empty (1), keys with expiry and payload
//
// While streams have marks of time (see "The archive" in KeyArchive/DESIGN.md), `discard` and
// `stored` end with the time of a mark behind their keys (8).

import EmberCluster
import Keyspace
import ShardReplication

/// The first message of a source.
struct KeyOffer: Hashable, Sendable {
    let source: ShardID
    let sourceSince: Revision
    let target: ShardID
    let targetSince: Revision
    /// Orders the links that one primary opens: a later link has a higher number.
    let number: UInt64

    func isNewer(than other: KeyOffer) -> Bool {
        (sourceSince, number) > (other.sourceSince, other.number)
    }
}

enum KeyRequest: Hashable, Sendable {
    case store([DumpedKey], replaces: Bool)
    /// Tells the target to delete its copies of these keys, because the source still has them.
    case discard([[UInt8]])
    /// The target stops serving the slot, and sends back these keys and a batch of others.
    case fetch([[UInt8]])
    /// The source has no key left.
    case drained
    /// No key is on both shards now, so the target can unpin its keys, which lets transactions on
    /// several keys use them. A `store` request implies the same for all earlier keys.
    case release
}

/// The target replies when its disk and its replicas have the changes that the reply reports.
enum KeyReply: Hashable, Sendable {
    case stored(errors: [String])
    case discarded
    /// - Parameter answered: How many of the requested keys, counted from the first, are either in
    ///   the reply or do not exist.
    case fetched([DumpedKey], answered: Int, isEmpty: Bool)
}

enum KeyMessage: Hashable, Sendable {
    case offer(KeyOffer)
    case heartbeat
    case refusal(String)
    /// - markTime: The time of the archive timestamp that the sender wrote after the keys; see
    ///   ``MarkWriter/markArrival(at:)``.
    case request(KeyRequest, HashSlot, opening: Revision, markTime: Int64? = nil)
    case reply(KeyReply, HashSlot, opening: Revision, markTime: Int64? = nil)
}

/// One end of a connection on which `MIGRATE` moves keys between shards. It buffers input and
/// output.
struct KeyLink: Sendable {
    /// Enough for a key and a value of 512 MiB each, after a batch of small keys.
    private static let bodyByteLimit = 1_100 << 20
    private static let partKind: UInt8 = 97

    /// When bytes were last received.
    private(set) var heard: Instant
    private var input = LinkInput()
    private var parts: [UInt8] = []
    private var output: [UInt8] = []
    private var written = 0

    init(at now: Instant) { heard = now }

    mutating func send(_ message: KeyMessage) {
        var body: [UInt8] = []
        let kind = body.add(message)
        body.withUnsafeBytes { bytes in
            var rest = bytes[...]
            while rest.count > LinkMessage.bodyByteLimit {
                let part = rest.prefix(LinkMessage.bodyByteLimit)
                output.add(kind: Self.partKind, UnsafeRawBufferPointer(rebasing: part))
                rest = rest.dropFirst(part.count)
            }
            output.add(kind: kind, UnsafeRawBufferPointer(rebasing: rest))
        }
    }

    /// Appends the next bytes, until `bytes` has `limit` or there are no more.
    mutating func write(into bytes: inout [UInt8], limit: Int) {
        let part = output[written...].prefix(max(0, limit - bytes.count))
        bytes += part
        written += part.count
        if written == output.count {
            output = []
            written = 0
        }
    }

    /// Parses received bytes, and returns the messages that are now complete. Those of unknown
    /// kinds are skipped.
    mutating func receive(
        _ bytes: some Collection<UInt8>, at now: Instant
    ) throws(LinkEnd) -> [KeyMessage] {
        heard = now
        input.receive(bytes)
        var messages: [KeyMessage] = []
        var parts = parts
        self.parts = []
        while try input.nextMessage({ (kind, body) throws(LinkEnd) in
            parts += body
            guard parts.count <= Self.bodyByteLimit else { throw .malformed("too many parts") }
            guard kind != Self.partKind else { return }
            let message = try parts.withUnsafeBufferPointer { buffer throws(LinkEnd) in
                var reader = BodyReader(UnsafeRawBufferPointer(buffer))
                return try reader.message(of: kind)
            }
            if let message { messages.append(message) }
            parts = []
        }) {}
        self.parts = parts
        return messages
    }
}

extension [UInt8] {
    /// Appends the encoded body of the message, and returns the code of its kind.
    fileprivate mutating func add(_ message: KeyMessage) -> UInt8 {
        switch message {
        case .offer(let offer):
            add(offer.source)
            add(offer.sourceSince)
            add(offer.target)
            add(offer.targetSince)
            add(offer.number)
            return 96
        case .heartbeat: return 98
        case .refusal(let reason):
            self += reason.utf8.prefix(1_000)
            return 99
        case .request(let request, let slot, let opening, let time):
            add(slot.rawValue)
            add(opening)
            defer { if let time { add(UInt64(bitPattern: time)) } }
            return add(request)
        case .reply(let reply, let slot, let opening, let time):
            add(slot.rawValue)
            add(opening)
            defer { if let time { add(UInt64(bitPattern: time)) } }
            return add(reply)
        }
    }

    private mutating func add(_ request: KeyRequest) -> UInt8 {
        switch request {
        case .store(let keys, let replaces):
            append(replaces ? 1 : 0)
            add(dumps: keys)
            return 100
        case .discard(let keys):
            add(list: keys)
            return 101
        case .fetch(let keys):
            add(list: keys)
            return 102
        case .drained: return 103
        case .release: return 104
        }
    }

    private mutating func add(_ reply: KeyReply) -> UInt8 {
        switch reply {
        case .stored(let errors):
            add(list: errors.map { Array($0.utf8) })
            return 110
        case .discarded: return 111
        case .fetched(let keys, let answered, let isEmpty):
            add(UInt32(answered))
            append(isEmpty ? 1 : 0)
            add(dumps: keys)
            return 112
        }
    }

    private mutating func add(bytes: [UInt8]) {
        add(UInt32(bytes.count))
        self += bytes
    }

    private mutating func add(list: [[UInt8]]) {
        add(UInt32(list.count))
        for bytes in list { add(bytes: bytes) }
    }

    private mutating func add(dumps: [DumpedKey]) {
        add(UInt32(dumps.count))
        for dump in dumps {
            add(bytes: dump.key)
            add(UInt64(bitPattern: dump.expiry))
            add(bytes: dump.payload)
        }
    }
}

extension BodyReader {
    fileprivate mutating func message(of kind: UInt8) throws(LinkEnd) -> KeyMessage? {
        switch kind {
        case 96:
            return .offer(
                KeyOffer(
                    source: try shard(), sourceSince: try next(), target: try shard(),
                    targetSince: try next(), number: try next()))
        case 98: return .heartbeat
        case 99: return .refusal(String(decoding: rest, as: UTF8.self))
        case 100...104:
            let slot = try slot()
            let opening = try next(Revision.self)
            let request = try keyRequest(of: kind, in: slot)
            return .request(request, slot, opening: opening, markTime: try markTime())
        case 110...112:
            let slot = try slot()
            let opening = try next(Revision.self)
            let reply = try keyReply(of: kind, in: slot)
            return .reply(reply, slot, opening: opening, markTime: try markTime())
        default: return nil
        }
    }

    private mutating func keyRequest(
        of kind: UInt8, in slot: HashSlot
    ) throws(LinkEnd) -> KeyRequest {
        switch kind {
        case 100:
            let replaces = try next(UInt8.self) != 0
            return .store(try dumps(in: slot), replaces: replaces)
        case 101: return .discard(try keys(in: slot))
        case 102: return .fetch(try keys(in: slot))
        case 103: return .drained
        default: return .release
        }
    }

    private mutating func keyReply(of kind: UInt8, in slot: HashSlot) throws(LinkEnd) -> KeyReply {
        switch kind {
        case 110:
            var errors: [String] = []
            for _ in 0..<(try next(UInt32.self)) {
                errors.append(String(decoding: try bytes(), as: UTF8.self))
            }
            return .stored(errors: errors)
        case 111: return .discarded
        default:
            let answered = Int(try next(UInt32.self))
            let isEmpty = try next(UInt8.self) != 0
            let keys = try dumps(in: slot)
            // Reject this contradiction. Otherwise the source could end the move without these
            // keys.
            guard keys.isEmpty || !isEmpty else {
                throw .malformed(
                    "the migration target reported a slot as empty, but also sent keys for it")
            }
            guard Set(keys.map(\.key)).count == keys.count else {
                throw .malformed("duplicate key")
            }
            return .fetched(keys, answered: answered, isEmpty: isEmpty)
        }
    }

    private mutating func markTime() throws(LinkEnd) -> Int64? {
        guard !rest.isEmpty else { return nil }
        let time = Int64(bitPattern: try next())
        // The manifests of the archive cannot store larger times.
        guard time.magnitude < 1 << 48 else { throw .malformed("invalid timestamp") }
        return time
    }

    private mutating func bytes() throws(LinkEnd) -> [UInt8] {
        let count = Int(try next(UInt32.self))
        guard count <= rest.count else { throw .malformed("truncated message") }
        defer { rest = UnsafeRawBufferPointer(rebasing: rest[count...]) }
        return Array(rest[..<count])
    }

    private mutating func key(in slot: HashSlot) throws(LinkEnd) -> [UInt8] {
        let key = try bytes()
        guard keySlot(key) == slot else {
            throw .malformed("received a key that is not in slot \(slot)")
        }
        return key
    }

    private mutating func keys(in slot: HashSlot) throws(LinkEnd) -> [[UInt8]] {
        var keys: [[UInt8]] = []
        for _ in 0..<(try next(UInt32.self)) { keys.append(try key(in: slot)) }
        return keys
    }

    private mutating func dumps(in slot: HashSlot) throws(LinkEnd) -> [DumpedKey] {
        var dumps: [DumpedKey] = []
        for _ in 0..<(try next(UInt32.self)) {
            let key = try key(in: slot)
            let expiry = Int64(bitPattern: try next())
            dumps.append(DumpedKey(key, payload: try bytes(), expiry: expiry))
        }
        return dumps
    }
}
