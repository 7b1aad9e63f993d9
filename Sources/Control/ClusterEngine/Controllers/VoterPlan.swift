// Chooses the Raft voters (see "One Raft group" in ClusterEngine/DESIGN.md). Their number is odd
// and grows with the cluster, and they are spread over zones, hosts, shards and roles. Up to two
// learners stand by, and no other node is in the configuration. The plan is a pure function that
// gives one configuration change at a time. It follows hashicorp/raft-autopilot, but uses joint
// consensus, so that a voter is replaced in one step.

import EmberCluster
package import RaftConsensus

/// The next Raft configuration change towards the desired set of voters, and what delays it.
///
/// 1) A voter is promoted from among the learners: alive, caught up, and alive for a while unless
/// the group lacks voters.
/// 2) The number of voters stays odd, except on the way from one odd number to another when a node
/// is removed; no step takes away more than a minority, and none leaves less than a quorum alive
/// and in contact: a change that nobody can commit would stop the group.
/// 3) Voters go in this order: removed nodes, those about to be, dead ones, unwanted ones, surplus
/// ones. The leader never goes while another voter can lead: it hands over first.
package struct VoterPlan: Equatable, Sendable {
    /// A member of the cluster, as the planner sees it.
    struct Candidate: Identifiable, Equatable, Sendable {
        let id: RaftID
        var zone = ""
        var host = ""
        var shard: ShardID?
        var isReplica = false
        var preference = VotingPreference.auto
        /// Whether it has the whole log, except for entries in flight.
        var isCaughtUp = false
        /// Whether it has answered this leader within an election timeout. This shows a failure
        /// sooner than gossip does.
        var isInContact = false
        /// How long it has been alive; nil unless gossip considers it alive.
        var aliveFor: Duration?
        /// How long it has been down; nil unless it is dead or has shut down cleanly.
        var deadFor: Duration?
        /// Whether its removal from the cluster has been requested.
        var isLeaving = false
        /// The state of the open maintenance that covers it, if any.
        var maintenance: Maintenance.State?
        /// Its disk, processor or network would slow down commits.
        var isImpaired = false
        /// Its link to the leader is cut, so it could not catch up as a standby.
        var isCutOff = false
    }

    enum Step: Equatable, Sendable {
        case configure(RaftConfiguration)
        case handOver(to: RaftID)
    }

    /// Why the voters are not yet as they should be.
    package enum Wait: Hashable, Sendable {
        /// The learner does not have all of the log yet.
        case catchUp(RaftID)
        /// The learner must stay alive for this much longer.
        case stability(RaftID, Duration)
        /// The voter is dead, and nobody can take its place.
        case replacement(RaftID)
        /// Too few are alive for any change.
        case quorum
        /// The last change is not committed.
        case change
    }

    var step: Step?
    var voterTarget: Int
    var waits: [Wait] = []

    /// Returns how many voters a cluster with this many nodes should have: an odd number, and at
    /// most `limit`.
    static func voterCount(_ setting: ClusterSettings.Voters, nodes: Int, limit: Int) -> Int {
        let ideal =
            switch setting {
            case .auto where nodes >= 100: 9
            case .auto where nodes >= 20: 7
            case .three: 3
            case .auto, .five: 5
            case .seven: 7
            case .nine: 9
            }
        let wanted = min(ideal, nodes, limit)
        return max(1, wanted % 2 == 1 ? wanted : wanted - 1)
    }

    init(
        current: RaftConfiguration, candidates: [Candidate], leader: RaftID,
        wanted: ClusterSettings.Voters, settings: VoterSettings
    ) {
        let planner = VoterChoice(
            current: current, candidates: candidates, leader: leader, wanted: wanted,
            settings: settings)
        voterTarget = planner.target
        guard !current.isJoint else {
            waits = [.change]
            return
        }
        if !planner.mayVote(leader), let transferTarget = planner.transferTarget {
            step = .handOver(to: transferTarget)
            return
        }
        let voters = planner.nextVoters
        waits = planner.waits(for: voters)
        guard planner.hasQuorum(voters), planner.outlastsGrants(voters) else {
            waits.append(.quorum)
            return
        }
        let next = RaftConfiguration(
            voters: voters, learners: planner.standbys(beside: voters))
        precondition(
            voters.count <= max(voterTarget, current.voters.count),
            "\(voters.count) voters for \(voterTarget)")
        precondition(
            voters.allSatisfy { current.contains($0) || $0 == leader },
            "a voter of \(voters) was no learner")
        if next != current { step = .configure(next) }
    }
}

/// How well a candidate fits the members that are already chosen. Lower is better, and the
/// properties are compared in the order in which they are declared.
private struct VoterRank: Comparable {
    enum Membership: Comparable { case voter, learner, outsider }

