@_spi(Mutants) import EmberCluster
import RaftConsensus

/// Decides until when a replica may serve reads (see "A replica reads only while it has contact" in
/// ClusterEngine/DESIGN.md).
///
/// A process has no contact when it starts, because it cannot know how long its node was away.
struct ContactWatch: Sendable {
    /// The least time without a leader that counts as lost contact. The sightings that gossip
    /// carries are up to a second old, and an election takes up to two.
    private static let limitMin = Duration.seconds(3)

    /// When contact ends unless this node hears of a leader again; zero before the first contact.
    private(set) var deadline = Instant.zero
    private var heardAt: Instant?
    /// The commit index that another node has reported last.
    private(set) var heardCommit = LogIndex.zero

    /// Another node says that entries up to here are committed.
    mutating func noteCommitted(through index: LogIndex) { heardCommit = index }

    /// Recomputes ``deadline``.
    ///
    /// A node that has lost contact regains it only when it has applied the entries that it has
    /// missed. Otherwise a user who was deleted meanwhile could read again for a moment.
    ///
    /// - Parameters:
    ///   - heard: When a leader with a quorum was last heard of; nil if none is remembered.
    ///   - limit: The cluster's `max_lag_ms`.
    mutating func update(heard: Instant?, applied: LogIndex, limit: Duration, at now: Instant) {
        if let heard, now < deadline || applied >= heardCommit {
            heardAt = max(heardAt ?? heard, heard)
        }
        if Mutant.cutOffReplicaReads.isPlanted, heardAt != nil { heardAt = now }
        deadline = heardAt?.advanced(by: max(limit, Self.limitMin)) ?? .zero
    }
}

extension ClusterEngine {
    /// Extends this node's contact with the cluster, if it has heard of a leader.
    mutating func watchContact(at now: Instant) {
        // A leader that wakes from a freeze may have been replaced, so only its quorum counts.
        let contacts =
            raft.isLeader
            ? [raft.status.quorumContact.map { min($0, now) }]
            : [raft.lastHeardLeader, guide.hint.flatMap { $0.isDoubted ? nil : $0.confirmedAt }]
        let heard = contacts.compactMap(\.self).max()
        let hadContact = now < guide.contact.deadline
        let limit = state.settings.lagMax
        guide.contact.update(heard: heard, applied: applied, limit: limit, at: now)
        if !hadContact, now < guide.contact.deadline { outbox.invalidateView() }
    }
}
