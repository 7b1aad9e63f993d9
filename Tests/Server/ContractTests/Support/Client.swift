import Glibc
import TestKit

struct Reply: Sendable {
    var status = 0
    /// Names in lower case.
    var fields: [String: String] = [:]
    var body: [UInt8] = []

    var text: String { String(decoding: body, as: UTF8.self) }
    /// Without parameters.
    var contentType: String {
        String((fields["content-type"] ?? "").prefix { $0 != ";" })
    }

    func json() throws -> JSONValue { try JSONValue(parsing: body) }
}

struct Request: Sendable {
    var method: String
    var target: String
    var fields: [String: String] = [:]
    var body: String?
    var host: String? = "127.0.0.1"

    static func get(_ target: String, _ fields: [String: String] = [:]) -> Request {
        Request(method: "GET", target: target, fields: fields)
    }

    static func post(
        _ target: String, _ body: String, _ fields: [String: String] = [:]
    ) -> Request {
        Request(method: "POST", target: target, fields: fields.json, body: body)
    }

    static func put(_ target: String, _ body: String, _ fields: [String: String] = [:]) -> Request {
        Request(method: "PUT", target: target, fields: fields.json, body: body)
    }

    static func patch(
        _ target: String, _ body: String, _ fields: [String: String] = [:]
    ) -> Request {
        Request(method: "PATCH", target: target, fields: fields.json, body: body)
    }

    static func delete(_ target: String, _ fields: [String: String] = [:]) -> Request {
        Request(method: "DELETE", target: target, fields: fields)
    }

    fileprivate var text: String {
        var text = "\(method) \(target) HTTP/1.\(host == nil ? 0 : 1)\r\nConnection: close\r\n"
        if let host { text += "Host: \(host)\r\n" }
        for (name, value) in fields.sorted(by: { $0.key < $1.key }) {
            text += "\(name): \(value)\r\n"
        }
        if let body { text += "Content-Length: \(body.utf8.count)\r\n" }
        return text + "\r\n" + (body ?? "")
    }
}

extension [String: String] {
    fileprivate var json: [String: String] {
        merging(["Content-Type": "application/json"]) { own, _ in own }
    }
}

/// One request on a connection of its own. It blocks a thread of its own, never one of those that
/// the server's tasks need.
enum Client {
    static func send(_ request: Request, to port: UInt16) async throws -> Reply {
        let text = request.text
        return try await withCheckedThrowingContinuation { continuation in
            detachThread { continuation.resume(with: Result { try exchange(text, port) }) }
        }
    }

    /// Blocks the calling thread.
    static func exchange(_ request: Request, with port: UInt16) throws -> Reply {
        try exchange(request.text, port)
    }

    private static func exchange(_ text: String, _ port: UInt16) throws -> Reply {
        let socket = try RawSocket(to: port)
        socket.send(text.utf8)
        // A server that refuses a body unread resets the connection behind its reply.
        return try parse(socket.receive { _ in false })
    }

    private static func parse(_ bytes: [UInt8]) throws -> Reply {
        guard let end = bytes.firstRange(of: Array("\r\n\r\n".utf8)) else {
            throw TestFailure("no end of header")
        }
        let lines = String(decoding: bytes[..<end.lowerBound], as: UTF8.self)
            .split(separator: "\r\n")
        var reply = Reply()
        reply.status = Int(lines.first?.split(separator: " ")[1] ?? "") ?? 0
        for line in lines.dropFirst() {
            guard let colon = line.firstIndex(of: ":") else { continue }
            let value = line[line.index(after: colon)...].drop { $0 == " " }
            reply.fields[line[..<colon].lowercased()] = String(value)
        }
        let body = bytes[end.upperBound...]
        let isChunked = reply.fields["transfer-encoding"] == "chunked"
        reply.body = isChunked ? try joined(body) : Array(body)
        return reply
    }

    /// The chunks of a streamed body (RFC 9112, section 7.1) as one.
    private static func joined(_ chunks: ArraySlice<UInt8>) throws -> [UInt8] {
        var rest = chunks
        var body: [UInt8] = []
        while let end = rest.firstRange(of: [13, 10]),
            let count = Int(String(decoding: rest[..<end.lowerBound], as: UTF8.self), radix: 16)
        {
            guard count > 0 else { return body }
            body += rest[end.upperBound...].prefix(count)
            rest = rest[end.upperBound...].dropFirst(count + 2)
        }
        throw TestFailure("a streamed body without its end")
    }
}

private func detachThread(_ work: @escaping @Sendable () -> Void) {
    final class Box {
        let work: @Sendable () -> Void
        init(_ work: @escaping @Sendable () -> Void) { self.work = work }
    }
    var thread = pthread_t()
    pthread_create(
        &thread, nil,
        { context in
            Unmanaged<Box>.fromOpaque(context!).takeRetainedValue().work()
            return nil
        }, Unmanaged.passRetained(Box(work)).toOpaque())
    pthread_detach(thread)
}
