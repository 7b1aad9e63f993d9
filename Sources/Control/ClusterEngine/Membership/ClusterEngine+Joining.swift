// Two clusters become one (see "Joining" in ClusterEngine/DESIGN.md). The *joiner* is a cluster of
// one, the *target* has any number of nodes.
//
//   1) introduce   Each side describes itself; ``JoinRule`` decides which side joins.
//   2) confirm     The joiner introduces itself at the address that the other side announces. The
//                  answer goes to the address that the joiner announces. It says whether the target
//                  has a leader, and what prevents the join. Neither side has promised anything
//                  yet.
//   3) seal        The joiner commits *sealed (target, contact, nonce)* in its own log and stops
//                  serving.
//   4) join        It requests admission from the contact, or from another known member.
//   5) admit       The target commits ``ClusterCommand/admitNode(_:)`` with the joiner's slots and
//                  its ``NodeProfile``. The node is now listed as *arriving*.
//   6) adopt       The joiner records its new identity and begins an empty log under it.
//   7) arrive      As a member it commits ``ClusterCommand/arriveNode(_:nonce:)``.
//
// After a crash, the join resumes at the last durable step: the seal, or the new identity.
//
// Until step 6 the joiner may cancel with ``ClusterCommand/unseal(nonce:)``. It then continues in
// its own cluster and keeps its slots and keys. It cancels when
//   - the target refuses,
//   - the operator asks for it,
//   - it has users, and does not know that the target has the same ones,
//   - it has keys other than strings, and does not know that the target takes them,
//   - ``EngineSettings/sealTimeout`` has passed,
//   - the contact has moved to another cluster; then the joiner seals itself for that cluster,
//   - the contact is sealed too, and the joiner's cluster id is smaller than the target's. In a
//     ring of nodes that are sealed for each other there is always one such node.
//
// The target may already have admitted a joiner that cancels. The leader therefore repeats the
// confirmation to each arriving node (`ClusterEngine+Arrivals`). A joiner that has cancelled
// answers *withdrawn (nonce)*, and the target removes it with
// ``ClusterCommand/cancelJoin(_:nonce:)``. So neither side waits for ever. No slot is served
// twice: the joiner serves its slots only while it is not sealed, and from step 6 on only with a
// lease from the target.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    // MARK: 1) Introductions

    func introduction(_ intent: JoinIntent, at now: Instant) -> Introduction {
        var introduction = Introduction(
            identity: peerIdentity, intent: intent, nodeCount: UInt32(state.nodes.count),
            slots: SlotSet(state.slots.runs.map(\.range)), sealedFor: state.seal?.target,
            canAdmit: state.seal == nil && !isLost(at: now),
            // A running operation means that this cluster wants others to join it. Backups do not
            // count, because a single node with slots starts them by itself.
            isInviting: meetings.isInviting
                || state.jobs.contains { !$0.status.isEnded && state.archiveJob($0.id) == nil },
            others: someOthers)
        introduction.credentials = state.access.credentialDigest
        introduction.functions = state.functions.digest
        introduction.isClosedByFile = local.posture == .closedByFile
        introduction.keyspace = state.settings.keyspace
        return introduction
    }

    /// The addresses of some other members. Voters come first, because they are most up to date.
    private var someOthers: [NodeAddress] {
        let voters = raft.configuration.voters.filter { $0 != local.raftID }
            .compactMap { address(of: $0) }
        let others = state.nodes.lazy.filter {
            $0.id != local.id && $0.address != .none && !voters.contains($0.address)
        }
        let limit = Introduction.otherLimit
        return Array((voters + others.map(\.address).prefix(limit)).prefix(limit))
    }

    /// Another node asks this one to introduce itself. Both sides receive the same two
    /// introductions. If this node is the one that joins, it confirms the other side's address
    /// first.
    mutating func introductionAsked(
        _ introduction: Introduction, request id: UInt64, from peer: PeerIdentity, at now: Instant
    ) {
        if let error = objection(to: introduction, at: now) {
            return outbox.reply(.refused(error), as: id, to: peer)
        }
        let own = self.introduction(introduction.intent, at: now)
        outbox.reply(.introduced(own), as: id, to: peer)
        if JoinRule.verdict(left: introduction, right: own) == .rightJoins {
            confirm(with: introduction.identity, at: now)
        }
    }

    /// Why this node refuses to introduce itself; nil when it does not refuse.
    private func objection(to introduction: Introduction, at now: Instant) -> ClusterError? {
        if introduction.identity.cluster == local.cluster { return nil }
        // During a change of cluster, or before its first entry, a node cannot describe itself.
        guard state.nodes[local.id] != nil else { return .notReady("the node is starting") }
        guard introduction.nodeCount > 0 else {
            return .notReady("the node that sent the join request is still starting; try again")
        }
        if introduction.intent != .confirm,
            let refusal = joiner.refusal(of: introduction.identity.cluster, at: now)
                ?? refusalOfMeeting(at: now)
        {
            return refusal
        }
        if isBusTooOpen(for: introduction) { return .joinNeedsProtectedBus }
        let own = self.introduction(introduction.intent, at: now)
        let joins = JoinRule.verdict(left: introduction, right: own) == .rightJoins
        if hasOtherKeyspace(than: introduction, joining: joins) { return .joinsDatabases }
        guard introduction.intent == .confirm else {
            return local.posture.accepts(introduction, as: own) ? nil : .closedToMeeting
        }
        return blocker(to: introduction.identity).map { .joinRefused($0) }
    }

    /// Whether the join must be refused because a cluster with the keyspace `databases` would join
    /// another cluster, or would admit anything but a blank node. Both sides check this, because
    /// only a node itself knows whether it has ever had slots.
    ///
    /// - Parameter joining: Whether this node is the one that would join.
    func hasOtherKeyspace(than other: Introduction, joining: Bool) -> Bool {
        guard other.identity.cluster != local.cluster else { return false }
        if other.keyspace == .databases { return state.hasHadSlots || state.nodes.count > 1 }
        return state.hasDatabases && (joining || other.nodeCount > 1 || !other.slots.isEmpty)
    }

    private func isBusTooOpen(for other: Introduction) -> Bool {
        settings.acceptsClearMessages && other.credentials != 0
    }

    /// The reason why the log would refuse to admit this node; nil when it would admit it.
    func blocker(to joiner: PeerIdentity) -> JoinRefusal? {
        if let refusal = levelRefusal(of: joiner) { return refusal }
        if let known = state.nodes[joiner.node], state.arrivals[joiner.node] == nil {
            return .memberElsewhere(known.id, address: known.address.resp)
        }
        guard let holder = state.holder(of: joiner.address, but: joiner.node),
            !state.mayTakeOver(joiner.address, of: holder.id, as: joiner.node)
        else { return nil }
        return .addressTaken(by: holder.id, address: holder.address.resp)
    }

    /// Another node answers a question of this one with its introduction.
    mutating func introduced(
        _ introduction: Introduction, answering id: UInt64, at now: Instant
    ) {
        if let question = joiner.takeConfirmation(id) {
            confirmed(introduction, question, at: now)
        } else if id == joiner.request, state.seal != nil {
            followContact(introduction, at: now)
        } else {
            targetIntroduced(introduction, in: id, at: now)
        }
    }

    // MARK: 2) Confirming

    mutating func confirm(with peer: PeerIdentity, at now: Instant) {
        guard state.seal == nil, !calls.isSealing else { return }
        let request = local.nextRequestID()
        joiner.confirm(peer.cluster, request: request)
        let question = BusRequest.introduce(introduction(.confirm, at: now))
        outbox.ask(question, as: request, to: peer.address)
    }

    /// Handles the answer that proves that both sides can reach each other. If the other cluster
    /// can admit this node, this node commits to the join.
    private mutating func confirmed(
        _ introduction: Introduction, _ question: Joiner.Confirmation, at now: Instant
    ) {
        let peer = introduction.identity
        guard peer.cluster == question.target, state.seal == nil, !calls.isSealing,
            JoinRule.verdict(left: self.introduction(.confirm, at: now), right: introduction)
                == .leftJoins
        else { return }
        guard introduction.canAdmit else {
            return notifyMeetings(with: peer.cluster, .joinRefused(.leaderless))
        }
        guard !isBusTooOpen(for: introduction) else {
            return notifyMeetings(with: peer.cluster, .joinNeedsProtectedBus)
        }
        seal(into: introduction, at: now)
    }

    // MARK: 3) Sealing

    private mutating func seal(into introduction: Introduction, at now: Instant) {
        let target = introduction.identity
        joiner.prepare([target.address] + introduction.others)
        joiner.targetCredentials = introduction.credentials
        joiner.targetFunctions = introduction.functions
        let seal = ClusterSeal(
            target: target.cluster, contact: target.address, nonce: random.next())
        proposeInternally(.seal(seal), at: now)
    }

    // MARK: 4) Asking

    mutating func continueJoin(at now: Instant) {
        guard let seal = state.seal, let node = state.nodes[local.id] else { return }
        // Check again that the join discards no users or functions. They may have been added just
        // before this node committed to the join (the seal), but not afterwards.
        guard
            !state.access.hasCredentials
                || state.access.credentialDigest == joiner.targetCredentials
        else {
            return takeBack(seal, .joinRefused(.discardsUsers), at: now)
        }
        guard [0, joiner.targetFunctions].contains(state.functions.digest) else {
            return takeBack(seal, .joinRefused(.discardsFunctions), at: now)
        }
        switch joiner.nextStep(for: seal, settings: settings, at: now) {
        case nil: break
        case .giveUp: takeBack(seal, .unreachable(address: seal.contact.resp), at: now)
        case .ask(let contact):
            let request = local.nextRequestID()
            joiner.asked(as: request, at: now)
            var admission = NodeAdmission(
                id: node.id, address: local.address, slots: state.slots(servedBy: node.id),
                nonce: seal.nonce)
            admission.profile = profile
            outbox.ask(.join(admission, into: seal.target), as: request, to: contact)
        }
    }

    private var profile: NodeProfile {
        var profile = NodeProfile(boot: local.boot, place: local.place)
        profile.zone = settings.zone
        profile.hostLabel = settings.hostLabel
        profile.clientAddress = settings.clientAddress
        profile.tls = settings.tlsPorts
        return profile
    }

    /// A node of another cluster refuses a request.
    mutating func refusedByOtherCluster(
        _ error: ClusterError, id: UInt64, from peer: PeerIdentity, at now: Instant
    ) {
        if let question = joiner.takeConfirmation(id) {
            return notifyMeetings(with: question.target, error)
        }
        guard id == joiner.request, let seal = state.seal, peer.cluster == seal.target else {
            return answered(id, with: .refused(error), at: now)
        }
        for meeting in meetings { meetings.update(meeting.id) { $0.lastRefusal = error } }
        if case .joining = error { return waitForContact(seal, error, at: now) }
        guard !error.isRetryable else { return }
        endAllMeetings(error)
        takeBack(seal, error, at: now)
    }

    /// Handles the answer that the node asked for admission is itself joining a third cluster. This
    /// node waits and retries. The joins might wait for each other in a cycle, so it cancels its
    /// own if its cluster id is smaller than the target's.
    private mutating func waitForContact(
        _ seal: ClusterSeal, _ error: ClusterError, at now: Instant
    ) {
        let duration = joiner.blocked(at: now)
        guard local.cluster < seal.target, duration >= settings.retryInterval else { return }
        takeBack(seal, error, at: now)
    }

    /// Handles the answer that the node asked for admission has left the cluster that this node is
    /// joining. If no other member of that cluster is known, this node cancels the join, and joins
    /// the asked node's new cluster if it can.
    private mutating func followContact(_ introduction: Introduction, at now: Instant) {
        let contact = introduction.identity
        guard let seal = state.seal, contact.cluster != seal.target, !calls.isSealing,
            !joiner.drop(contact.address)
        else { return }
        var own = self.introduction(.confirm, at: now)
        own.sealedFor = nil
        let verdict = JoinRule.verdict(left: own, right: introduction)
        takeBack(seal, .joinRefused(.sealed(target: contact.cluster)), at: now)
        // No client has asked to join that cluster, so join it only if it has the same users and
        // the same need for authentication.
        let isAlike =
            own.credentials == introduction.credentials
            && own.isClosedByFile == introduction.isClosedByFile
        // A node that is configured to form a cluster automatically does not follow, because it
        // finds its cluster by asking the configured founding nodes.
        if verdict == .leftJoins, introduction.canAdmit, isAlike, !settings.forming.isOn {
            self.seal(into: introduction, at: now)
        }
    }

    /// Whether this node repeats its requests slowly, because it is joining, or is one of many
    /// without slots. Hundreds of such nodes wait for one leader while a cluster forms. If they
    /// hurried, a leader that is late would get ever more requests, and never catch up.
    var repeatsSlowly: Bool {
        if state.seal != nil { return calls.isEmpty }
        if raft.lastIndex == .zero { return !local.identity.isFounder && !local.awaitsReadmission }
        guard isObserver, state.isLarge, !participant.isPaused,
            let shard = state.nodes[local.id]?.shard
        else { return false }
        return !state.slots.hasSlots(shard)
    }

    // MARK: Taking back

    /// Cancels the join. This node stays in its own cluster.
    mutating func takeBack(_ seal: ClusterSeal, _ reason: ClusterError, at now: Instant) {
        guard !calls.isSealing else { return }
        outbox.log(.joinTakenBack(seal.target, reason))
        proposeInternally(.unseal(nonce: seal.nonce), at: now)
    }

    /// The operator cancels this node's join.
    mutating func withdrawJoin(for caller: CallID, at now: Instant) {
        guard let seal = state.seal else { return outbox.answer(caller, .failure(.notJoining)) }
        joiner.decline(
            seal.target, with: .joinRefused(.withdrawn),
            until: now.advanced(by: settings.jobTimeout))
        endAllMeetings(.joinRefused(.withdrawn))
        outbox.log(.joinTakenBack(seal.target, .joinRefused(.withdrawn)))
        request(.change(.unseal(nonce: seal.nonce)), for: .service(caller), at: now)
    }
}
