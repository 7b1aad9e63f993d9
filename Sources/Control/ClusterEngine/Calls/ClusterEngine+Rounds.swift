// The asking and the answering side of the rounds of `Gather`, which ask several nodes at once. A
// node whose version does not know a question ignores it.

package import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

/// Identifies who asked this node a query, and so where the answer must be sent.
package enum QueryOrigin: Hashable, Sendable {
    /// To this node itself, for the query with this number.
    case own(request: UInt64)
    case peer(request: UInt64, NodeAddress)
}

extension ClusterEngine {
    private static let reportTimeout = Duration.seconds(1)
    private static let catchUpTimeout = Duration.seconds(2)

    mutating func gathered(
        _ reply: Gather.Reply, to id: UInt64, from node: NodeID, at now: Instant
    ) {
        gather.answered(id, by: node, with: reply, at: now)
        endRounds(at: now)
    }

    /// Ends the complete rounds, and with `includingLate` also those that have timed out. These end
    /// with the answers so far, so that silent nodes do not hold up a call for ever.
    mutating func endRounds(at now: Instant, includingLate: Bool = false) {
        for round in gather.takeEnded(at: now, includingLate: includingLate) { end(round) }
    }

    mutating func end(_ round: Gather.Round) {
        let answer: EngineAnswer
        switch round.tally {
        case .primaries(let merged): answer = .primaries(merged)
        case .reports(_, let answers): answer = .reports(answers)
        case .confirmations: answer = .lagging(round.silentMembers)
        case .levels(let seen, let levels): answer = .levels(survey(of: levels, seen: seen))
        case .clocks(let offsets): return controllers.clocks.ended(with: offsets)
        }
        for caller in round.callers { outbox.answer(caller, .success(answer)) }
    }

    // MARK: Primaries

    /// Asks for something that only primaries know, such as the weights of their slots.
    ///
    /// - Parameter shards: The shards to ask; nil for all shards that have slots.
    mutating func query(
        _ question: PrimaryQuestion, of shards: Set<ShardID>?, for caller: CallID, at now: Instant
    ) {
        guard hasRoomForCalls else { return outbox.answer(caller, .failure(.overloaded)) }
        let id = local.nextRequestID()
        let chosen = state.shards.filter {
            shards?.contains($0.id) ?? !state.slots.slots(of: $0.id).isEmpty
        }
        let primaries = chosen.map(\.primary)
            .filter { $0 == local.id || gossip.health(of: $0)?.isPresent != false }
        for primary in primaries {
            if primary == local.id {
                askOwnData(question, for: .own(request: id))
            } else {
                outbox.ask(.query(question), as: id, to: state.nodes[primary]?.address)
            }
        }
        gather.begin(
            Gather.Round(
                id: id, tally: .primaries(PrimaryAnswer(to: question)),
                awaited: Set(primaries.map { .member($0) }), callers: [caller], begunAt: now,
                timeout: question.timeout))
        clock.wake(by: now.advanced(by: question.timeout))
        endRounds(at: now)
    }

    /// Passes the question to the data side of this node.
    mutating func askOwnData(_ question: PrimaryQuestion, for origin: QueryOrigin) {
        let shard = state.shards.first { $0.primary == local.id }
        let slots = shard.map { state.slots.slots(of: $0.id) } ?? SlotSet()
        outbox.add(.query(question, of: slots, for: origin))
    }

    /// Delivers this primary's answer to the node that asked. Call this when an
    /// ``EngineAction/query(_:of:for:)`` action is complete.
    package mutating func queried(
        _ answer: PrimaryAnswer, for origin: QueryOrigin, at now: Instant
    ) {
        switch origin {
        case .own(let id): gathered(.primary(answer), to: id, from: local.id, at: now)
        case .peer(let id, let address): outbox.send(.reply(id: id, .queried(answer)), to: address)
        }
        clock.markDirty(at: now)
    }

    // MARK: Reports

