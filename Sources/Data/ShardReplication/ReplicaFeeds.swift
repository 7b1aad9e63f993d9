// Effects leave before replies (see "Effects leave before replies" in ShardReplication/DESIGN.md).
// A replica *keeps up* while it follows the stream and its connection has taken all earlier bytes.
// Its link is then lent to a *feed*, and the thread that executes writes sends their effects
// itself. A connection that takes less than it is given goes back to the data thread, so a slow
// replica delays no reply.

import Keyspace

/// The sending half of a connection, for any thread that holds the lock of the feeds.
package protocol LinkOutlet: AnyObject, Sendable {
    /// Never blocks. What the kernel does not take is kept for the data thread.
    ///
    /// - Returns: Whether the connection takes more.
    func send(_ bytes: [UInt8]) -> Bool
}

/// The connections on which I/O threads send writes directly to replicas, before they reply to
/// clients. Only a replica that keeps up has such a feed. ``BacklogAccess`` has their lock.
package struct ReplicaFeeds: Sendable {
    private struct Feed {
        let id: LinkID
        let outlet: any LinkOutlet
        var output: LinkOutput
        /// Nothing more is sent until the data thread has taken the link back.
        var isStopped = false
    }

    /// The approximate number of bytes to send in one system call.
    private static let chunkByteCount = LinkMessage.bodyByteLimit

    private var feeds: [Feed] = []
    private var chunk: [UInt8] = []
    /// Whether clients wait until replicas have acknowledged their writes.
    var wantsAnswer = false
    /// The data thread is woken when the feeds pass this offset, so that it can raise the limits of
    /// flow control.
    var wakeOffset = UInt64.max
    /// Called with the offset up to which all feeds have sent the stream; `max` without a feed.
    package var onProgress: @Sendable (UInt64) -> Void = { _ in }

    /// On a replica, what the thread of the append-only log sends to the primary.
    var acknowledgements: DelegatedAcknowledgements?

    package init() {}

    /// Sends everything up to the present end of the stream.
    ///
    /// - Returns: Whether the data thread has something to do.
    mutating func send(from log: some BacklogAccess) -> Bool {
        let end = log.offset
        var hasWork = end >= wakeOffset
        if hasWork { wakeOffset = .max }
        var least = UInt64.max
        for index in feeds.indices where !feeds[index].isStopped {
            if send(index, upTo: end, from: log) {
                least = min(least, feeds[index].output.sent)
            } else {
                feeds[index].isStopped = true
                hasWork = true
            }
        }
        onProgress(least)
        return hasWork
    }

    /// Sends the stream up to `end` to one replica, and returns whether that replica still keeps
    /// up.
    private mutating func send(_ index: Int, upTo end: UInt64, from log: some BacklogAccess) -> Bool
    {
        var hasMore = true
        var isOutrun = false
        while hasMore {
            chunk.removeAll(keepingCapacity: true)
            do {
                while hasMore, chunk.count < Self.chunkByteCount {
                    hasMore = try feeds[index].output.writeNext(
                        into: &chunk, from: log, upTo: end, duringCopy: false)
                }
            } catch {
                // The backlog no longer has the bytes. The data thread will get the same error, and
                // end the link.
                hasMore = false
                isOutrun = true
            }
            feeds[index].output.finish(&chunk, end: end, wantsAnswer: wantsAnswer && !chunk.isEmpty)
            guard chunk.isEmpty || feeds[index].outlet.send(chunk) else { return false }
        }
        return !isOutrun
    }

    // MARK: The data thread

    mutating func add(_ link: PrimaryLink, through outlet: any LinkOutlet) {
        feeds.append(Feed(id: link.id, outlet: outlet, output: link.output))
        // Reset the progress, so that the I/O threads send to the new replica before their next
        // reply.
        onProgress(0)
    }

    mutating func remove(_ id: LinkID) {
        feeds.removeAll { $0.id == id }
        if feeds.isEmpty { onProgress(.max) }
    }

    func isStopped(_ id: LinkID) -> Bool { feeds.contains { $0.id == id && $0.isStopped } }

    /// The unsent output of a link; nil if the I/O threads do not send on that link.
    subscript(output id: LinkID) -> LinkOutput? {
        get { feeds.first { $0.id == id }?.output }
        set {
            guard let newValue, let index = feeds.firstIndex(where: { $0.id == id }) else { return }
            feeds[index].output = newValue
        }
    }
}

extension BacklogAccess {
    /// Sends all writes so far to the socket of each replica that keeps up. The caller must not
    /// hold the lock of a partition.
    package func feedReplicas() {
        if withFeeds({ $0.send(from: self) }) { wakeReader() }
    }

    /// The offset up to which the I/O threads have sent on this link; nil if they do not send on
    /// it.
    package func fedOffset(of id: LinkID) -> UInt64? { withFeeds { $0[output: id]?.sent } }
}
