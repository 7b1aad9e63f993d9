import DataPath
import NIOCore
import RESPCodec

/// A published message, encoded once for any number of connections.
///
/// The forms of RESP2 and RESP3 differ only in their first byte.
struct PushMessage {
    /// From this size on, connections share the bytes. Copying is faster below it.
    private static let sharedSize = 1 << 10

    private var array = ByteBuffer()
    /// Nil until a client of RESP3 needs it.
    private var push: ByteBuffer?

    /// The message as the subscribers of a topic get it.
    init(_ message: Message, for topic: Topic) {
        array.reserveCapacity(96 + topic.name.count + message.channel.count + message.payload.count)
        switch topic.kind {
        case .channel: array.writeStaticString("*3\r\n$7\r\nmessage\r\n")
        case .shardChannel: array.writeStaticString("*3\r\n$8\r\nsmessage\r\n")
        case .pattern:
            array.writeStaticString("*4\r\n$8\r\npmessage\r\n")
            topic.name.withUnsafeBytes { writeBulk($0) }
        }
        writeBulk(message.channel)
        writeBulk(message.payload)
    }

    private mutating func writeBulk(_ bytes: UnsafeRawBufferPointer) {
        array.writeInteger(UInt8(ascii: "$"))
        array.writeString(String(bytes.count))
        array.writeStaticString("\r\n")
        array.writeBytes(bytes)
        array.writeStaticString("\r\n")
    }

    var byteCount: Int { array.readableBytes }
    var isLarge: Bool { byteCount >= Self.sharedSize }

    mutating func bytes(as version: RESPVersion) -> ByteBuffer {
        guard version == .three else { return array }
        if let push { return push }
        var bytes = array
        bytes.setInteger(UInt8(ascii: ">"), at: 0)
        push = bytes
        return bytes
    }

    /// - Returns: The number of bytes.
    @inline(__always)
    func write(as version: RESPVersion, to buffer: inout ByteBuffer) -> Int {
        let start = buffer.writerIndex
        let count = array.withUnsafeReadableBytes { buffer.writeBytes($0) }
        if version == .three { buffer.setInteger(UInt8(ascii: ">"), at: start) }
        return count
    }
}
