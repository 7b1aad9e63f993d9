import EmberCluster
import RaftConsensus

/// Finds out whether the cluster may be going on without this node (see
/// "Clients of Sentinel are never stranded" in RESPAdapter/DESIGN.md).
///
/// A node that knows no leader is *isolated* if the voters that it does not hear from could have
/// elected one. If they could not, no other node has a newer topology than this one.
struct IsolationWatch: Sendable {
    private(set) var isIsolated = false
    /// When this node last knew the leader, or knew that the other voters could not have elected
    /// one.
    private var certainAt: Instant?
    private var uncertainAt = Instant.zero
    /// When each member last said that it has no leader.
    private var leaderlessAt: [RaftID: Instant] = [:]
    private var heardCommit = LogIndex.zero

    mutating func hasNoLeader(_ member: RaftID, at now: Instant) { leaderlessAt[member] = now }

    func isLeaderless(_ member: RaftID) -> Bool { leaderlessAt[member] != nil }

    /// Another node says that entries up to here are committed.
    mutating func noteCommitted(through index: LogIndex) {
        if isIsolated { heardCommit = max(heardCommit, index) }
    }

    /// Isolation begins when this node may have missed a leader for longer than an election takes.
    /// It ends when the node has caught up. That wait is limited, because its disk may hang.
    mutating func check(mayMissLeader: Bool, applied: LogIndex, timeout: Duration, at now: Instant)
    {
        let since = mayMissLeader ? certainAt ?? now : now
        certainAt = since
        if mayMissLeader {
            uncertainAt = now
            if since.advanced(by: timeout) <= now { isIsolated = true }
        } else if applied >= heardCommit || uncertainAt.advanced(by: timeout) <= now {
            isIsolated = false
            heardCommit = .zero
        }
        leaderlessAt = leaderlessAt.filter { $0.value.advanced(by: timeout) > now }
    }
}