    mutating func collectReports(of addresses: [NodeAddress], for caller: CallID, at now: Instant) {
        if let answers = gather.recentReports(of: addresses, at: now) {
            return outbox.answer(caller, .success(.reports(answers)))
        }
        guard gather.callerCount(where: \.isOfReports) < settings.pendingCallLimit else {
            return outbox.answer(caller, .failure(.overloaded))
        }
        let asksSame = { (tally: Gather.Tally) in
            if case .reports(addresses, _) = tally { true } else { false }
        }
        if gather.join(caller, where: asksSame) { return }
        guard gather.hasRoomForReports else { return outbox.answer(caller, .failure(.overloaded)) }
        let ids = addresses.map { _ in local.nextRequestID() }
        for (id, address) in zip(ids, addresses) { outbox.ask(.report, as: id, to: address) }
        gather.begin(
            Gather.Round(
                id: ids.first ?? 0, tally: .reports(of: addresses, addresses.map { _ in nil }),
                awaited: Set(addresses.indices.map { .address($0) }), callers: [caller],
                begunAt: now, timeout: Self.reportTimeout))
        endRounds(at: now)
    }

    /// Answers a peer's request for this node's report. The service layer has set the report
    /// beforehand, so no other thread takes part.
    mutating func reportAsked(as id: UInt64, by peer: PeerIdentity, at now: Instant) {
        var report = local.report
        report.zone = settings.zone
        report.wallTime = clock.wallTime(at: now)
        // Hide failure details from a node of another cluster. It asks in order to plan a
        // bootstrap, for which the zone is enough.
        if peer.cluster != local.cluster {
            report.failures = []
            report.leaseRisk = nil
        }
        outbox.reply(.report(report), as: id, to: peer)
    }

    mutating func reportCame(
        _ report: NodeReport, to id: UInt64, from peer: PeerIdentity, at now: Instant
    ) {
        let reply = Gather.Reply.report(report, wallTime: clock.wallTime(at: now))
        gathered(reply, to: id, from: peer.node, at: now)
    }

    // MARK: Confirmations

    /// A change of users or functions must hold on every node when its caller gets the answer. So
    /// each member is asked to catch up, and those that do not confirm it in time are named.
    mutating func awaitApplied(_ index: Revision, for caller: CallID, at now: Instant) {
        guard hasRoomForCalls else { return outbox.answer(caller, .failure(.overloaded)) }
        var round = Gather.Round(
            id: local.nextRequestID(), tally: .confirmations, awaited: [], callers: [caller],
            begunAt: now, timeout: Self.catchUpTimeout)
        for node in state.nodes where node.id != local.id {
            outbox.ask(.catchUp(index), as: round.id, to: node.address)
            if gossip.health(of: node.id)?.isPresent == false {
                round.absent.insert(.member(node.id))
            } else {
                round.awaited.insert(.member(node.id))
            }
        }
        gather.begin(round)
        endRounds(at: now)
    }

    mutating func catchUpAsked(
        to index: LogIndex, as id: UInt64, by peer: PeerIdentity, at now: Instant
    ) {
        stateMachine.add(
            StateMachine.Waiter(
                request: id, address: peer.address, index: index,
                deadline: now.advanced(by: Self.catchUpTimeout)))
        want(index, from: peer.address, isUrgent: true, at: now)
    }

    /// Whether the published cluster view shows the applied state. After a restart, it shows the
    /// users and functions from the log on disk instead, until the committed entries are applied.
    var showsApplied: Bool { recovery.remembered == nil }

    /// Confirms to waiting peers that their log entries are in force here. This happens in the
    /// batch of actions after the one that applied the entry: clients are checked against the
    /// published cluster view, and a batch sends its messages before it publishes its view.
    mutating func confirmApplied(at now: Instant) {
        for waiter in stateMachine.takeSatisfied(at: now) {
            outbox.send(.reply(id: waiter.request, .caughtUp), to: waiter.address)
        }
        guard showsApplied, stateMachine.needsView else { return }
        outbox.invalidateView()
        clock.wake(at: now)
    }
}

extension PrimaryQuestion {
    /// How long the primaries may take. Operators poll the progress of moves often.
    fileprivate var timeout: Duration {
        switch self {
        case .weights, .room, .drain, .statistics, .preview: .seconds(3)
        case .moves: .milliseconds(500)
        }
    }
}
