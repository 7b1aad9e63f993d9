import EmberCluster
import HostSystem
import Keyspace
import RESPCodec
import Synchronization

/// The clients that have sent `MONITOR`. Their lines are pushes, so the limits of a subscriber hold
/// for them. Owner: the mutex.
final class Monitors: Sendable {
    /// A line shows so many bytes of a request. Escapes can make it four times as long, and a
    /// monitor must survive a large value.
    private static let requestByteLimit = 1 << 20

    private let clients = Mutex<[ClientInfo]>([])
    private let count = Atomic<Int>(0)

    var isEmpty: Bool { count.load(ordering: .relaxed) == 0 }

    /// Adds or removes a client.
    ///
    /// - Returns: False if nothing has changed.
    @discardableResult
    func set(_ client: ClientInfo, isMonitor: Bool) -> Bool {
        guard client.details.withLock({ exchange(&$0.isMonitor, with: isMonitor) }) != isMonitor
        else { return false }
        clients.withLock { clients in
            if isMonitor { clients.append(client) } else { clients.removeAll { $0 === client } }
            count.store(clients.count, ordering: .relaxed)
        }
        return true
    }

    /// Shows a command to all monitors. As in Redis, they see no administrative command.
    ///
    /// - Parameter source: The address of the client, or `lua`.
    func show(_ id: CommandID, _ frame: CommandFrame, from source: String, in database: Database) {
        guard !isEmpty, !ServerCommand.table[id].flags.contains(.admin) else { return }
        let (seconds, rest) = NodeClock.wallMicroseconds()
            .quotientAndRemainder(dividingBy: 1_000_000)
        let fraction = String(1_000_000 + rest).dropFirst()
        var line = Array("+\(seconds).\(fraction) [\(database) \(source)]".utf8)
        Self.appendArguments(of: id, frame, to: &line)
        line += "\r\n".utf8
        // The lock keeps a line from following the reply to `RESET`.
        clients.withLock { clients in
            for client in clients { line.withUnsafeBytes { client.pushes.append($0) } }
        }
    }

    private static func appendArguments(
        of id: CommandID, _ frame: CommandFrame, to line: inout [UInt8]
    ) {
        let name = ServerCommand.table[id].fullName
        var room = requestByteLimit
        for position in 0..<frame.count {
            line += " \"".utf8
            defer { line.append(UInt8(ascii: "\"")) }
            guard room > 0 else {
                line += "... (\(frame.count - position) more arguments)".utf8
                return
            }
            let argument = frame[position]
            if LoggedCommand.isSecret(at: position, of: frame, command: name) {
                line += "(redacted)".utf8
            } else {
                for byte in argument.prefix(room) { appendEscaped(byte, to: &line) }
                if argument.count > room {
                    line += "... (\(argument.count - room) more bytes)".utf8
                }
            }
            room -= argument.count + 3
        }
    }
}
