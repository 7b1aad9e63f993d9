import Foundation
import Glibc
import Synchronization
import TestKit

/// A proxy in front of a ``RunningAPI`` that records what its clients send. It passes reads on, has
/// a plan for every dry run, and refuses changes, so that one stub serves many commands.
final class RequestRecorder: Sendable {
    let port: UInt16
    private let listener: Int32
    private let upstream: UInt16
    private let recorded = Mutex<[Request]>([])

    private static let refusal = """
        {"type": "", "title": "", "status": 400, "detail": "recorded", "instance": "",
         "code": "unsupported", "retryable": false}
        """

    private static let plan = """
        {"steps": [{"action": "recorded", "subject": "cluster:-", "slots": []}], "blockers": [],
         "warnings": [], "based_on_revision": 1}
        """

    init(before api: RunningAPI) throws {
        let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(listener, $0, size) == 0 && getsockname(listener, $0, &size) == 0
            }
        }
        guard isBound, listen(listener, 64) == 0 else { throw TestFailure("no port") }
        self.listener = listener
        port = UInt16(bigEndian: address.sin_port)
        upstream = api.port
        Thread.detachNewThread { [self] in
            while case let connection = accept(listener, nil, nil), connection >= 0 {
                Thread.detachNewThread { [self] in serve(connection) }
            }
            close(listener)
        }
    }

    var url: String { "http://127.0.0.1:\(port)" }

    func stop() { shutdown(listener, Int32(SHUT_RDWR)) }

    /// Runs a line in a shell that has `emberctl`, and returns its requests and its output.
    func run(_ line: String) async throws -> (requests: [Request], output: String) {
        let home = try TemporaryDirectory()
        let tools = URL(filePath: Tool.built("emberctl")).deletingLastPathComponent().path
        let path = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin"
        let command = [
            "env", "-i", "HOME=\(home.path)", "PATH=\(tools):\(path)", "EMBER_ENDPOINTS=\(url)",
            "sh", "-c", line,
        ]
        recorded.withLock { $0 = [] }
        let output: String = try await withCheckedThrowingContinuation { continuation in
            Thread.detachNewThread {
                continuation.resume(with: Result { try Tool(command, in: home.path).finish().text })
            }
        }
        return (recorded.withLock { $0 }, output)
    }

    private func serve(_ connection: Int32) {
        defer {
            // A child process may have inherited the descriptor, so closing it is not enough.
            shutdown(connection, Int32(SHUT_RDWR))
            close(connection)
        }
        guard let request = Self.request(on: connection) else { return }
        recorded.withLock { $0.append(request) }
        var reply = Reply(status: 400, body: Array(Self.refusal.utf8))
        if request.method == "GET" {
            guard let answer = try? Client.exchange(request, with: upstream) else { return }
            reply = answer
        } else if request.target.contains("dry_run") {
            reply = Reply(status: 200, body: Array(Self.plan.utf8))
        }
        // The stub's nodes do not exist. A client that turns to one of them must arrive here.
        let body = reply.text.replacing(/"http_port":\d+/, with: #""http_port":\#(port)"#)
        let text =
            "HTTP/1.1 \(reply.status) -\r\nConnection: close\r\n"
            + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
        _ = send(connection, text, text.utf8.count, Int32(MSG_NOSIGNAL))
    }

    /// Nil if the client closes the connection before its request is complete.
    private static func request(on connection: Int32) -> Request? {
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 4_096)
        while case let count = recv(connection, &buffer, buffer.count, 0), count > 0 {
            bytes += buffer[..<count]
            guard let end = bytes.firstRange(of: [13, 10, 13, 10]) else { continue }
            let head = String(decoding: bytes[..<end.lowerBound], as: UTF8.self)
            let length = head.firstMatch(of: /Content-Length: (\d+)/).flatMap { Int($0.1) } ?? 0
            let body = bytes[end.upperBound...]
            guard body.count >= length else { continue }
            let words = head.split(separator: " ").map(String.init)
            return Request(
                method: words[0], target: words[1],
                body: body.isEmpty ? nil : String(decoding: body, as: UTF8.self))
        }
        return nil
    }
}
