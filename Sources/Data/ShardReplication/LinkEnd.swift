import EmberCluster

/// Why a link between a primary and a replica has ended. It is shown to operators on both sides.
package enum LinkEnd: Error, Hashable, Sendable {
    /// The connection was closed or could not be opened, with this reason.
    case disconnected(String)
    /// Nothing has come for this long.
    case silent(Duration)
    /// The replica was `behind` bytes behind, and the backlog no longer had the writes that it
    /// needs.
    case outrun(behind: UInt64, duringCopy: Bool)
    /// The contacted node is not the primary that the replica expects, or does not know that yet.
    case notPrimary
    /// The primary has restarted without its keys, or with a damaged log. The replica keeps its own
    /// keys, because it may have the only copy.
    case primaryLostKeys
    /// The other side has refused, with this reason.
    case refused(String)
    /// The other side has sent bytes that violate the protocol.
    case malformed(String)
    /// A replicated write could not be executed, so the data differs. The replica needs a full
    /// copy.
    case storesDiffer(String)
    /// The replica's disk is full or slow, and `waiting` bytes are queued for it.
    case diskFull(waiting: Int)
    /// More of the stream would leave the replica's disk no room for a copy of the keys.
    case outgrown
    /// The replica needs a full copy of this size in bytes. Its disk has no room for the copy
    /// beside its existing data, so it keeps the existing data.
    case noRoom(for: UInt64)
    /// The target of a move has no room for the keys.
    case noMemory
    /// The primary or the replica has another role now.
    case roleChanged
}

extension LinkEnd {
    /// The reason as it is sent to the other side before the link closes. It omits the prefix
    /// "refused", because whoever displays it adds a prefix.
    package var farewell: String {
        if case .refused(let reason) = self { reason } else { description }
    }
}

extension LinkEnd: CustomStringConvertible {
    package var description: String {
        switch self {
        case .disconnected(let reason): reason
        case .silent(let time): "no data received for \(time.wholeMilliseconds) ms"
        case .outrun(let count, let duringCopy):
            """
            the replica is too slow\(duringCopy ? " to finish a full sync" : ""): its lag of \
            \(count) bytes exceeds the replication backlog
            """
        case .notPrimary:
            "the node is not the primary of this shard, or has not learned of its promotion yet"
        case .primaryLostKeys:
            """
            the primary has lost keys that this replica still has; to keep them, promote the \
            replica with an unsafe failover; to discard them, stop the replica, move the 'keys' \
            directory out of its data directory, and restart it
            """
        case .refused(let reason): "refused: \(reason)"
        case .malformed(let reason): "protocol error: \(reason)"
        case .storesDiffer(let reason): "the data of the two nodes differs: \(reason)"
        case .diskFull(let count):
            "the replica's disk is full or too slow: \(count) bytes are waiting to be written; "
                + Self.spaceAdvice
        case .outgrown: "the keys no longer fit on the replica's disk; \(Self.spaceAdvice)"
        case .noRoom(let count):
            """
            the replica's disk has no room for a full sync of \(count >> 20) MiB in addition to \
            its existing files; \(Self.spaceAdvice)
            """
        case .noMemory:
            """
            the keys do not fit into the target's --max-memory, of which 10 % is reserved for \
            client writes; raise that limit, or move fewer slots
            """
        case .roleChanged: "a node of the shard has changed its role"
        }
    }

    private static var spaceAdvice: String {
        """
        free some disk space, delete keys on the primary, or, while the primary is healthy, stop \
        the replica, move the 'keys' directory off that disk, and restart it
        """
    }
}
