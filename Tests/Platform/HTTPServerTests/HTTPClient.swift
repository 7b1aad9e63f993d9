import Glibc
import TestKit
import Testing

/// One connection over which tests speak HTTP byte by byte.
///
/// Its reads block on threads of their own, never on those that the server's tasks need.
final class HTTPClient: @unchecked Sendable {
    // `@unchecked`: a test uses its connection from one task at a time.
    struct Reply {
        var status: Int
        var fields: [String: String]
        var body: String

        /// A string member of the JSON body.
        func member(_ name: String) -> String? {
            guard let start = body.firstRange(of: "\"\(name)\":\"") else { return nil }
            return String(body[start.upperBound...].prefix { $0 != "\"" })
        }
    }

    private let socket: RawSocket
    private var pending: [UInt8] = []

    /// Connects over loopback, IPv4 by default.
    init(port: UInt16, isIPv6: Bool = false) throws {
        socket = try RawSocket(to: port, isIPv6: isIPv6, within: .seconds(10))
    }

    // MARK: Requests

    /// A request with the header fields that every one needs.
    static func request(
        _ method: String, _ target: String, _ fields: [String: String] = [:], body: String? = nil
    ) -> String {
        var text = "\(method) \(target) HTTP/1.1\r\nHost: test\r\n"
        for (name, value) in fields { text += "\(name): \(value)\r\n" }
        if let body { text += "Content-Length: \(body.utf8.count)\r\n" }
        return text + "\r\n" + (body ?? "")
    }

    func get(_ target: String, _ fields: [String: String] = [:]) async throws -> Reply {
        send(Self.request("GET", target, fields))
        return try await reply()
    }

    func post(
        _ target: String, _ body: String, _ fields: [String: String] = [:]
    ) async throws -> Reply {
        let fields = fields.merging(["Content-Type": "application/json"]) { own, _ in own }
        send(Self.request("POST", target, fields, body: body))
        return try await reply()
    }

    func send(_ text: String) { socket.send(text.utf8) }

    // MARK: Replies

    /// The next reply; `isHead` if it is one to HEAD, which has a length and no body.
    func reply(isHead: Bool = false) async throws -> Reply {
        try await offPool { client in
            var reply = try client.readHeader()
            let isBodyless = isHead || reply.status == 304 || reply.status == 204
            let length = isBodyless ? 0 : Int(reply.fields["content-length"] ?? "0") ?? 0
            while client.pending.count < length { try client.fill() }
            reply.body = String(decoding: client.pending.prefix(length), as: UTF8.self)
            client.pending.removeFirst(length)
            return reply
        }
    }

    /// The next chunk of a streamed body (RFC 9112, section 7.1); empty at the end of the body.
    func chunk() async throws -> String {
        try await offPool { client in
            let size = try client.take(through: "\r\n")
            guard let count = Int(size, radix: 16) else {
                throw TestFailure("no chunk: \(size)")
            }
            while client.pending.count < count + 2 { try client.fill() }
            defer { client.pending.removeFirst(count + 2) }
            return String(decoding: client.pending.prefix(count), as: UTF8.self)
        }
    }

    /// All chunks of a streamed body.
    func chunks() async throws -> String {
        var body = ""
        while true {
            let next = try await chunk()
            if next.isEmpty { return body }
            body += next
        }
    }

    /// Whether the server closes the connection without another byte, for ten seconds at most.
    func isClosed() async throws -> Bool {
        try await offPool { client in
            guard client.pending.isEmpty else { return false }
            guard let bytes = try? client.socket.receive() else { return false }
            client.pending += bytes
            return bytes.isEmpty
        }
    }

    private func readHeader() throws -> Reply { Self.parse(try take(through: "\r\n\r\n")) }

    /// The text before `end`; both are taken.
    private func take(through end: String) throws -> String {
        while true {
            if let range = pending.firstRange(of: Array(end.utf8)) {
                let text = String(decoding: pending[..<range.lowerBound], as: UTF8.self)
                pending.removeFirst(range.upperBound)
                return text
            }
            try fill()
        }
    }

    private static func parse(_ header: String) -> Reply {
        let lines = header.split(separator: "\r\n")
        var fields: [String: String] = [:]
        for line in lines.dropFirst() {
            let parts = line.split(separator: ": ", maxSplits: 1)
            fields[parts[0].lowercased()] = parts.count > 1 ? String(parts[1]) : ""
        }
        let status = Int(lines[0].split(separator: " ")[1]) ?? 0
        return Reply(status: status, fields: fields, body: "")
    }

    private func fill() throws {
        let bytes = try socket.receive()
        guard !bytes.isEmpty else { throw SocketFailure("no reply: closed") }
        pending += bytes
    }

    private func offPool<R: Sendable>(
        _ work: @escaping @Sendable (HTTPClient) throws -> R
    ) async throws -> R {
        try await withCheckedThrowingContinuation { continuation in
            detachThread { [self] in continuation.resume(with: Result { try work(self) }) }
        }
    }
}

/// A thread of its own: on Linux, Dispatch's global queues and Swift's tasks share their threads.
private func detachThread(_ body: @escaping @Sendable () -> Void) {
    final class Box {
        let body: @Sendable () -> Void
        init(_ body: @escaping @Sendable () -> Void) { self.body = body }
    }
    var thread = pthread_t()
    let status = pthread_create(
        &thread, nil,
        { argument in
            Unmanaged<Box>.fromOpaque(argument!).takeRetainedValue().body()
            return nil
        }, Unmanaged.passRetained(Box(body)).toOpaque())
    precondition(status == 0, "no thread for the client: \(status)")
    pthread_detach(thread)
}
