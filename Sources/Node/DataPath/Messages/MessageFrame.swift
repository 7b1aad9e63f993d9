// The bytes of a message link. The node with the subscribers opens it.
//
//   subscriber's node ──▶ subscribe, unsubscribe, mark
//   publisher's node  ──▶ message, mark (the echo of one)
//
// Each frame begins with a code. Numbers are little-endian.
//
//   code                          1 byte
//   0x10 + kind  subscribe        4 bytes length of the name, 4 bytes zero, name
//   0x20 + kind  unsubscribe      the same
//   0x30 + kind  message          4 bytes length of the channel, 4 of the payload, both
//   0x40         mark             8 bytes version of the subscriptions

import EmberCluster

/// One frame of the protocol that carries Pub/Sub subscriptions and messages between nodes.
enum MessageFrame {
    case subscribe(Topic)
    case unsubscribe(Topic)
    case message(Message)
    case mark(UInt64)

    struct Malformed: Error {}

    static let headerByteCount = 9
    /// Bytes of the largest frame.
    static let byteLimit = 64 << 20

    func write(to bytes: inout [UInt8]) {
        func header(_ code: UInt8, _ word: UInt64) {
            bytes.append(code)
            bytes.append(littleEndian: word)
        }
        switch self {
        case .subscribe(let topic):
            header(0x10 + topic.kind.rawValue, UInt64(topic.name.count))
            bytes.append(contentsOf: topic.name)
        case .unsubscribe(let topic):
            header(0x20 + topic.kind.rawValue, UInt64(topic.name.count))
            bytes.append(contentsOf: topic.name)
        case .message(let message):
            let kind = message.isSharded ? Topic.Kind.shardChannel : .channel
            let word = UInt64(message.channel.count) | UInt64(message.payload.count) << 32
            header(0x30 + kind.rawValue, word)
            bytes.append(contentsOf: message.channel)
            bytes.append(contentsOf: message.payload)
        case .mark(let version): header(0x40, version)
        }
    }

    /// Calls `body` with each whole frame at the start of the bytes.
    ///
    /// - Returns: The number of their bytes.
    static func read(
        _ bytes: UnsafeRawBufferPointer, _ body: (MessageFrame) throws(Malformed) -> Void
    ) throws(Malformed) -> Int {
        var start = 0
        while let (frame, count) = try first(in: .init(rebasing: bytes[start...])) {
            try body(frame)
            start += count
        }
        return start
    }

    private static func first(
        in bytes: UnsafeRawBufferPointer
    ) throws(Malformed) -> (MessageFrame, byteCount: Int)? {
        guard bytes.count >= headerByteCount else { return nil }
        let word = UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: 1, as: UInt64.self))
        if bytes[0] == 0x40 { return (.mark(word), headerByteCount) }
        let nameCount = Int(word & 0xFFFF_FFFF)
        let payloadCount = Int(word >> 32)
        let group = bytes[0] >> 4
        let nameEnd = headerByteCount + nameCount
        let end = nameEnd + payloadCount
        guard let kind = Topic.Kind(rawValue: bytes[0] & 0x0F), (1...3).contains(group),
            group == 3 ? kind != .pattern : payloadCount == 0, nameCount <= Topic.nameByteLimit,
            end <= byteLimit
        else { throw Malformed() }
        guard bytes.count >= end else { return nil }
        let name = UnsafeRawBufferPointer(rebasing: bytes[headerByteCount..<nameEnd])
        if group == 1 { return (.subscribe(Topic(kind, name)), end) }
        if group == 2 { return (.unsubscribe(Topic(kind, name)), end) }
        let payload = UnsafeRawBufferPointer(rebasing: bytes[nameEnd..<end])
        return (.message(Message(payload, on: name, isSharded: kind == .shardChannel)), end)
    }
}

/// Joins the bytes of a link, which may be cut anywhere, into frames.
struct FrameReader: Sendable {
    private var rest: [UInt8] = []

    /// Calls `body` with each frame that is whole now.
    ///
    /// - Returns: The bytes of these frames; nil if one is malformed, or if `body` returns false.
    mutating func receive(_ bytes: [UInt8], _ body: (MessageFrame) -> Bool) -> [UInt8]? {
        if rest.isEmpty { rest = bytes } else { rest.append(contentsOf: bytes) }
        let count = rest.withUnsafeBytes { bytes in
            try? MessageFrame.read(bytes) { frame throws(MessageFrame.Malformed) in
                guard body(frame) else { throw MessageFrame.Malformed() }
            }
        }
        guard let count else { return nil }
        guard count > 0 else { return [] }
        var whole = Array(rest[count...])
        swap(&whole, &rest)
        whole.removeLast(rest.count)
        return whole
    }
}

/// The frames that wait for a link, in chunks of the size of one write.
struct FrameQueue: Sendable {
    static let chunkByteCount = 128 << 10

    private var chunks: [[UInt8]] = []
    private(set) var byteCount = 0

    var isEmpty: Bool { chunks.isEmpty }

    mutating func append(_ frame: MessageFrame) {
        if (chunks.last?.count ?? .max) >= Self.chunkByteCount { chunks.append([]) }
        let last = chunks.count - 1
        byteCount -= chunks[last].count
        frame.write(to: &chunks[last])
        byteCount += chunks[last].count
    }

    /// Removes and returns the oldest chunk. The queue must not be empty.
    mutating func takeChunk() -> [UInt8] {
        byteCount -= chunks[0].count
        return chunks.removeFirst()
    }
}

/// Messages that have arrived from another node, in their order.
package struct MessageBatch: Sendable {
    /// The encoded messages, as complete and validated frames.
    var bytes: [UInt8] = []

    package func forEach(_ body: (Message) -> Void) {
        bytes.withUnsafeBytes { bytes in
            _ = try? MessageFrame.read(bytes) { frame throws(MessageFrame.Malformed) in
                if case .message(let message) = frame { body(message) }
            }
        }
    }
}