    /// A failed node adds nothing to a quorum.
    let isFailed: Bool
    /// Its maintenance is granted while the group shrinks. A smaller group survives fewer stops.
    let stopsWhileShrinking: Bool
    /// The operator's choice overrides the placement rules below.
    let isPreferred: Bool
    /// The loss of one zone should leave a quorum.
    let sameZoneCount: Int
    /// So should the loss of one host.
    let sameHostCount: Int
    /// An impaired voter slows down commits.
    let isImpaired: Bool
    /// The loss of one shard's nodes should cost few votes.
    let sameShardCount: Int
    /// Either role may hold a bare majority of the votes, so that most failovers move no vote.
    let hasRoleMajority: Bool
    /// A voter needs no configuration change, and a learner already receives the log.
    let membership: Membership
    /// The node that has been in the cluster longest wins a tie.
    let id: RaftID

    static func < (left: VoterRank, right: VoterRank) -> Bool {
        if left.isFailed != right.isFailed { return right.isFailed }
        if left.stopsWhileShrinking != right.stopsWhileShrinking {
            return right.stopsWhileShrinking
        }
        if left.isPreferred != right.isPreferred { return left.isPreferred }
        if left.sameZoneCount != right.sameZoneCount {
            return left.sameZoneCount < right.sameZoneCount
        }
        if left.sameHostCount != right.sameHostCount {
            return left.sameHostCount < right.sameHostCount
        }
        if left.isImpaired != right.isImpaired { return right.isImpaired }
        if left.sameShardCount != right.sameShardCount {
            return left.sameShardCount < right.sameShardCount
        }
        if left.hasRoleMajority != right.hasRoleMajority { return right.hasRoleMajority }
        return (left.membership, left.id) < (right.membership, right.id)
    }
}

/// Why a voter loses its vote. Earlier cases go first, because they are of less use to a quorum.
private enum RemovalReason: Comparable {
    case removed, leaving, failed, unwanted, surplus
}

private struct VoterChoice {
    typealias Candidate = VoterPlan.Candidate

    let current: RaftConfiguration
    let leader: RaftID
    let settings: VoterSettings
    /// Ascending by id.
    let candidates: OrderedTable<Candidate>
    /// The candidates that may be voters, provided that they are healthy.
    let eligible: [Candidate]
    let target: Int
    /// How long a learner must have been alive before it replaces a voter.
    private let stabilizationTime: Duration

    /// The longest wait while the loss of one zone or host would stop the cluster. That risk is
    /// greater than the risk of a voter that comes and goes.
    private static let urgentStabilizationTime = Duration.seconds(1)

    init(
        current: RaftConfiguration, candidates: [Candidate], leader: RaftID,
        wanted: ClusterSettings.Voters, settings: VoterSettings
    ) {
        self.current = current
        self.leader = leader
        self.settings = settings
        self.candidates = OrderedTable(candidates)
        let staying = candidates.filter { !$0.isLeaving }
        let willing = staying.filter { $0.preference != .never }
        // Somebody must vote, whatever the operator prefers.
        eligible = willing.isEmpty ? (staying.isEmpty ? candidates : staying) : willing
        target = VoterPlan.voterCount(wanted, nodes: staying.count, limit: eligible.count)
        let concentration = VoterConcentration(
            voters: candidates.filter { current.isVoter($0.id) },
            pool: willing.filter { $0.aliveFor != nil && $0.maintenance == nil })
        stabilizationTime =
            concentration == nil
            ? settings.stabilizationTime
            : min(settings.stabilizationTime, Self.urgentStabilizationTime)
    }

    // MARK: Judgements

    func mayVote(_ id: RaftID) -> Bool { eligible.contains { $0.id == id } }

    func isFailed(_ candidate: Candidate) -> Bool {
        candidate.deadFor.map { $0 >= settings.deadVoterTimeout } ?? false
    }

    private func isVoter(_ candidate: Candidate) -> Bool { current.isVoter(candidate.id) }

    private var isShort: Bool { eligible.count(where: isVoter) < target }

    private func isReady(_ candidate: Candidate) -> Bool {
        guard current.learners.contains(candidate.id), candidate.isCaughtUp,
            let aliveFor = candidate.aliveFor
        else { return false }
        // Never promote a node whose maintenance is granted, because the grant relied on the voters
        // that stay up. A node whose maintenance still waits is promoted only if the group lacks
        // voters.
        guard candidate.maintenance != .granted else { return false }
        return isShort || aliveFor >= stabilizationTime && candidate.maintenance == nil
    }

    /// The best voter to take over leadership: alive for the longest time, and caught up.
    var transferTarget: RaftID? {
        eligible.filter { isVoter($0) && $0.isCaughtUp && $0.aliveFor != nil }
            .filter { $0.id != leader }
            .max { ($0.aliveFor ?? .zero, $1.id) < ($1.aliveFor ?? .zero, $0.id) }?.id
    }

    /// - Parameter afterStops: Whether the nodes under maintenance count as down.
    func hasQuorum(_ voters: [RaftID], afterStops: Bool = false) -> Bool {
        let alive = voters.compactMap { candidates[$0] }.count {
            $0.isInContact && $0.deadFor == nil && !(afterStops && $0.maintenance == .granted)
        }
        return alive >= voters.count / 2 + 1
    }

