import Foundation
import Glibc

/// A `redis-server` on a free port of the loopback, for one test.
package final class RedisServer {
    private let process = Process()
    private let directory: TemporaryDirectory
    private let socket: RawSocket
    /// On the loopback.
    package let port: UInt16

    /// Returns when the server answers on a socket.
    ///
    /// - Parameters:
    ///   - isCluster: In cluster mode it has no slots, so it takes no keys.
    ///   - snapshot: An RDB file that it loads.
    ///   - options: More arguments of the server.
    ///   - other: The path of another server than the `redis-server` in `PATH`.
    ///   - clock: It replaces the server's wall clock.
    package init(
        isCluster: Bool = true, snapshot: [UInt8]? = nil, options: [String] = [],
        program other: String? = nil, clock: FrozenClock? = nil
    ) throws {
        guard let program = other ?? Tool.installed("redis-server") else {
            throw TestFailure(
                "redis-server is not installed: this test compares with it. "
                    + "Run deploy/test, which installs it, or apt-get install redis-server")
        }
        directory = try TemporaryDirectory()
        if let snapshot { try directory.write(snapshot, to: "dump.rdb") }
        port = UInt16(try Ports.base(for: 1))
        let output = Pipe()
        process.executableURL = URL(filePath: program)
        process.currentDirectoryURL = URL(filePath: directory.path)
        if let clock { process.environment = clock.environment }
        process.arguments = [
            "--bind", "127.0.0.1", "--port", "\(port)", "--save", "", "--appendonly", "no",
            // By default Redis waits five seconds for more replicas before it sends a snapshot.
            "--repl-diskless-sync-delay", "0",
        ]
        if isCluster {
            process.arguments! += ["--cluster-enabled", "yes"]
        }
        // The allocator's thread spins when the clock stands still.
        if clock != nil { process.arguments! += ["--jemalloc-bg-thread", "no"] }
        process.arguments! += options
        process.standardOutput = output
        process.standardError = output
        do {
            try process.run()
            try Self.waitUntilReady(output)
            socket = try RawSocket(to: port)
        } catch {
            Self.end(process)
            throw error
        }
    }

    deinit { Self.end(process) }

    /// Ends the server as a crash does.
    package func crash() { Self.end(process) }

    /// Whether the `redis-server` in `PATH` is 7.0, as in Debian 12 and Ubuntu 24.04. Some tests
    /// expect the exact replies of that version. Without a server they run too, and say what to do.
    package static let isVersion70: Bool = {
        guard Tool.installed("redis-server") != nil else { return true }
        let output = try? Tool(["redis-server", "--version"]).finish()
        return output?.text.contains(" v=7.0.") ?? true
    }()

    /// The servers that `EMBER_TEST_SERVERS` names, separated by colons.
    package static var otherPrograms: [String] {
        ProcessInfo.processInfo.environment["EMBER_TEST_SERVERS"]?.split(separator: ":")
            .map(String.init) ?? []
    }

    /// `CLUSTER KEYSLOT` for each key, all in one pipeline.
    package func slots(of keys: [[UInt8]]) throws -> [Int] {
        var request: [UInt8] = []
        for key in keys {
            request += Array("*3\r\n$7\r\nCLUSTER\r\n$7\r\nKEYSLOT\r\n$\(key.count)\r\n".utf8)
            request += key + [0x0D, 0x0A]
        }
        try send(request)
        return try lines(keys.count).map { line in
            guard line.hasPrefix(":"), let slot = Int(line.dropFirst()) else {
                throw TestFailure("redis-server answered \(line)")
            }
            return slot
        }
    }

    /// The bytes of the replies to these requests, which are sent in one go.
    package func replies(to requests: [[[UInt8]]]) throws -> [UInt8] {
        // The reply to the last request shows that those to all others have arrived.
        let end = Array("+end of replies\r\n".utf8)
        let last = [Array("EVAL".utf8), Array("return {ok='end of replies'}".utf8), [0x30]]
        var bytes: [UInt8] = []
        for words in requests + [last] {
            bytes += Array("*\(words.count)\r\n".utf8)
            for word in words { bytes += Array("$\(word.count)\r\n".utf8) + word + [0x0D, 0x0A] }
        }
        try send(bytes)
        var received: [UInt8] = []
        while !received.suffix(end.count).elementsEqual(end) { received += try receive() }
        return received.dropLast(end.count)
    }

    // MARK: Bytes

    private func send(_ bytes: [UInt8]) throws {
        guard socket.send(bytes) else { throw TestFailure("cannot write to redis-server") }
    }

    private func lines(_ count: Int) throws -> [Substring] {
        var text = ""
        while text.utf8.count(where: { $0 == 0x0A }) < count {
            text += String(decoding: try receive(), as: UTF8.self)
        }
        return text.split(separator: "\r\n")
    }

    private func receive() throws -> [UInt8] {
        let bytes = try socket.receive()
        guard !bytes.isEmpty else { throw TestFailure("redis-server closed the connection") }
        return bytes
    }

    // MARK: Starting and ending

    /// Reads what the server says until it says that it is ready.
    private static func waitUntilReady(_ output: Pipe) throws {
        let descriptor = output.fileHandleForReading.fileDescriptor
        let deadline = ContinuousClock.now + testTimeout
        var said = ""
        var chunk = [UInt8](repeating: 0, count: 4_096)
        while !said.contains("Ready to accept connections") {
            var wanted = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            guard ContinuousClock.now < deadline, poll(&wanted, 1, 1_000) >= 0 else {
                throw TestFailure("redis-server was not ready in time: \(said)")
            }
            guard wanted.revents != 0 else { continue }
            let count = read(descriptor, &chunk, chunk.count)
            guard count > 0 else {
                throw TestFailure("redis-server did not start: \(said)")
            }
            said += String(decoding: chunk[..<count], as: UTF8.self)
        }
    }

    private static func end(_ process: Process) {
        guard process.isRunning else { return }
        // Nothing in it is worth a clean end.
        kill(process.processIdentifier, SIGKILL)
        process.waitUntilExit()
    }
}
