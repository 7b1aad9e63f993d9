import Glibc

/// One side of a comparison: a server that serves all keys, or a store in this process.
package protocol ComparedServer {
    /// One reply for each request. A blocking command does not wait.
    func replies(to requests: [Request]) throws -> [Reply]
}

/// A server on the loopback.
package final class ServerConnection: ComparedServer {
    private let descriptor: Int32
    private var reader: ReplyReader

    package init(port: UInt16, timeoutSeconds: Int = 30) throws {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        self.descriptor = descriptor
        var chunk = [UInt8](repeating: 0, count: 65_536)
        reader = ReplyReader {
            let count = chunk.withUnsafeMutableBytes {
                recv(descriptor, $0.baseAddress, $0.count, 0)
            }
            return chunk[..<max(count, 0)]
        }
        var limit = timeval(tv_sec: timeoutSeconds, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(
                descriptor, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
        var name = sockaddr_in()
        name.sin_family = sa_family_t(AF_INET)
        name.sin_port = port.bigEndian
        name.sin_addr.s_addr = inet_addr("127.0.0.1")
        let result = withUnsafePointer(to: &name) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        guard result == 0 else { throw ComparisonFailure(description: "no server at port \(port)") }
    }

    deinit { _ = close(descriptor) }

    /// Sends all requests in one pipeline, each blocking one in a transaction of its own.
    package func replies(to requests: [Request]) throws -> [Reply] {
        let multi = Request(words: "MULTI")
        let exec = Request(words: "EXEC")
        try write(requests.flatMap { $0.mayBlock ? [multi, $0, exec] : [$0] })
        return try requests.map { request in
            do {
                let first = try reader.next()
                guard request.mayBlock else { return first }
                let queued = try reader.next()
                let executed = try reader.next()
                return queued.isError ? queued : executed.elements.first ?? executed
            } catch {
                throw ComparisonFailure(description: "\(error), at or after \(request.commandLine)")
            }
        }
    }

    /// Gives all slots to a new server, and waits until it serves them.
    ///
    /// - Parameter passTime: Advances the server's clock: Redis serves after two seconds.
    package func takeAllSlots(passTime: () throws -> Void) throws {
        _ = try replies(to: [Request(words: "CLUSTER", "ADDSLOTSRANGE", "0", "0")])
        try passTime()
        _ = try replies(to: [Request(words: "CLUSTER", "ADDSLOTSRANGE", "1", "16383")])
        try waitUntilServing()
    }

    package func waitUntilServing() throws {
        for _ in 0..<2_000 {
            if try !replies(to: [Request(words: "DEL", "key")])[0].isError { return }
            usleep(5_000)
        }
        throw ComparisonFailure(description: "a server does not serve its slots")
    }

    package static func encode(_ requests: [Request]) -> [UInt8] {
        var bytes: [UInt8] = []
        for request in requests {
            bytes += "*\(request.count)\r\n".utf8
            for word in request {
                bytes += "$\(word.count)\r\n".utf8
                bytes += word
                bytes += [0x0D, 0x0A]
            }
        }
        return bytes
    }

    private func write(_ requests: [Request]) throws {
        var rest = Self.encode(requests)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes {
                send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            guard count > 0 else { throw ComparisonFailure(description: "a server does not read") }
            rest = rest.dropFirst(count)
        }
    }
}
