import Glibc
import HostSystem

/// One node of a local cluster: an ordinary `ember-node` process.
struct DevNode: Hashable {
    static let httpOffset = 1_000
    static let busOffset = 10_000
    static let sentinelOffset = 500
    /// `POSIX_SPAWN_SETSID`, which the header shows only to GNU programs.
    private static let spawnsSession: Int32 = 0x80

    /// From 1.
    let number: Int
    /// For Redis clients.
    let port: Int
    let dataDirectory: String
    /// Nil in the keyspace `slots`.
    var sentinelPort: Int?

    var address: String { "127.0.0.1:\(port)" }
    var logFile: String { dataDirectory + ".log" }
    var pidFile: String { dataDirectory + ".pid" }

    /// The processes of all nodes on this machine, by their data directories. A pid file can
    /// outlive its process, so this reads the command lines. It also finds a node that was started
    /// by hand, if `--data-dir` is its first option.
    static func processes() -> [String: pid_t] {
        var found: [String: pid_t] = [:]
        for pid in Directory.names(in: "/proc").compactMap({ pid_t($0) }).sorted(by: >) {
            let commandLine = (try? TextFile.bytes(at: "/proc/\(pid)/cmdline")) ?? []
            let words = commandLine.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
            guard words.count > 2, words[1] == "--data-dir" else { continue }
            // A node in a container can have the same path for another directory.
            let directory = words[2]
            let theirs = identity(of: "/proc/\(pid)/root" + directory)
            if theirs == nil || theirs == identity(of: directory) { found[directory] = pid }
        }
        return found
    }

    private static func identity(of path: String) -> [UInt]? {
        var status = stat()
        return stat(path, &status) == 0 ? [UInt(status.st_dev), UInt(status.st_ino)] : nil
    }

    /// `EMBER_NODE`, or the `ember-node` beside this program or in `PATH`.
    static func program() throws -> String {
        let own = Directory.resolved("/proc/self/exe") ?? ""
        let folders =
            [own[..<(own.lastIndex(of: "/") ?? own.startIndex)]]
            + (Environment.variable("PATH") ?? "").split(separator: ":")
        let named = Environment.variable("EMBER_NODE")
        let paths = named.map { [$0] } ?? folders.map { $0 + "/ember-node" }
        guard let path = paths.first(where: { access($0, X_OK) == 0 }) else {
            throw CommandError(
                named.map { "EMBER_NODE=\($0) is not an executable file" }
                    ?? "ember-node was not found",
                hint:
                    "install ember-node next to emberctl or in PATH, or set EMBER_NODE to its path",
                status: .usage)
        }
        return path
    }

    // MARK: Starting

    /// Names a port of the node that another process holds. Nil if all are free.
    var busyPort: String? {
        var ports = [
            (port, SOCK_STREAM, "Redis"), (port + Self.httpOffset, SOCK_STREAM, "HTTP"),
            (port + Self.busOffset, SOCK_STREAM, "bus"), (port + Self.busOffset, SOCK_DGRAM, "bus"),
        ]
        if let sentinelPort { ports.append((sentinelPort, SOCK_STREAM, "Sentinel")) }
        return ports.first { Self.isBusy($0.0, Int32($0.1.rawValue)) }
            .map { "port \($0.0) (\($0.2) of node \(number)) is in use" }
    }

    private static func isBusy(_ port: Int, _ type: Int32) -> Bool {
        let descriptor = socket(AF_INET, type, 0)
        defer { close(descriptor) }
        // The closed connections of a former process do not count.
        var reuses: Int32 = type == Int32(SOCK_STREAM.rawValue) ? 1 : 0
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuses, 4)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(port).bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        return withUnsafeBytes(of: &address) { bytes in
            let pointer = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self)
            return bind(descriptor, pointer, socklen_t(bytes.count)) != 0 && errno == EADDRINUSE
        }
    }

    /// Starts the process in a session of its own, so that Ctrl-C does not reach it. It gets the
    /// variables of this process, so `EMBER_…` settings hold for all nodes.
    func start(_ program: String, options: [String]) throws -> pid_t {
        var actions = posix_spawn_file_actions_t()
        var attributes = posix_spawnattr_t()
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        let words = [program, "--data-dir", dataDirectory, "--port", "\(port)"] + options
        let arguments = words.map { strdup($0) } + [nil]
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
            for argument in arguments { free(argument) }
        }
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        posix_spawn_file_actions_addopen(
            &actions, STDOUT_FILENO, logFile, O_WRONLY | O_CREAT | O_APPEND, 0o600)
        posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO)
        posix_spawnattr_setflags(&attributes, Int16(Self.spawnsSession))
        // The node would warn of a variable that is none of its settings.
        unsetenv("EMBER_NODE")
        var pid: pid_t = 0
        errno = posix_spawn(&pid, program, &actions, &attributes, arguments, environ)
        guard errno == 0 else { throw LocalFile.error("start", program) }
        try LocalFile.replace(pidFile, with: "\(pid)\n")
        return pid
    }

    /// The end of the log, which says why a node has ended.
    var lastLogLines: [String] {
        let descriptor = open(logFile, O_RDONLY | O_CLOEXEC)
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 4_096)
        let start = max(lseek(descriptor, 0, SEEK_END) - 4_096, 0)
        let count = max(pread(descriptor, &bytes, 4_096, start), 0)
        return String(decoding: bytes[..<count], as: UTF8.self).split(separator: "\n").suffix(3)
            .map(String.init)
    }
}
