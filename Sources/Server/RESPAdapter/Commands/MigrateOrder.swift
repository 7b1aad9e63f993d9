import EmberCluster
import KeyImport
import Keyspace
import RESPCodec

/// The arguments of `MIGRATE host port key|"" database timeout [COPY] [REPLACE] [AUTH password |
/// AUTH2 username password] [KEYS key ...]`.
struct MigrateOrder: Sendable {
    let delivery: KeyDelivery
    /// Whether the keys stay here, too.
    private(set) var copies = false
    /// Whether keys of the same name are overwritten there.
    private(set) var replaces = false
    let keys: [[UInt8]]

    /// Clients of the slot wait as long as the target does not answer.
    private static let timeoutMax = 60_000

    /// Writes an error and returns nil if the arguments make no sense.
    init?(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        var keys = frame[3].isEmpty ? [] : [Array(frame[3])]
        var credentials: SourceCredentials?
        var position = 6
        reading: while position < frame.count {
            let left = frame.count - position - 1
            if equalsIgnoringCase(frame[position], "copy") {
                copies = true
            } else if equalsIgnoringCase(frame[position], "replace") {
                replaces = true
            } else if equalsIgnoringCase(frame[position], "auth"), left >= 1 {
                credentials = SourceCredentials(
                    username: nil, password: text(frame[position + 1]))
                position += 1
            } else if equalsIgnoringCase(frame[position], "auth2"), left >= 2 {
                credentials = SourceCredentials(
                    username: text(frame[position + 1]),
                    password: text(frame[position + 2]))
                position += 2
            } else if equalsIgnoringCase(frame[position], "keys"), left >= 1 {
                guard keys.isEmpty else {
                    reply.error(
                        """
                        ERR When using MIGRATE KEYS option, the key argument must be set to the \
                        empty string
                        """)
                    return nil
                }
                keys = (position + 1..<frame.count).map { Array(frame[$0]) }
                break reading
            } else {
                reply.error("ERR syntax error")
                return nil
            }
            position += 1
        }
        guard let port = integer(frame[2], into: &reply),
            let database = integer(frame[4], into: &reply),
            let timeout = integer(frame[5], into: &reply)
        else { return nil }
        guard let port = UInt16(exactly: port), port > 0 else {
            reply.error("ERR Invalid TCP port specified: ", frame[2])
            return nil
        }
        delivery = KeyDelivery(
            to: ImportAddress(host: text(frame[1]), port: port), credentials: credentials,
            database: database,
            timeout: .milliseconds(timeout > 0 ? min(timeout, Self.timeoutMax) : 1_000))
        self.keys = keys.isEmpty ? [[]] : keys
    }
}
