import NIOCore

/// Counts the open streams from other nodes, by sender address.
///
/// Confined to the control event loop.
final class InboundStreams {
    /// How long a stream may be open before its first message identifies the sender. A node sends
    /// this in its first bytes, or after one round trip if the cluster has a secret.
    static let greetingLimit = TimeAmount.seconds(5)
    /// Maximum number of streams from one address. A whole cluster may use one address, so the
    /// limit is most of the total. It is not all, because a faulty sender may open streams without
    /// end.
    private let limit: Int
    /// Maximum number of streams from one address whose sender is not identified yet. Many nodes
    /// may return at once, but each needs only milliseconds. A refused node tries again.
    private let silentLimit: Int

    private struct Count {
        var all = 0
        var silent = 0
    }

    private var counts: [String: Count] = [:]

    /// - Parameter total: Maximum number of streams from all senders together.
    init(total: Int) {
        limit = total / 5 * 4
        silentLimit = max(4, min(256, total / 4))
    }

    /// Counts a new stream.
    ///
    /// - Returns: False if there are too many from this address. The stream is not counted then.
    func enter(from address: String) -> Bool {
        let count = counts[address] ?? Count()
        guard count.all < limit, count.silent < silentLimit else { return false }
        counts[address] = Count(all: count.all + 1, silent: count.silent + 1)
        return true
    }

    /// The sender of the stream has identified itself.
    func greeted(from address: String) { counts[address]?.silent -= 1 }

    func leave(from address: String, wasSilent: Bool) {
        counts[address]?.all -= 1
        if wasSilent { counts[address]?.silent -= 1 }
        if counts[address]?.all == 0 { counts[address] = nil }
    }
}
