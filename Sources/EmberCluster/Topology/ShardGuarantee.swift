/// How a node keeps its keys. The names are the values of `--persistence`.
package enum PersistenceMode: UInt8, CaseIterable, Sendable, CustomStringConvertible {
    /// In memory only.
    case off = 1
    /// On a disk that is flushed about once a second.
    case everysec = 2
    /// On a disk that is flushed before each acknowledgement.
    case always = 3

    package var description: String {
        switch self {
        case .off: "none"
        case .everysec: "everysec"
        case .always: "always"
        }
    }
}

/// The present safety of a shard's acknowledged writes (see "The cluster decides about fsync" in
/// KeyStorage/DESIGN.md). It can be less than the cluster's durability asks for.
package enum ShardGuarantee: String, CaseIterable, Sendable {
    /// Every acknowledged write is flushed to the disk of every in-sync member.
    case durable
    /// Every in-sync member has every acknowledged write, but one of them does not flush first.
    case syncWithoutFsync = "sync_without_fsync"
    /// Replies wait for the in-sync replicas, but one of them still lacks earlier writes.
    case switching
    /// Replies do not wait for replicas.
    case async
    /// An in-sync replica has not said whether it flushes: it has no link, or runs 0.8.0.
    case unknown

    /// The guarantee of a primary whose replies wait for its replicas.
    ///
    /// - Parameters:
    ///   - members: The mode of each in-sync member, the primary included; nil if it is unknown.
    ///   - haveEarlierWrites: Whether they have the writes from before replies began to wait.
    package init(ofSynchronous members: [PersistenceMode?], haveEarlierWrites: Bool) {
        if members.contains(nil) {
            self = .unknown
        } else if !haveEarlierWrites {
            self = .switching
        } else {
            self = members.allSatisfy { $0 == .always } ? .durable : .syncWithoutFsync
        }
    }
}
