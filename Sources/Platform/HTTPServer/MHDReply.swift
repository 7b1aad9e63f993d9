internal import CMicrohttpd
internal import HostSystem

/// Our replies as libmicrohttpd's.
enum MHDReply {
    /// A reply that sends straight out of the body's block and holds it until then. Nil if a header
    /// field is not sendable.
    /// - Parameter stream: Makes the body; nil for the reply to a HEAD request.
    static func make(_ response: HTTPResponse, _ stream: HTTPStream? = nil) -> OpaquePointer? {
        let made = response.stream == nil ? withBody(response.body) : withStream(stream)
        guard let reply = made else { return nil }
        var isValid = true
        if let type = response.contentType { isValid = add("Content-Type", type, to: reply) }
        if let etag = response.etag { isValid = add("ETag", etag, to: reply) && isValid }
        for header in response.headers {
            isValid = header.name.withCString { add($0, header.value, to: reply) } && isValid
        }
        guard isValid else {
            MHD_destroy_response(reply)
            return nil
        }
        return reply
    }

    /// For names of ours: no string is made of them.
    @discardableResult
    static func add(_ name: StaticString, _ value: String, to reply: OpaquePointer) -> Bool {
        name.withUTF8Buffer { name in
            name.withMemoryRebound(to: CChar.self) { add($0.baseAddress!, value, to: reply) }
        }
    }

    /// `withCString` lends the string's own bytes. An implicit conversion would copy them.
    private static func add(
        _ name: UnsafePointer<CChar>, _ value: String, to reply: OpaquePointer
    ) -> Bool {
        value.withCString { MHD_add_response_header(reply, name, $0) == .YES }
    }

    /// Bytes that libmicrohttpd asks for at once, and so the longest chunk.
    private static let chunkLimit = 8 * 1024

    private static func withStream(_ stream: HTTPStream?) -> OpaquePointer? {
        guard let stream else {
            let end: MHD_ContentReaderCallback = { _, _, _, _ in HTTPStream.end }
            let reply = MHD_create_response_from_callback(.max, chunkLimit, end, nil, nil)
            // libmicrohttpd 0.9.75 sends the last chunk even with the reply to HEAD, where the next
            // reply should begin. Without chunks it sends none.
            if let reply { _ = ember_mhd_end_by_close(reply) }
            return reply
        }
        let context = Unmanaged.passRetained(stream)
        let reply = MHD_create_response_from_callback(
            .max, chunkLimit,
            { context, _, buffer, limit in
                let space = UnsafeMutableRawBufferPointer(start: buffer, count: limit)
                return Unmanaged<HTTPStream>.fromOpaque(context!)._withUnsafeGuaranteedRef {
                    $0.read(into: space)
                }
            }, context.toOpaque(), { Unmanaged<HTTPStream>.fromOpaque($0!).release() })
        if reply == nil { context.release() }
        return reply
    }

    private static func withBody(_ body: ByteBlock?) -> OpaquePointer? {
        guard let body, body.count > 0 else {
            return MHD_create_response_from_buffer(0, nil, .RESPMEM_PERSISTENT)
        }
        let block = Unmanaged.passRetained(body)
        let reply = MHD_create_response_from_buffer_with_free_callback_cls(
            body.count, UnsafeMutableRawPointer(mutating: body.start),
            { Unmanaged<ByteBlock>.fromOpaque($0!).release() }, block.toOpaque())
        if reply == nil { block.release() }
        return reply
    }
}
