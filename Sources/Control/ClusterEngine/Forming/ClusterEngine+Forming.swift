// Nodes form their cluster by themselves (see "Forming by itself" in ClusterEngine/DESIGN.md). All
// have the same list of *founders*. The one whose name sorts first is the *coordinator*.
//
//   1) poll      Each blank node asks all founders for their status, up to five times a second. If
//                one is a member of a cluster, the node goes on at step 4.
//   2) promise   When all founders are blank and have the same settings, the coordinator begins an
//                attempt. Each founder commits a promise of it in its own log.
//   3) decide    When all have promised, and the grace time is over, the coordinator commits that.
//   4) enroll    A blank node asks a member to list it as a newcomer. It asks a coordinator that
//                is still alone only if its latest promise is for the decided attempt.
//   5) join      It joins as any node does (`ClusterEngine+Joining`).
//   6) place     When all founders serve, the leader writes the first spec, and then makes the
//                shards in one entry. Later nodes get their roles one by one
//                (`ClusterEngine+Newcomers`).
//
// Only one cluster can form, because founding needs every founder to be blank, and a member is not
// blank. The promises matter when two processes both act as the coordinator, because one has lost
// its disk or the same name was started twice. They work as in Paxos, with all founders as the
// quorum. A founder that has promised an attempt joins no earlier attempt, and a founder that has
// begun a join makes no further promise.
//
// If all founders have lost their disks, only the other members know of the cluster. So its leader
// polls the founders that it misses, and so do members without a leader. That poll also lets the
// members find each other when all of them have restarted at new addresses.

