import Foundation
import TestKit

/// Requests to a port on this machine, each on a connection of its own.
enum Loopback {
    struct Reply: Sendable {
        var status: Int
        /// Names in lower case.
        var fields: [String: String]
        var body: Data

        var text: String { String(decoding: body, as: UTF8.self) }
        var json: JSON { get throws { try JSON(body) } }
    }

    /// One HTTP request; `body` is JSON.
    static func http(
        _ method: String, _ target: String, port: Int, body: String? = nil,
        fields: [String: String] = [:], within limit: Duration = testTimeout
    ) async throws -> Reply {
        var text = "\(method) \(target) HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n"
        for (name, value) in fields.sorted(by: { $0.key < $1.key }) {
            text += "\(name): \(value)\r\n"
        }
        if let body {
            text += "Content-Type: application/json\r\nContent-Length: \(body.utf8.count)\r\n"
        }
        let bytes = try await exchange(text + "\r\n" + (body ?? ""), port, limit) { _ in false }
        return try parse(bytes)
    }

    /// The first line of the reply to an inline RESP command.
    static func resp(
        _ command: String, port: Int, within limit: Duration = testTimeout
    ) async throws -> String {
        let newline = UInt8(ascii: "\n")
        let bytes = try await exchange(command + "\r\n", port, limit) { $0.contains(newline) }
        guard let end = bytes.firstIndex(of: newline) else {
            throw SocketFailure("port \(port) closed the connection")
        }
        return String(decoding: bytes[..<end], as: UTF8.self)
            .trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// Blocks a thread that is no thread of the tests' tasks.
    private static func exchange(
        _ text: String, _ port: Int, _ limit: Duration,
        until isComplete: @escaping @Sendable ([UInt8]) -> Bool
    ) async throws -> [UInt8] {
        try await withCheckedThrowingContinuation { continuation in
            DispatchQueue.global().async {
                continuation.resume(
                    with: Result {
                        let socket = try RawSocket(to: port, within: limit)
                        socket.send(text.utf8)
                        return try socket.receive(until: isComplete)
                    })
            }
        }
    }

    private static func parse(_ bytes: [UInt8]) throws -> Reply {
        guard let end = bytes.firstRange(of: Array("\r\n\r\n".utf8)) else {
            throw SocketFailure("the reply has no end of its head")
        }
        let lines = String(decoding: bytes[..<end.lowerBound], as: UTF8.self)
            .components(separatedBy: "\r\n")
        let words = lines[0].split(separator: " ")
        var reply = Reply(
            status: words.count > 1 ? Int(words[1]) ?? 0 : 0, fields: [:],
            body: Data(bytes[end.upperBound...]))
        for line in lines.dropFirst() {
            guard let colon = line.firstIndex(of: ":") else { continue }
            reply.fields[line[..<colon].lowercased()] =
                line[line.index(after: colon)...].trimmingCharacters(in: .whitespaces)
        }
        return reply
    }
}
