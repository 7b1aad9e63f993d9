// libmicrohttpd has one block of memory per connection, for the request's header, a record of each
// field, and the header of the reply. If the reply does not fit, it closes the connection, although
// the request has had its effect. So the server has lower limits of its own, and checks them first.
// See "Large headers" in HTTPAdapter/DESIGN.md.

internal import CMicrohttpd
internal import Glibc

/// The limits of a request's header, and the memory that follows from them.
package enum HeaderLimits {
    /// The request line, header fields and trailer fields together: 32 KiB of cookies or tokens
    /// from a login proxy, and 4 KiB for all that a browser sends besides.
    package static let byteLimit = 36 << 10
    /// Header fields, trailer fields and query parameters together. Cookies do not count singly.
    package static let fieldLimit = 1_000

    /// Half of it is the read buffer, which a body or pipelined requests may fill. The other half
    /// takes 64 bytes for each field, and leaves 5 KiB for the header of the reply.
    static let connectionMemory = 136 << 10

    /// The whole reply to a request above the limits.
    static func refusal(_ requestID: RequestID, hasBody: Bool) -> [UInt8] {
        let body = """
            The request's URL and headers exceed the limit of \(byteLimit) bytes or \(fieldLimit) \
            fields. Nothing was changed. Send fewer or smaller headers and cookies.\n
            """
        let lines = [
            "HTTP/1.1 431 Request Header Fields Too Large", "Connection: close",
            "Content-Type: text/plain; charset=utf-8", "Content-Length: \(body.utf8.count)",
            "X-Request-Id: \(requestID)", "", hasBody ? body : "",
        ]
        return Array(lines.joined(separator: "\r\n").utf8)
    }
}

/// How much of a connection's memory the fields of its request occupy so far.
struct HeaderUsage {
    private let start: UnsafePointer<CChar>
    private var byteCount: Int
    private var fieldCount: Int
    /// The cookies that libmicrohttpd has parsed. Version 1.0.10 parses every field `Cookie`, so
    /// the placeholder does not stop it.
    private let cookieCount: Int
    private var cookieByteCount = 0
    /// The first field is not the client's; see `ember_mhd_unparsed_cookies_option`.
    private var hasPassedPlaceholder = false

    /// - Parameter start: The first byte of the request in libmicrohttpd's buffer.
    init(_ connection: OpaquePointer, from start: UnsafePointer<CChar>) {
        self.start = start
        byteCount = ember_mhd_header_size(connection)
        fieldCount = Int(MHD_get_connection_values(connection, .GET_ARGUMENT_KIND, nil, nil))
        // One record belongs to the placeholder.
        cookieCount = max(0, Int(MHD_get_connection_values(connection, .COOKIE_KIND, nil, nil)) - 1)
        withUnsafeMutablePointer(to: &self) { usage in
            let note: MHD_KeyValueIteratorN = { context, _, name, nameSize, value, valueSize in
                context!.assumingMemoryBound(to: HeaderUsage.self).pointee
                    .note(name, nameSize, value, valueSize)
                return .YES
            }
            _ = MHD_get_connection_values_n(connection, .HEADER_KIND, note, usage)
            _ = MHD_get_connection_values_n(connection, .FOOTER_KIND, note, usage)
        }
    }

    var isExcessive: Bool {
        byteCount > HeaderLimits.byteLimit || fieldCount > HeaderLimits.fieldLimit || isNearCapacity
    }

    /// Whether too little memory may be left for a body or a reply. Parsed cookies are copies.
    var isNearCapacity: Bool {
        let used = byteCount + cookieByteCount + 64 * (fieldCount + cookieCount)
        return used > HeaderLimits.connectionMemory / 8 * 7
    }

    /// Goes by the position of a field, because the reported size of the header leaves out trailer
    /// fields, and the copies that version 0.9.75 makes of folded lines.
    private mutating func note(
        _ name: UnsafePointer<CChar>?, _ nameSize: Int, _ value: UnsafePointer<CChar>?,
        _ valueSize: Int
    ) {
        guard let name, let value else { return }
        guard hasPassedPlaceholder else {
            hasPassedPlaceholder = true
            return
        }
        fieldCount += 1
        if cookieCount > 0, nameSize == 6, strncasecmp(name, "Cookie", 6) == 0 {
            cookieByteCount += valueSize
        }
        byteCount = max(byteCount, name + nameSize - start, value + valueSize - start)
    }
}
