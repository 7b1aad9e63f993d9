import Synchronization

/// The limits of pushes that clients have not read. A client above one is disconnected.
final class PushLimits: Sendable {
    /// `client-output-buffer-limit pubsub`, with the defaults of Redis. Zero turns a limit off.
    let hardBytes = Atomic<Int>(32 << 20)
    let softBytes = Atomic<Int>(8 << 20)
    /// How long a client may stay above ``softBytes``.
    let softSeconds = Atomic<Int>(60)
    /// Bytes in all ``PushBuffer``s that are not small.
    let bufferedBytes = Atomic<Int>(0)
    /// Clients that were disconnected at a limit since the start.
    let disconnections = Atomic<Int>(0)
    private let ownLimit: Int
    private let totalLimit: Int

    init(_ settings: RESPServerSettings) {
        ownLimit = settings.outputByteLimit
        totalLimit = settings.totalHeldInputLimit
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
