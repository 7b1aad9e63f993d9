import CommandGrammar
import Foundation
import TestKit

/// A real node with all slots and no memory limit, whose processor time is measured.
final class MeasuredProcess {
    static let addressSpaceLimit = 8 << 30

    private static let options = [
        "--persistence", "none", "--witness", "no", "--lease-ms", "7500",
        "--election-timeout-ms", "300", "--heartbeat-interval-ms", "100",
        "--script-time-limit-ms", "1000", "--client-buffer-limit", "32mb",
    ]
    /// It has no role, and lacks only the commands that act on other clients or servers.
    private static let user = Request(
        words: "ACL", "SETUSER", "app", "on", "nopass", "~*", "&*", "+@all", "-client|pause",
        "-client|kill", "-migrate", "-shutdown")

    private let process = Process()
    private let directory: TemporaryDirectory
    private let port: UInt16
    private var admin: ServerConnection?

    init(_ program: String) throws {
        directory = try TemporaryDirectory()
        port = UInt16(try Ports.base(for: 1))
        // Users need a protected bus.
        try directory.write(Array(UUID().uuidString.utf8), to: "secret")
        chmod(directory("secret"), 0o600)
        // The node must not outlive a case that crashes or takes too long.
        process.executableURL = URL(filePath: "/usr/bin/setpriv")
        process.arguments =
            [
                "--pdeathsig", "KILL", "prlimit", "--as=\(Self.addressSpaceLimit)", program,
                "--data-dir", directory("data"), "--port", "\(port)",
                "--cluster-secret-file", directory("secret"),
            ] + Self.options
        process.environment = ProcessInfo.processInfo.environment.filter {
            !$0.key.hasPrefix("EMBER_")
        }
        process.standardOutput = FileHandle.nullDevice
        process.standardError = FileHandle.nullDevice
        try process.run()
        let claim = Request(words: "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for _ in 0..<1_000 {
            if (try? send([claim]))?.first?.isError == false { break }
            usleep(20_000)
        }
        try connect().waitUntilServing()
        let reply = try send([Self.user])[0]
        if reply.isError { throw Flaw("the node refuses the user: \(reply)") }
    }

    deinit {
        guard process.isRunning else { return }
        kill(process.processIdentifier, SIGKILL)
        process.waitUntilExit()
    }

    /// The timeout is long, because a busy machine must not cause a finding.
    func connect() throws -> ServerConnection {
        try ServerConnection(port: port, timeoutSeconds: 120)
    }

    /// Sends requests as an admin.
    @discardableResult
    func send(_ requests: [Request]) throws -> [Reply] {
        let connection = try admin.take() ?? connect()
        let replies = try connection.replies(to: requests)
        admin = connection
        return replies
    }

    /// Sends requests as a user without a role, on a new connection, and drops the replies.
    func measure(_ requests: [Request]) throws -> Cost {
        let socket = try RawSocket(to: port, within: .seconds(1))
        let login = Request(words: "AUTH", "app", "any")
        let bytes = ServerConnection.encode([login] + requests + [Request(words: "QUIT")])
        let start = processorNanoseconds
        socket.send(bytes)
        while let part = try? socket.receive(), !part.isEmpty {}
        // After a timeout the request is blocked, or still runs. Only the latter delays a `PING`.
        try send([Request(words: "PING")])
        return Cost(nanoseconds: processorNanoseconds - start)
    }

    private var processorNanoseconds: Int {
        var clock = clockid_t()
        var time = timespec()
        if clock_getcpuclockid(process.processIdentifier, &clock) == 0 {
            clock_gettime(clock, &time)
        }
        return time.tv_sec * 1_000_000_000 + time.tv_nsec
    }
}
