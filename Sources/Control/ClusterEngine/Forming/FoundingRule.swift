@_spi(Mutants) import EmberCluster
import WireCodec

/// Decides the next step of a node that is not in a cluster yet: wait, join a cluster, or found
/// one. It is a pure function of the answers of the nodes in `--founders`.
struct FoundingRule {
    enum Step: Equatable {
        /// Wait. The text is a clause that gives the reason.
        case wait(String)
        /// Ask one of these members of one cluster for enrollment.
        case join([PeerIdentity])
        /// This node is the coordinator, and begins this attempt.
        case begin(FoundingAttempt)
        /// This node is the coordinator, and asks the founders to promise its attempt.
        case collect
        /// All founders have promised to join this attempt, so the coordinator may commit to it.
        case decide(FoundingAttempt)

        var isOfCoordinator: Bool {
            switch self {
            case .wait, .join: false
            case .begin, .collect, .decide: true
            }
        }
    }

    let poll: FounderPoll
    let identity: PeerIdentity
    let own: FormationStatus
    let now: Instant

    /// The most blockers that a message names. That is enough to find the cause.
    private static let namedLimit = 3

    private var founders: [JoinTarget] { poll.settings.founders }

    var step: Step {
        if let step = stepIntoCluster { return step }
        if poll.knowsCluster(at: now) {
            return .wait(
                """
                the nodes listed in --founders already have a cluster, but its members are not \
                responding; check that they are running
                """)
        }
        let ownPositions = poll.ownPositions(identity.node, at: now)
        let coordinator = poll.settings.coordinator ?? 0
        if own.isFounder, let answer = poll.answer(at: coordinator, at: now), mayFollow(answer) {
            return .join([answer.peer])
        }
        let blockers = founders.indices.compactMap { blocker(at: $0, own: ownPositions) }
        guard blockers.isEmpty, own.isFounder else { return .wait(text(of: blockers)) }
        guard ownPositions.contains(coordinator) else {
            let name = founders[coordinator].respAuthority
            return .wait(
                """
                this node can reach all founders; waiting for \(name) to reach them too and form \
                the cluster
                """)
        }
        return stepOfCoordinator
    }

    // MARK: Joining

    /// The step towards joining an existing cluster; nil if no member of a cluster has answered.
    private var stepIntoCluster: Step? {
        let all = poll.members(at: now)
        let formed = all.filter { $0.status.stage == .formed }
        let members = formed.isEmpty ? all : formed
        guard let first = members.first else { return nil }
        let name = first.peer.address.respAuthority
        if let other = members.first(where: { $0.peer.cluster != first.peer.cluster }) {
            return .wait(
                """
                \(name) and \(other.peer.address.respAuthority) are in different clusters; list \
                only the nodes of one cluster in --founders
                """)
        }
        let contacts = members.filter(\.status.hasLeader).map(\.peer)
        guard contacts.isEmpty else { return .join(contacts) }
        return .wait(
            "the cluster of \(name) has no leader; start its other members, or see "
                + "--force-new-configuration if most voters have lost their disks")
    }

    /// Whether this node may join the coordinator, which is so once the coordinator has committed
    /// to the same founding attempt that this node has promised to join.
    private func mayFollow(_ answer: FounderPoll.Answer) -> Bool {
        guard answer.status.stage == .decided, answer.peer.node != identity.node,
            own.mismatch(with: answer.status) == nil
        else { return false }
        if Mutant.promiseNotAwaited.isPlanted { return true }
        return answer.status.promise == own.promise
    }

    // MARK: Founding

    private var stepOfCoordinator: Step {
        let promises = founders.indices.compactMap { poll.answer(at: $0, at: now) }
            .filter { $0.peer.node != identity.node }.map(\.status.promise)
        let highest = (promises + [own.promise]).compactMap { $0 }.max()
        if Mutant.promiseNotAwaited.isPlanted, let attempt = own.promise { return .decide(attempt) }
        guard let attempt = own.promise, attempt.cluster == identity.cluster, attempt == highest
        else {
            let round = (highest?.round ?? 0) + 1
            return .begin(FoundingAttempt(round: round, cluster: identity.cluster))
        }
        return promises.allSatisfy { $0 == attempt } ? .decide(attempt) : .collect
    }

    /// Why the founder at this position prevents a founding; nil if it does not.
    private func blocker(at position: Int, own ownPositions: [Int]) -> String? {
        let name = founders[position].respAuthority
        let answer = poll.answer(at: position, at: now)
        let same =
            ownPositions.contains(position)
            ? ownPositions : answer.map { poll.positions(of: $0.peer.node, at: now) } ?? []
        if let first = same.first, first != position {
            return """
                \(founders[first].respAuthority) and \(name) are the same node; list each founder \
                once, and give each its own data directory
                """
        }
        if ownPositions.contains(position) { return nil }
        guard let status = answer?.status else {
            if Mutant.silentFounderIgnored.isPlanted { return nil }
            return "founder \(name) is not responding: \(silence(at: position))"
        }
        if let mismatch = own.mismatch(with: status) { return "founder \(name) \(mismatch)" }
        return status.stage.blocker.map { "founder \(name) \($0)" }
    }

    private func silence(at position: Int) -> String {
        poll.failure(at: position).explanation(of: founders[position].bus)
    }

    private func text(of blockers: [String]) -> String {
        var parts = Array(blockers.prefix(Self.namedLimit))
        if blockers.count > parts.count { parts.append("\(blockers.count - parts.count) more") }
        if !own.isFounder {
            parts.insert(
                """
                this node is not listed in --founders, and is waiting for the listed nodes to form \
                the cluster
                """, at: 0)
        }
        return parts.joined(separator: "; ")
    }
}

extension FormationStatus {
    /// How the other node's settings differ, as text to follow its name; nil if the two may found a
    /// cluster together.
    func mismatch(with other: FormationStatus) -> String? {
        if other.founderCount == 0 { return "was started without --founders" }
        if other.digest != digest {
            return """
                has a different --founders list (\(other.founderCount) there, \(founderCount) \
                here); use the same hosts and ports on all nodes
                """
        }
        if other.keyspace != keyspace {
            return "has a different --keyspace (\(other.keyspace) there, \(keyspace) here)"
        }
        if other.replicasPerShard != replicasPerShard {
            return """
                has a different --replicas-per-shard (\(other.replicasPerShard) there, \
                \(replicasPerShard) here)
                """
        }
        if other.durability != durability {
            return """
                has a different --durability (\(other.durability) there, \(durability) here); \
                without that option, it is async with --persistence none, and otherwise sync
                """
        }
        guard other.isClosedByFile != isClosedByFile else { return nil }
        return """
            has \(other.isClosedByFile ? "a" : "no") --bootstrap-token-file; set the option on all \
            founders or on none
            """
    }
}

extension FormationStatus.Stage {
    /// Why a node at this stage cannot found a cluster, as text to follow its name; nil if it can.
    var blocker: String? {
        switch self {
        case .blank, .decided: nil
        case .starting: "is starting"
        case .joining: "is joining a cluster"
        case .gathering, .formed: "is already a member of a cluster"
        case .removed: "was removed from a cluster; empty its data directory"
        case .hasUsers: "already has users or functions; empty its data directory"
        }
    }
}
