import Synchronization

/// The memory that all clients of a server take, and its limits.
final class ClientMemory: Sendable {
    /// Bytes that wait in memory for clients: requests of those that do not read their replies, and
    /// replies whose effects are not safe yet.
    let heldBytes = Atomic<Int>(0)
    /// Bytes of large replies that clients have not read yet.
    let unreadBytes = Atomic<Int>(0)
    /// Bytes of large requests that have not arrived whole.
    fileprivate let incompleteBytes = Atomic<Int>(0)
    /// The limit of each of these three.
    fileprivate let totalLimit: Int
    fileprivate let outputLimit: Int
    /// Unread replies of one client up to this size are not in ``unreadBytes``. A pipeline of small
    /// replies stops below it.
    fileprivate let uncountedReplyBytes: Int

    init(_ settings: RESPServerSettings) {
        totalLimit = settings.totalHeldInputLimit
        outputLimit = settings.outputByteLimit
        uncountedReplyBytes = 4 * settings.outputPauseBytes
    }

    var isUsedUp: Bool { heldBytes.load(ordering: .relaxed) >= totalLimit }

    /// Whether few replies wait, and so many bytes are a small part of the limits.
    func isAmple(for byteCount: Int) -> Bool {
        unreadBytes.load(ordering: .relaxed) == 0
            && heldBytes.load(ordering: .relaxed) < totalLimit / 4
            && byteCount <= min(totalLimit, outputLimit) / 16
    }

    /// The largest reply that ``MemoryAccount/holdOutput(_:isProtected:)`` would let wait now.
    var spareReplyBytes: Int {
        let unread = unreadBytes.load(ordering: .relaxed)
        return min(outputLimit, max(uncountedReplyBytes, unread > 0 ? totalLimit - unread : .max))
    }
}

/// One connection's part of ``ClientMemory``. Each count replaces the last one of its kind.
struct MemoryAccount {
    /// A request up to this size is always read.
    private static let smallRequestLimit = 256 << 10

    private let totals: ClientMemory
    private var input = MemoryShare()
    private var incomplete = MemoryShare()
    private var output = MemoryShare()
    private var session = MemoryShare()
    private var waiter = MemoryShare()

    init(_ totals: ClientMemory) { self.totals = totals }

    var inputBytes: Int { input.bytes }
    var outputBytes: Int { output.bytes }

    /// Whether this client's unread replies take room that those of others may soon need.
    var crowdsOutReplies: Bool {
        output.bytes > 0 && totals.unreadBytes.load(ordering: .relaxed) > totals.totalLimit / 2
    }

    /// The backlog, while complete requests in it wait.
    mutating func holdInput(_ count: Int) { input.update(to: count, in: totals.heldBytes) }

    /// Queued commands and watches.
    mutating func holdSession(_ count: Int) { session.update(to: count, in: totals.heldBytes) }

    /// The command that waits for keys.
    mutating func holdWaiter(_ count: Int) { waiter.update(to: count, in: totals.heldBytes) }

    /// A request that has not arrived whole.
    ///
    /// - Returns: False if it is refused, because those of other clients take too much.
    @discardableResult
    mutating func holdIncomplete(_ count: Int, isProtected: @autoclosure () -> Bool) -> Bool {
        let own = count > Self.smallRequestLimit ? count : 0
        incomplete.update(to: own, in: totals.incompleteBytes)
        guard own > 0, totals.incompleteBytes.load(ordering: .relaxed) - own > totals.totalLimit,
            !isProtected()
        else { return true }
        incomplete.update(to: 0, in: totals.incompleteBytes)
        return false
    }

    /// Replies that the client has not read.
    ///
    /// - Returns: The limit that they exceed, if the connection must close; otherwise nil.
    mutating func holdOutput(_ count: Int, isProtected: @autoclosure () -> Bool) -> Int? {
        let isNew = output.bytes == 0
        output.update(to: count > totals.uncountedReplyBytes ? count : 0, in: totals.unreadBytes)
        let others = totals.unreadBytes.load(ordering: .relaxed) - output.bytes
        var limit = totals.outputLimit
        if isNew, output.bytes > 0, others > 0, !isProtected() {
            limit = min(limit, totals.totalLimit - others)
        }
        guard count > limit else { return nil }
        releaseOutput()
        return limit
    }

    @inline(__always)
    mutating func releaseOutput() {
        if output.bytes > 0 { output.update(to: 0, in: totals.unreadBytes) }
    }
}

/// One connection's part of a total of bytes that the server keeps for all connections.
struct MemoryShare {
    private(set) var bytes = 0

    @inline(__always)
    mutating func update(to count: Int, in total: borrowing Atomic<Int>) {
        guard count != bytes else { return }
        precondition(count >= 0, "a share of \(count) bytes")
        total.wrappingAdd(count - bytes, ordering: .relaxed)
        bytes = count
    }
}
