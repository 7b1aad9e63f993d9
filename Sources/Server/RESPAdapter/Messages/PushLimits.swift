import EmberCluster
import HostSystem
import Synchronization

/// Why the node has closed the connection of a client that receives pushes.
package enum DisconnectReason: String, CaseIterable, Sendable {
    /// The client's own buffers, or those of all clients, have reached a limit.
    case bufferLimit = "buffer_limit"
    /// Its user has lost the login, or the right to a subscription.
    case accessRevoked = "access_revoked"
    /// For example `CLIENT KILL`, a protocol error, or a change of this node's role.
    case other
}

/// The limits of pushes that clients have not read. A client above one is disconnected.
final class PushLimits: Sendable {
    /// `client-output-buffer-limit pubsub`, with the defaults of Redis. Zero turns a limit off.
    let hardBytes = Atomic<Int>(32 << 20)
    let softBytes = Atomic<Int>(8 << 20)
    /// How long a client may stay above ``softBytes``.
    let softSeconds = Atomic<Int>(60)
    /// Bytes in all ``PushBuffer``s that are not small.
    let bufferedBytes = Atomic<Int>(0)
    /// Receivers of pushes that this node has disconnected since the start.
    let disconnections = Mutex<[DisconnectReason: Int]>([:])
    /// Nanoseconds on the lease clock; 0 without a congestion.
    private let congestionEnd = Atomic<Int64>(0)
    let ownLimit: Int
    private let totalLimit: Int

    init(_ settings: RESPServerSettings) {
        ownLimit = settings.outputByteLimit
        totalLimit = settings.totalHeldInputLimit
    }

    /// Clients read their messages, but so slowly that all of them together near their limit.
    func noteCongestion() {
        let end = NodeClock.now().advanced(by: .milliseconds(20))
        congestionEnd.store(end.nanoseconds, ordering: .relaxed)
    }

    var isCongested: Bool {
        let end = congestionEnd.load(ordering: .relaxed)
        guard end != 0 else { return false }
        if NodeClock.now().nanoseconds < end { return true }
        congestionEnd.store(0, ordering: .relaxed)
        return false
    }

    /// The limit of all output holds also when ``hardBytes`` is off.
    func admits(_ byteCount: Int) -> Bool {
        let hard = hardBytes.load(ordering: .relaxed)
        return byteCount <= ownLimit && (hard == 0 || byteCount < hard)
    }

    func admitsBuffer(of byteCount: Int) -> Bool {
        admits(byteCount) && bufferedBytes.load(ordering: .relaxed) <= totalLimit
    }
}

extension ConfigParameter {
    /// Normal clients have limits of their own, and replicas are no clients. So only the class
    /// `pubsub` has an effect.
    static let outputBufferLimit = text(
        "client-output-buffer-limit",
        parse: { (text: String) throws(ParameterError) -> String in
            try pushLimits(in: text).map(outputBufferText) ?? "normal 0 0 0"
        },
        get: { server in
            let limits = server.pushLimits
            return outputBufferText([
                limits.hardBytes.load(ordering: .relaxed),
                limits.softBytes.load(ordering: .relaxed),
                limits.softSeconds.load(ordering: .relaxed),
            ])
        },
        set: { server, text in
            guard let numbers = try? pushLimits(in: text) else { return }
            server.pushLimits.hardBytes.store(numbers[0], ordering: .relaxed)
            server.pushLimits.softBytes.store(numbers[1], ordering: .relaxed)
            server.pushLimits.softSeconds.store(numbers[2], ordering: .relaxed)
        })

    private static func outputBufferText(_ numbers: [Int]) -> String {
        "normal 0 0 0 slave 0 0 0 pubsub \(numbers[0]) \(numbers[1]) \(numbers[2])"
    }

    /// The hard limit, the soft limit and its seconds; nil if the text has no class `pubsub`.
    private static func pushLimits(in text: String) throws(ParameterError) -> [Int]? {
        let words = text.lowercased().split(separator: " ").map { String($0) }
        guard words.count % 4 == 0 else {
            throw ParameterError("Wrong number of arguments in buffer limit configuration.")
        }
        var found: [Int]?
        for start in stride(from: 0, to: words.count, by: 4) {
            guard ["normal", "slave", "replica", "pubsub"].contains(words[start]) else {
                throw ParameterError(
                    "Invalid client class specified in buffer limit configuration.")
            }
            guard let hard = try? SizeText.bytes(words[start + 1]),
                let soft = try? SizeText.bytes(words[start + 2]),
                let seconds = Int(words[start + 3]),
                seconds >= 0
            else {
                throw ParameterError(
                    "Error in hard, soft or soft_seconds setting in buffer limit configuration.")
            }
            if words[start] == "pubsub" {
                found = [hard, soft, seconds]
            } else if hard != 0 || soft != 0 {
                let other =
                    words[start] == "normal" ? "max-memory-clients" : "replication-backlog-size"
                throw ParameterError(
                    """
                    output buffer limits for the client class '\(words[start])' are not supported; \
                    use --\(other)
                    """)
            }
        }
        return found
    }
}
