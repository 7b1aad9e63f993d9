import EmberCluster

/// Why a link between a primary and a replica has ended. It is shown to operators on both sides.
package enum LinkEnd: Error, Hashable, Sendable {
    /// The connection was closed or could not be opened, with this reason.
    case disconnected(String)
    /// Nothing has come for this long.
    case silent(Duration)
    /// The replica was so many bytes behind that the backlog no longer had what it needs.
    case outrun(behind: UInt64, duringCopy: Bool)
    /// The node that was asked is not the primary of this history, or does not know yet.
    case notPrimary
    /// The primary has come back without its keys, or with a damaged log. The replica keeps its
    /// own: nobody else may have them.
    case primaryLostKeys
    /// The other side has refused, with this reason.
    case refused(String)
    /// The other side has sent bytes that violate the protocol.
    case malformed(String)
    /// An effect could not be executed: the stores differ. The replica synchronises anew.
    case storesDiffer(String)
    /// The replica's disk is full or slow, and so many bytes wait for it.
    case diskFull(waiting: Int)
    /// More of the stream would leave the replica's disk no room for a copy of the keys.
    case outgrown
    /// The replica needs a copy of so many bytes. Its disk has no room for that beside the keys
    /// that the replica has, so it keeps these.
    case noRoom(for: UInt64)
    /// The target of a move has no room for the keys.
    case noMemory
    /// One of the two has another role now.
    case roleChanged
}

extension LinkEnd {
    /// The reason that is sent to the other side, which adds the prefix "refused" itself.
    package var farewell: String {
        if case .refused(let reason) = self { reason } else { description }
    }
}

extension LinkEnd: CustomStringConvertible {
    package var description: String {
        switch self {
        case .disconnected(let reason): reason
        case .silent(let time): "nothing came for \(time.wholeMilliseconds) ms"
        case .outrun(let count, let duringCopy):
            "the replica is too slow\(duringCopy ? " to be synchronised" : ""): it was \(count) "
                + "bytes behind, more than the backlog holds"
        case .notPrimary: "the node is not the primary of this shard, or does not know it yet"
        case .primaryLostKeys:
            "the primary has lost keys that this replica has; make the replica the primary by an "
                + "unsafe failover, or stop it, move the folder 'keys' out of its data directory, "
                + "and start it again"
        case .refused(let reason): "refused: \(reason)"
        case .malformed(let reason): "malformed: \(reason)"
        case .storesDiffer(let reason): "the stores differ: \(reason)"
        case .diskFull(let count):
            "the replica's disk is full or too slow: \(count) bytes wait for it; "
                + Self.spaceAdvice
        case .outgrown: "the keys have outgrown the replica's disk; \(Self.spaceAdvice)"
        case .noRoom(let count):
            "the replica's disk has no room for a copy of \(count >> 20) MiB "
                + "beside the files that are there; \(Self.spaceAdvice)"
        case .noMemory:
            "the keys do not fit into the target's --max-memory, of which a tenth stays free for "
                + "its own clients; raise that limit, or move fewer slots"
        case .roleChanged: "a node of the shard has another role now"
        }
    }

    private static var spaceAdvice: String {
        "free some space on it, delete keys at the primary, or, while the primary is healthy, stop "
            + "the replica, move the folder 'keys' off that disk, and start it again"
    }
}
