import DataPath
import NIOCore
import RESPCodec

/// A published message, encoded once for any number of topics and connections.
///
/// The forms of RESP2 and RESP3 differ only in their first byte.
struct PushMessage {
    /// From this size on, all connections share one body. Copying is faster below it.
    private static let sharedSize = 1 << 10

    /// The channel and the payload.
    private var body = ByteBuffer()
    /// The bytes that each connection copies: the start of the push, and a body that is not shared.
    private var head = ByteBuffer()
    /// Whether some buffer counts the memory of the shared body.
    private var isBodyCounted = false

    init(_ message: Message) {
        body.reserveCapacity(32 + message.channel.count + message.payload.count)
        body.writeBulk(message.channel)
        body.writeBulk(message.payload)
    }

    /// Makes it the message that the subscribers of this topic get.
    mutating func address(to topic: Topic) {
        head.clear(minimumCapacity: 64 + topic.name.count + (isShared ? 0 : body.readableBytes))
        switch topic.kind {
        case .channel: head.writeStaticString("*3\r\n$7\r\nmessage\r\n")
        case .shardChannel: head.writeStaticString("*3\r\n$8\r\nsmessage\r\n")
        case .pattern:
            head.writeStaticString("*4\r\n$8\r\npmessage\r\n")
            topic.name.withUnsafeBytes { head.writeBulk($0) }
        }
        if !isShared { head.writeImmutableBuffer(body) }
    }

    private var isShared: Bool { body.readableBytes >= Self.sharedSize }
    var byteCount: Int { head.readableBytes + (isShared ? body.readableBytes : 0) }

    /// - Returns: The number of bytes of memory that this has added.
    @inline(__always)
    mutating func write(as version: RESPVersion, to batch: inout PushBuffer.Batch) -> Int {
        let start = batch.tail.writerIndex
        let count = head.withUnsafeReadableBytes { batch.tail.writeBytes($0) }
        if version == .three { batch.tail.setInteger(UInt8(ascii: ">"), at: start) }
        guard isShared else { return count }
        batch.chunks += [batch.tail, body]
        batch.tail = ByteBuffer()
        defer { isBodyCounted = true }
        return isBodyCounted ? count : count + body.readableBytes
    }
}

extension ByteBuffer {
    fileprivate mutating func writeBulk(_ bytes: UnsafeRawBufferPointer) {
        writeInteger(UInt8(ascii: "$"))
        writeString(String(bytes.count))
        writeStaticString("\r\n")
        writeBytes(bytes)
        writeStaticString("\r\n")
    }
}