@_spi(Mutants) import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    // MARK: This node

    private var formationStage: FormationStatus.Stage {
        // A restarted member may have applied nothing yet.
        let known = recovery.remembered ?? state
        if !local.identity.isFounder || !known.isBlank {
            return known.awaitsFounders ? .gathering : .formed
        }
        var wasRemoved = local.identity.generation > 1
        if Mutant.removedNodeReturns.isPlanted { wasRemoved = false }
        if wasRemoved { return .removed }
        guard state.nodes[local.id] != nil, raft.leadsWithFullKnowledge else { return .starting }
        if state.seal != nil || calls.isSealing { return .joining }
        if state.access.hasCredentials || !state.functions.libraries.isEmpty { return .hasUsers }
        let decision = state.formation.decision
        return decision != nil && decision == state.formation.promise ? .decided : .blank
    }

    private func formationStatus(at now: Instant) -> FormationStatus {
        let stage = formationStage
        var status = FormationStatus(
            stage.isBlank && founders.knowsCluster(at: now) ? .joining : stage)
        status.digest = founders.digest
        status.founderCount = settings.forming.founders.count
        status.replicasPerShard = settings.forming.replicasPerShard
        status.keyspace = settings.forming.keyspace
        status.durability = settings.durability
        status.isFounder = !founders.ownPositions(local.id, at: now).isEmpty
        status.isClosedByFile = local.posture == .closedByFile
        status.hasLeader = state.nodes[local.id] != nil && !isLost(at: now)
        status.promise = state.formation.promise
        return status
    }

    /// Why this node does not have its role yet, as a clause; nil if it has, or has no founders.
    var formingBlocker: String? {
        guard settings.forming.isOn else { return nil }
        return switch formationStage {
        case .blank, .decided: founders.blocker
        case .gathering: gatheringBlocker
        case .formed: state.formation.newcomers[local.id].map { newcomerPlan.text(of: $0) }
        case .starting, .joining, .hasUsers: formationStage.blocker.map { "this node \($0)" }
        // A removed node stays out, and waits for nothing.
        case .removed: nil
        }
    }

    /// Whether this node has founders, and is still a cluster of its own.
    var awaitsCluster: Bool {
        settings.forming.isOn && (formationStage.isBlank || formationStage == .starting)
    }

    /// The error for a client's change while this node waits for its cluster; nil otherwise.
    /// Joining would discard the change, or the change would prevent the join.
    var refusalWhileBlank: ClusterError? {
        guard awaitsCluster else { return nil }
        return .notReady(
            """
            the node was started with --founders and accepts no changes until the cluster has \
            formed
            """)
    }

    /// The error for a `CLUSTER MEET` or join request while this node is a founder that waits for
    /// the others; nil otherwise. The request would make it a member, and the other founders would
    /// follow it into a cluster that they have not founded.
    func refusalOfMeeting(at now: Instant) -> ClusterError? {
        guard refusalWhileBlank != nil, !founders.ownPositions(local.id, at: now).isEmpty else {
            return nil
        }
        return .notReady(
            """
            the other node was started with --founders and accepts no joins until its cluster has \
            formed
            """)
    }

    // MARK: 1) Polling

    mutating func continueForming(at now: Instant) {
        guard settings.forming.isOn else { return }
        let stage = formationStage
        if stage.isBlank, founders.isDue(every: founders.interval, at: now) {
            adoptDurability(at: now)
            let contact = takeFoundingStep(at: now)
            pollFounders(joining: contact, at: now) { _ in true }
        } else if stage.isMember, founders.isDue(every: FounderPoll.memberInterval, at: now) {
            remindFounders(at: now)
        }
        if let text = formingBlocker, founders.takeLogLine(text, at: now) {
            outbox.log(.notFormed(text))
        }
    }

    /// Makes the log of a blank node follow its option. The log has the value of the node's first
    /// start, and the operator may have changed the option since, because the founders disagreed.
    private mutating func adoptDurability(at now: Instant) {
        guard state.settings.durability != settings.durability, state.featureLevel >= .eighth,
            !calls.hasEngineChange
        else { return }
        proposeInternally(.configure(SettingsChange(founding: settings.durability)), at: now)
    }

    /// - Parameter contact: The member that is asked for enrollment.
    private mutating func pollFounders(
        joining contact: PeerIdentity?, at now: Instant, where isAsked: (NodeAddress) -> Bool
    ) {
        let status = formationStatus(at: now)
        for (position, address) in founders.receivers(at: now).enumerated() {
            let id = local.nextRequestID()
            if position == 0 { founders.beginRound(with: id, at: now) }
            guard let address, isAsked(address) else { continue }
            let peer = founders.answer(at: position, at: now)?.peer
            let cluster = peer == contact ? contact?.cluster : nil
            outbox.ask(.formation(status, joining: cluster), as: id, to: address)
        }
    }

    /// Contacts the founders that seem to be missing, so that one which has lost its disk learns
    /// that its cluster exists and does not found another.
    private mutating func remindFounders(at now: Instant) {
        guard raft.isLeader || lacksLeader(at: now) else { return }
        let alive = raft.isLeader ? state.nodes.filter { isAlive($0.id) } : []
        let present = Set(alive.map(\.address.bus))
        pollFounders(joining: nil, at: now) { !present.contains($0.bus) }
    }

    private func lacksLeader(at now: Instant) -> Bool {
        !raft.isLeader
            && (isLost(at: now) || hasMissedLeader(for: FounderPoll.leaderSilence, at: now))
    }

    /// Contacts a member that has answered a poll from an address which the log does not list.
    ///
    /// The answer to a poll does not update the address, because a process on a copied disk answers
    /// polls too. This request and its reply pass the usual checks, and then both nodes use the new
    /// addresses.
    private mutating func contactMovedFounder(_ peer: PeerIdentity, at now: Instant) {
        guard peer.cluster == local.cluster, peer.node != local.id, lacksLeader(at: now),
            state.nodes[peer.node]?.address != peer.address
        else { return }
        outbox.ask(.standing, as: local.nextRequestID(), to: peer.address)
    }

    mutating func formationAsked(
        _ status: FormationStatus, joining cluster: ClusterID?, as id: UInt64,
        by peer: PeerIdentity, at now: Instant
    ) {
        if settings.forming.isOn, formationStage.isBlank, status.digest == founders.digest {
            hear(status, of: peer, at: now)
        }
        let own = formationStatus(at: now)
        let enrollment = cluster == local.cluster ? enroll(peer, status, as: own, at: now) : nil
        outbox.reply(.formation(own, enrollment), as: id, to: peer)
    }

    private mutating func hear(_ status: FormationStatus, of peer: PeerIdentity, at now: Instant) {
        if status.stage.isMember {
            if Mutant.survivorsIgnored.isPlanted { return }
            return founders.visited(by: peer, status, at: now)
        }
        let own = formationStatus(at: now)
        guard let attempt = status.promise, attempt.cluster == peer.cluster, status.stage.isBlank,
            own.stage.isBlank, own.mismatch(with: status) == nil,
            own.promise.map({ $0 < attempt }) ?? true
        else { return }
        promise(attempt, at: now)
    }

    // MARK: 2) Promising, 3) deciding

    /// - Returns: The member to ask for enrollment, if there is one.
    private mutating func takeFoundingStep(at now: Instant) -> PeerIdentity? {
        let step = foundingStep(at: now)
        let hasWaited = founders.hasWaited(isUnanimous: step.isOfCoordinator, at: now)
        founders.blocker = "all founders are responding; forming the cluster"
        switch step {
        case .wait(let text): founders.blocker = text
        case .join(let contacts):
            // One member may be unable to answer, so they are asked in turn.
            let contact = contacts[founders.roundCount % contacts.count]
            founders.blocker = "this node is joining cluster \(contact.cluster)"
            if let refusal = founders.refusal, refusal.cluster == contact.cluster {
                founders.blocker += ", but is blocked: \(refusal.error)"
            }
            return contact
        case .begin(let attempt): promise(attempt, at: now)
        case .collect: break
        case .decide(let attempt):
            guard hasWaited, state.formation.decision != attempt, !calls.hasEngineChange else {
                break
            }
            proposeInternally(.formation(.decide(attempt)), at: now)
        }
        return nil
    }

    private func foundingStep(at now: Instant) -> FoundingRule.Step {
        FoundingRule(
            poll: founders, identity: peerIdentity, own: formationStatus(at: now), now: now
        ).step
    }

    private mutating func promise(_ attempt: FoundingAttempt, at now: Instant) {
        guard !calls.hasEngineChange else { return }
        // Cancel any join that was begun for an earlier founding attempt, because the new promise
        // rules it out.
        joiner.dropConfirmations()
        proposeInternally(.formation(.promise(attempt)), at: now)
    }

    // MARK: 4) Enrolling, 5) joining

    /// Handles the request of a node without a cluster to be listed as a new member. Returns nil
    /// until there is a decision, and the node then asks again.
    private mutating func enroll(
        _ peer: PeerIdentity, _ status: FormationStatus, as own: FormationStatus, at now: Instant
    ) -> Enrollment? {
        guard own.hasLeader, own.stage.isMember || own.stage == .decided else { return nil }
        if let refusal = refusal(ofEnrolling: peer, status, as: own) { return .refused(refusal) }
        let holder = state.holder(of: peer.address, but: peer.node)
        if let known = state.formation.newcomers[peer.node], known.address == peer.address,
            holder.map({ known.predecessors.contains($0.id) }) ?? true
        {
            return .granted
        }
        let newcomer = Newcomer(
            id: peer.node, address: peer.address, replicasPerShard: status.replicasPerShard,
            predecessors: holder.map { [$0.id] } ?? [])
        let command = ClusterCommand.formation(.enroll(newcomer))
        if !calls.hasEngineChange(of: command) { proposeInternally(command, at: now) }
        return nil
    }

    private func refusal(
        ofEnrolling peer: PeerIdentity, _ status: FormationStatus, as own: FormationStatus
    ) -> ClusterError? {
        if own.stage != .formed {
            guard status.isFounder else {
                return .notReady("not all nodes listed in --founders have joined yet")
            }
            if let mismatch = status.mismatch(with: own) {
                return .unsupported("\(local.address.respAuthority) \(mismatch)")
            }
        } else if status.keyspace != state.settings.keyspace {
            let keyspace = state.settings.keyspace
            return .unsupported(
                """
                the cluster uses a different keyspace; start this node with --keyspace \(keyspace)
                """)
        }
        // Refuse a node without a bootstrap token, because it would serve the cluster's keys
        // without authentication.
        if own.isClosedByFile, !status.isClosedByFile {
            return .unsupported(
                """
                the cluster's nodes were started with --bootstrap-token-file; start this node with \
                that option too
                """)
        }
        if state.hasExpelled(peer.node) {
            return .unsupported(
                "the node was removed from the cluster; add it again, or empty its data directory")
        }
        if let refusal = levelRefusal(of: peer) { return .joinRefused(refusal) }
        // A newcomer takes over only the address of a member that is known to be gone.
        guard let holder = state.holder(of: peer.address, but: peer.node),
            holder.id == local.id || gossip.health(of: holder.id)?.isPresent != false
        else { return nil }
        return .notReady(
            """
            member \(holder.id.short) has the same address as the joining node and is still \
            considered alive; wait until it is declared dead, or use another address
            """)
    }

    mutating func formationAnswered(
        _ status: FormationStatus, _ enrollment: Enrollment?, to id: UInt64, by peer: PeerIdentity,
        at now: Instant
    ) {
        guard founders.answered(id, by: peer, status) else { return }
        if formationStage.isMember { contactMovedFounder(peer, at: now) }
        guard let enrollment else { return }
        if case .refused(let error) = enrollment {
            return founders.refused(by: peer.cluster, error)
        }
        // Check again that the join is allowed: since this node asked, it may have promised to join
        // another founding attempt, or be about to.
        guard formationStage.isBlank, !calls.hasEngineChange,
            case .join(let contacts) = foundingStep(at: now), contacts.contains(peer)
        else { return }
        confirm(with: peer, at: now)
    }
}