    /// Whether these voters still have a quorum once the nodes with granted maintenance windows
    /// stop. Also true if the current voters would not have one either.
    func outlastsGrants(_ voters: [RaftID]) -> Bool {
        hasQuorum(voters, afterStops: true) || !hasQuorum(current.voters, afterStops: true)
    }

    // MARK: Choice

    /// Adds candidates from the pool, best ``VoterRank`` first, until `count` are chosen.
    private func spread(
        _ pool: [Candidate], to count: Int, beside chosen: [Candidate]
    ) -> [Candidate] {
        var chosen = chosen
        var rest = pool.filter { candidate in !chosen.contains { $0.id == candidate.id } }
        while chosen.count < count {
            let ranks = rest.map { rank(of: $0, beside: chosen) }
            guard let best = rest.indices.min(by: { ranks[$0] < ranks[$1] }) else { break }
            chosen.append(rest.remove(at: best))
        }
        return chosen
    }

    private func rank(of candidate: Candidate, beside chosen: [Candidate]) -> VoterRank {
        let isShrinking = current.voters.count > target
        let sameRoleCount = chosen.count { $0.isReplica == candidate.isReplica }
        let isLearner = current.learners.contains(candidate.id)
        return VoterRank(
            isFailed: isFailed(candidate),
            stopsWhileShrinking: isShrinking && candidate.maintenance == .granted,
            isPreferred: candidate.preference == .prefer,
            sameZoneCount: chosen.count { $0.zone == candidate.zone },
            sameHostCount: chosen.count { $0.zone == candidate.zone && $0.host == candidate.host },
            isImpaired: candidate.isImpaired,
            sameShardCount: chosen.count { $0.shard == candidate.shard },
            hasRoleMajority: sameRoleCount > target / 2,
            membership: isVoter(candidate) ? .voter : isLearner ? .learner : .outsider,
            id: candidate.id)
    }

    var nextVoters: [RaftID] {
        // A leader that must give up its vote stays a voter until another voter can take over. If
        // it is the only voter, it is replaced, and Raft itself hands over to the new voter.
        let staysUnwilling = !mayVote(leader) && current.voters.count > 1
        let first = candidates[leader].flatMap { mayVote(leader) || staysUnwilling ? $0 : nil }
        let pool = eligible.filter { isVoter($0) || isReady($0) }
        let wanted = spread(pool, to: target, beside: first.map { [$0] } ?? []).map(\.id)
        var next = wanted + spared(by: wanted)
        let isTooMany = { (voters: [RaftID]) in
            voters.count > max(target, current.voters.count)
                || voters.count % 2 == 0 && voters.count > current.voters.count
        }
        while isTooMany(next), let last = next.lastIndex(where: { !current.isVoter($0) }) {
            next.remove(at: last)
        }
        return next.isEmpty ? current.voters : next.sorted()
    }

    /// The unwanted voters that stay for now, because one step removes at most a minority.
    private func spared(by wanted: [RaftID]) -> ArraySlice<RaftID> {
        let limit = max(1, (current.voters.count - 1) / 2)
        let leaving = current.voters.filter { !wanted.contains($0) }
        return leaving.sorted { left, right in
            let leftReason = removalReason(of: left)
            let rightReason = removalReason(of: right)
            return leftReason == rightReason ? left > right : leftReason < rightReason
        }.suffix(max(0, leaving.count - limit))
    }

    private func removalReason(of id: RaftID) -> RemovalReason {
        guard let candidate = candidates[id] else { return .removed }
        if candidate.isLeaving { return .leaving }
        if isFailed(candidate) { return .failed }
        return candidate.preference == .never ? .unwanted : .surplus
    }

    func standbys(beside voters: [RaftID]) -> [RaftID] {
        let count = max(0, target - voters.count) + settings.standbyCount
        let usable = eligible.filter { candidate in
            guard !voters.contains(candidate.id), !candidate.isCutOff else { return false }
            return current.contains(candidate.id) ? !isFailed(candidate) : candidate.aliveFor != nil
        }
        let chosen = voters.compactMap { candidates[$0] }
        return spread(usable, to: chosen.count + count, beside: chosen)
            .dropFirst(chosen.count).map(\.id).sorted()
    }

    // MARK: Waits

    func waits(for voters: [RaftID]) -> [VoterPlan.Wait] {
        let failed = voters.compactMap { candidates[$0] }.filter(isFailed)
        guard !failed.isEmpty || voters.count < target else { return [] }
        let learners = eligible.filter { current.learners.contains($0.id) && !isFailed($0) }
        let waits: [VoterPlan.Wait] = learners.compactMap { learner in
            if voters.contains(learner.id) { return nil }
            guard learner.isCaughtUp, let aliveFor = learner.aliveFor else {
                return .catchUp(learner.id)
            }
            if isReady(learner) || learner.maintenance != nil { return nil }
            return .stability(learner.id, stabilizationTime - aliveFor)
        }
        return waits + failed.map { .replacement($0.id) }
    }
}
