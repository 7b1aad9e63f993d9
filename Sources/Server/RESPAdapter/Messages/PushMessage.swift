import NIOCore
import RESPCodec

/// A push of bulk strings, encoded once for any number of connections.
///
/// The forms of RESP2 and RESP3 differ only in their first byte.
struct PushMessage {
    /// From this size on, connections share the bytes. Copying is faster below it.
    private static let sharedSize = 1 << 10

    private var array = ByteBuffer()
    /// Nil until a client of RESP3 needs it.
    private var push: ByteBuffer?

    /// - Parameter kind: The first element, such as `message`. The others follow in their order.
    init(
        _ kind: StaticString, pattern: UnsafeRawBufferPointer? = nil,
        channel: UnsafeRawBufferPointer, payload: UnsafeRawBufferPointer
    ) {
        array.reserveCapacity(96 + (pattern?.count ?? 0) + channel.count + payload.count)
        array.writeStaticString(pattern == nil ? "*3\r\n" : "*4\r\n")
        writeBulk(UnsafeRawBufferPointer(start: kind.utf8Start, count: kind.utf8CodeUnitCount))
        if let pattern { writeBulk(pattern) }
        writeBulk(channel)
        writeBulk(payload)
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
