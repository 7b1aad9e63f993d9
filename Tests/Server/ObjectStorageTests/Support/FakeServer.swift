import Foundation
import HostSystem
import ObjectStorage
import Synchronization
import TestKit

/// An HTTP server on the loopback whose replies a test decides.
final class FakeServer: Sendable {
    struct Request {
        var method = ""
        /// The path with the query.
        var target = ""
        /// By their names in lower case.
        var headers: [String: String] = [:]
        var body = ""
        /// Counts from 1.
        var connection = 0

        /// The id of the key that has signed it.
        var keyID: String? {
            headers["authorization"]?.firstMatch(of: /Credential=(\w+)/).map { String($0.1) }
        }
    }

    enum Reply {
        case http(Int, String = "", headers: [String] = [])
        /// Closes the connection.
        case lost
        /// Keeps the connection, and says nothing.
        case silence

        static func error(_ status: Int, _ code: String) -> Reply {
            .http(status, "<Error><Code>\(code)</Code><Message>hidden</Message></Error>")
        }
    }

    private final class Log: Sendable {
        let requests = Mutex<[Request]>([])
    }

    let url: String
    private let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    private let log = Log()

    /// - Parameter answer: Gets each request, and the earlier ones for the same target.
    init(_ answer: @escaping @Sendable (Request, _ earlier: Int) -> Reply) throws {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutableBytes(of: &address) { [listener] in
            let pointer = $0.assumingMemoryBound(to: sockaddr.self).baseAddress
            return bind(listener, pointer, size) == 0 && getsockname(listener, pointer, &size) == 0
        }
        guard isBound, listen(listener, 64) == 0 else { throw TestFailure("no port") }
        url = "http://127.0.0.1:\(UInt16(bigEndian: address.sin_port))"
        Thread.detachNewThread { [listener, log] in
            for number in 1... {
                let client = accept(listener, nil, nil)
                guard client >= 0 else { break }
                Thread.detachNewThread { Self.serve(client, number: number, log, answer) }
            }
            close(listener)
        }
    }

    deinit { shutdown(listener, Int32(SHUT_RDWR)) }

    var requests: [Request] { log.requests.withLock { $0 } }

    /// A store whose bucket is here, and that retries at once.
    func store(
        _ environment: [String: String] = [
            "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "hidden",
        ], change: (inout S3Store.Settings) -> Void = { _ in }
    ) throws -> S3Store {
        var options = LocationOptions(endpoint: url)
        options.environment = environment
        var settings = S3Store.Settings()
        settings.backoff = .milliseconds(1)
        change(&settings)
        return try S3Store(url: "s3://bucket/prefix", options: options, settings: settings)
    }

    private static func serve(
        _ client: Int32, number: Int, _ log: Log, _ answer: (Request, Int) -> Reply
    ) {
        guard let stream = fdopen(client, "r") else { return }
        defer { fclose(stream) }
        while var request = read(from: stream) {
            request.connection = number
            let earlier = log.requests.withLock { [request] requests in
                defer { requests.append(request) }
                return requests.count { $0.target == request.target }
            }
            switch answer(request, earlier) {
            case .lost: return
            case .silence: continue
            case .http(let status, let body, let headers):
                let head = ["HTTP/1.1 \(status) X", "Content-Length: \(body.utf8.count)"] + headers
                let text = (head + ["", body]).joined(separator: "\r\n")
                send(client, text, text.utf8.count, Int32(MSG_NOSIGNAL))
            }
        }
    }

    private static func read(from stream: UnsafeMutablePointer<FILE>) -> Request? {
        var request = Request()
        var buffer = [CChar](repeating: 0, count: 8_192)
        while true {
            guard fgets(&buffer, Int32(buffer.count), stream) != nil else { return nil }
            let bytes = buffer.prefix { $0 != 0x0D && $0 != 0 }.map { UInt8(bitPattern: $0) }
            let words = String(decoding: bytes, as: UTF8.self).split(separator: " ", maxSplits: 1)
            guard words.count == 2 else { break }
            if request.method.isEmpty {
                request.method = "\(words[0])"
                request.target = "\(words[1].dropLast(9))"
            } else {
                request.headers[words[0].dropLast().lowercased()] = String(words[1])
            }
        }
        let count = Int(request.headers["content-length"] ?? "") ?? 0
        var body = [UInt8](repeating: 0, count: count)
        guard count == 0 || fread(&body, count, 1, stream) == 1 else { return nil }
        request.body = String(decoding: body, as: UTF8.self)
        return request
    }
}
