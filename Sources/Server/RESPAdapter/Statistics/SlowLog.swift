import HostSystem
import Keyspace
import NIOCore
import RESPCodec
import Synchronization

/// The latest commands that took long. Owner of the entries: the mutex.
final class SlowLog: Sendable {
    struct Entry: Sendable {
        let id: Int
        let unixSeconds: Int64
        let microseconds: Int64
        let arguments: [[UInt8]]
        let address: String
        let clientName: String
    }

    private struct State {
        /// The newest first.
        var entries = CircularBuffer<Entry>()
        var limit: Int
        var total = 0

        mutating func trim() { while entries.count > limit { entries.removeLast() } }
    }

    private let state: Mutex<State>
    private let setting: Atomic<Int>

    /// - Parameter threshold: See ``microseconds``.
    init(threshold: Int, limit: Int) {
        state = Mutex(State(limit: limit))
        setting = Atomic(threshold)
    }

    /// Commands that take so long are logged; negative: none is.
    var microseconds: Int {
        get { setting.load(ordering: .relaxed) }
        set { setting.store(newValue, ordering: .relaxed) }
    }

    /// The same in nanoseconds; `Int64.max` if nothing is logged.
    var threshold: Int64 {
        let microseconds = Int64(microseconds)
        return microseconds >= 0 && microseconds < .max / 1_000 ? microseconds &* 1_000 : .max
    }

    /// The number of entries that are kept.
    var limit: Int {
        get { state.withLock { $0.limit } }
        set {
            state.withLock {
                $0.limit = newValue
                $0.trim()
            }
        }
    }

    var count: Int { state.withLock { $0.entries.count } }
    /// All entries so far, also those that are gone.
    var total: Int { state.withLock { $0.total } }

    /// The newest first.
    func latest(_ count: Int) -> [Entry] { state.withLock { Array($0.entries.prefix(count)) } }

    func removeAll() { state.withLock { $0.entries.removeAll() } }

    /// Logs the command if it took long enough.
    ///
    /// - Parameter arguments: From ``arguments(of:_:)``.
    func add(
        _ id: CommandID, nanoseconds: Int64, from client: ClientInfo, arguments: () -> [[UInt8]]
    ) {
        guard nanoseconds >= threshold, !ServerCommand.table[id].flags.contains(.skipSlowlog)
        else { return }
        let arguments = arguments()
        let name = client.details.withLock { $0.name }
        let now = NodeClock.wallMilliseconds() / 1_000
        state.withLock { state in
            state.entries.prepend(
                Entry(
                    id: state.total, unixSeconds: now, microseconds: nanoseconds / 1_000,
                    arguments: arguments, address: client.address, clientName: name))
            state.total += 1
            state.trim()
        }
    }
}

extension SlowLog {
    /// The limits of Redis for one entry.
    private static let argumentLimit = 32
    private static let argumentByteLimit = 128

    /// What the log shows of a request: its beginning, without secrets.
    static func arguments(of id: CommandID, _ frame: CommandFrame) -> [[UInt8]] {
        let count = frame.count > argumentLimit ? argumentLimit - 1 : frame.count
        let name = ServerCommand.table[id].fullName
        let shown = (0..<count).map { position -> [UInt8] in
            if isSecret(at: position, of: frame, command: name) { return Array("(redacted)".utf8) }
            let rest = frame[position].count - argumentByteLimit
            guard rest > 0 else { return Array(frame[position]) }
            return Array(frame[position].prefix(argumentByteLimit))
                + "... (\(rest) more bytes)".utf8
        }
        guard count < frame.count else { return shown }
        return shown + [Array("... (\(frame.count - count) more arguments)".utf8)]
    }

    /// It does not depend on the handlers, so it also hides the secrets of a malformed request.
    static func isSecret(at position: Int, of frame: CommandFrame, command: String) -> Bool {
        func follows(_ option: StaticString, by count: Int, from first: Int) -> Bool {
            (1...count).contains {
                position - $0 >= first && equalsIgnoringCase(frame[position - $0], option)
            }
        }
        switch command {
        case "auth": return position >= 1
        case "hello": return follows("auth", by: 2, from: 1)
        case "migrate": return follows("auth", by: 1, from: 4) || follows("auth2", by: 2, from: 4)
        case "acl|setuser", "acl|getuser", "acl|deluser", "acl|dryrun", "sentinel":
            return position >= 2
        case "config|set":
            // A mistyped name may be that of a password, or a password in the wrong place.
            let name = position & ~1
            guard name >= 2 else { return false }
            return ConfigParameter.named(frame[name]) == nil
                || name < position && equalsIgnoringCase(frame[name], "requirepass")
        case "command|getkeys", "command|getkeysandflags":
            guard position > 2 else { return false }
            let inner = frame.dropFirst(2)
            guard let name = ServerCommand.table.command(for: inner)?.fullName else { return true }
            return isSecret(at: position - 2, of: inner, command: name)
        default: return false
        }
    }
}
