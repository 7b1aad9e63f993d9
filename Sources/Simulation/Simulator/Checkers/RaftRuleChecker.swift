// Rules of Raft that can be seen at one node at a time.

import ClusterEngine
import EmberCluster
import GossipProtocol
import NodeDriver
import RaftConsensus
import WireCodec

final class RaftRuleChecker: Checker {
    /// A node as it was after its last step.
    private struct Sample {
        let bootCount: Int
        let resumeCount: Int
        let generation: UInt64
        let timeline: Timeline
        let term: Term
        let isLeader: Bool
        let commit: LogIndex
        let configuration: RaftConfiguration
        let at: Instant
        /// Silence before this instant does not count against a leader: it did not lead then, did
        /// not run, or did not need the silent members.
        let graceStart: Instant
    }

    private struct Committed {
        let index: LogIndex
        let term: Term
        /// The term of whoever was the first to know.
        let inTerm: Term
    }

    private struct Campaign: Hashable {
        let log: LogName
        let candidate: RaftID
        let term: Term
    }

    private struct Answer {
        let from: RaftID
        let to: RaftID
        /// The process that gets it.
        let peer: PeerIdentity
    }

    private var samples: [Int: Sample] = [:]
    /// How often each process has been elected.
    private var reigns: [Int: Int] = [:]
    /// Requests for a pre-vote that came to a node too soon after its leader spoke.
    private var untimely: [Int: [Campaign: Duration]] = [:]
    /// Requests that came in time. They are kept until the node's answers have left.
    private var held: [Int: Set<Campaign>] = [:]
    /// The senders that a node must notify that their term is over.
    private var owed: [Int: Answer] = [:]
    /// When each leader's contacts are checked next. They need no check at every step.
    private var nextQuorumCheck: [Int: Instant] = [:]
    /// The configurations that were in force at each node before and after the turn in which its
    /// term began.
    private var termConfigurations: [Int: [RaftConfiguration]] = [:]
    /// The members that have granted a pre-vote.
    private var supporters: [Campaign: Set<RaftID>] = [:]
    /// The highest entry of each log that any node has known to be committed.
    private var committed: [LogName: Committed] = [:]

    func received(
        _ message: BusMessage, from peer: PeerIdentity, by node: SimNode, in world: World
    ) {
        guard case .raft(let sender, let receiver, let message) = message,
            let process = node.process, receiver == process.summary.identity.raftID
        else { return }
        switch message.body {
        case .preVote where isHeard(peer, by: process):
            let engine = process.engine
            let campaign = Campaign(
                log: process.summary.log, candidate: sender, term: message.term)
            let silence = engine.leaderContact?.duration(to: node.clock.now(at: world.time))
            let isUntimely = silence.map { $0 < engine.settings.raft.electionTimeout } ?? false
            // The answer may wait for its turn or for a disk write. So a grant may leave after the
            // leader has sent another message.
            if !isUntimely { held[node.index, default: []].insert(campaign) }
            untimely[node.index, default: [:]][campaign] = isUntimely ? silence : nil
        case .append where message.term < process.summary.term && isHeard(peer, by: process):
            owed[node.index] = Answer(from: receiver, to: sender, peer: peer)
        default: break
        }
    }

    /// Whether the sender's process is its latest one. Messages of older processes are ignored, and
    /// so are those of another log, and all that come during a recovery.
    private func isHeard(_ peer: PeerIdentity, by process: SimProcess) -> Bool {
        !process.engine.isSilent && !process.present.isFenced
            && peer.timeline == process.present.timeline
            && !peer.boot.isOutdated(by: process.engine.newestBoot(of: peer.node) ?? .none)
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        if case .answer(let id, .success(let answer)) = action {
            return checkVisible(answer, to: id, at: node, in: world)
        }
        if case .message(let message, _) = action,
            case .reply(_, .readIndex(let revision)) = message.withoutRelay
        {
            return checkReadIndex(LogIndex(revision), at: node, in: world)
        }
        guard case .message(.raft(let sender, let receiver, let message), _) = action,
            let summary = node.process?.summary, sender == summary.identity.raftID
        else { return }
        if owed[node.index]?.to == receiver { owed[node.index] = nil }
        switch message.body {
        case .preVoteReply(let reply) where reply.isGranted:
            let campaign = Campaign(
                log: summary.log, candidate: receiver, term: message.term)
            supporters[campaign, default: []].insert(sender)
            checkLeaderStickiness(of: node, with: campaign, in: world)
        case .vote(let request) where !request.isTransfer:
            let campaign = Campaign(
                log: summary.log, candidate: sender, term: message.term)
            // The candidate may have heard of other members since: in the same turn, or while its
            // vote was written.
            let known = termConfigurations[node.index] ?? [summary.raftConfiguration]
            checkSupport(of: campaign, known, in: world)
        default: break
        }
    }

    func stepped(_ node: SimNode, in world: World) {
        guard let process = node.process else { return }
        // Messages that are part of a write leave when the write has ended.
        if process.logWriter.isIdle { held[node.index] = nil }
        let summary = process.summary
        let now = node.clock.now(at: world.time)
        let before = samples[node.index].flatMap { sample in
            let isSame =
                sample.bootCount == node.bootCount
                && sample.generation == summary.identity.generation
                && sample.timeline == summary.timeline
            return isSame ? sample : nil
        }
        let isLeader = summary.isLeader
        let term = summary.term
        let isElected = isLeader && (before?.isLeader != true || before?.term != term)
        let configuration = summary.raftConfiguration
        let hasOthers = before.map { $0.configuration != configuration } ?? true
        // "Time in which a node was itself stalled does not count toward that timeout"
        // (`autopilot.md`).
        let hasSlept =
            before.map {
                $0.resumeCount != node.resumeCount || $0.at.duration(to: now) > .milliseconds(150)
            } ?? true
        let sample = Sample(
            bootCount: node.bootCount, resumeCount: node.resumeCount,
            generation: summary.identity.generation, timeline: summary.timeline, term: term,
            isLeader: isLeader,
            commit: summary.commitIndex, configuration: configuration, at: now,
            graceStart: isElected || hasSlept || hasOthers ? now : before?.graceStart ?? now)
        if before?.term != term {
            termConfigurations[node.index] = [
                before?.configuration ?? configuration, configuration,
            ]
        }
        samples[node.index] = sample
        if before == nil { reigns[node.index] = 0 }
        if isElected { reigns[node.index, default: 0] += 1 }
        if isElected { checkElection(of: node, process.engine, summary.log, in: world) }
        if isLeader, !isElected, !process.logWriter.isAdopting, let before {
            checkCommit(from: before, to: sample, of: node, process, in: world)
            checkChange(from: before, to: sample, of: node, process, in: world)
            checkQuorum(of: sample, node, process, in: world)
        }
        noteCommit(sample, process)
        checkAnswer(of: node, process, in: world)
    }

    private func noteCommit(_ sample: Sample, _ process: SimProcess) {
        let log = process.summary.log
        // A snapshot that is not applied yet may be of another log.
        guard sample.commit > committed[log]?.index ?? .zero,
            process.engine.snapshotPoint.index <= process.summary.applied,
            let term = Self.term(at: sample.commit, of: process.engine)
        else { return }
        committed[log] = Committed(index: sample.commit, term: term, inTerm: sample.term)
    }

    private static func term(at index: LogIndex, of engine: ClusterEngine) -> Term? {
        let point = engine.snapshotPoint
        if index == point.index { return point.term }
        return engine.logEntries(from: index, through: index).first?.term
    }

    // MARK: Rules

    /// A node answers a call only after it has applied the entry. A call that runs out of time gets
    /// a known decision anyway, and the service layer waits until that is visible.
    private func checkVisible(
        _ answer: EngineAnswer, to id: CallID, at node: SimNode, in world: World
    ) {
        let revision: Revision
        switch answer {
        case .applied(_, let index), .readable(let index): revision = index
        default: return
        }
        guard let process = node.process, process.engine.applied.rawValue < revision else { return }
        let begin = process.calls[id]?.begin
        let deadline = begin?.advanced(by: process.engine.settings.callTimeout)
        if let deadline, deadline <= node.clock.now(at: world.time) { return }
        world.fail(
            .answerTooEarly,
            "\(world.describe(node)) answers for \(revision), and has applied "
                + "\(process.engine.applied)")
    }

    /// Until a leader has committed in its own term, it does not know what is committed.
    private func checkReadIndex(_ index: LogIndex, at node: SimNode, in world: World) {
        // A read that was confirmed in an earlier term may be answered in this one.
        guard reigns[node.index] == 1, let engine = node.process?.engine, engine.isLeader,
            let term = Self.term(at: index, of: engine), term < engine.term
        else { return }
        world.fail(
            .answerTooEarly,
            "\(world.describe(node)) leads \(engine.term) and lets read at \(index) of \(term)")
    }

    /// Nobody begins a term before a quorum has said that it would vote.
    ///
    /// - Parameter configurations: Those that the candidate may have counted by.
    private func checkSupport(
        of campaign: Campaign, _ configurations: [RaftConfiguration], in world: World
    ) {
        let granted = (supporters[campaign] ?? []).union([campaign.candidate])
        let isSupported = configurations.contains { configuration in
            [configuration.voters, configuration.outgoingVoters].allSatisfy { half in
                half.isEmpty || half.count(where: granted.contains) * 2 > half.count
            }
        }
        guard !isSupported, let last = configurations.last else { return }
        world.fail(
            .campaignWithoutPreVote,
            "\(campaign.candidate) campaigns in \(campaign.term) with the pre-votes of "
                + "\(granted.count) of \(last.voters)")
    }

    /// A node that has just heard a leader supports no other candidate.
    private func checkLeaderStickiness(of node: SimNode, with campaign: Campaign, in world: World) {
        guard let silence = untimely[node.index]?[campaign],
            held[node.index]?.contains(campaign) != true
        else { return }
        world.fail(
            .voteDespiteLiveLeader,
            "\(world.describe(node)) would vote for \(campaign.candidate), \(silence) after it "
                + "heard its leader")
    }

    /// A node answers a sender whose term is behind. Otherwise a node that has raised its term
    /// alone would never get a leader again. A node that has lost its log does not answer.
    private func checkAnswer(of node: SimNode, _ process: SimProcess, in world: World) {
        guard let owed = owed.removeValue(forKey: node.index), process.logWriter.isIdle,
            process.summary.identity.raftID == owed.from, !process.logWriter.isAdopting,
            !node.hasForgotten, !process.summary.isFenced,
            process.engine.state.nodes.contains(where: { $0.raftID == owed.to.rawValue }),
            !hasDied(owed.peer, accordingTo: process.engine, in: world),
            // A vote or term on its way to the disk holds every message back.
            process.store.durable.hardState == process.engine.hardState
        else { return }
        world.fail(
            .staleTermUnanswered, "\(world.describe(node)) leaves \(owed.to) in its old term")
    }

    /// Whether the peer's process has ended, and the node has heard of that from its witness.
    /// Nobody answers the last messages of such a process.
    private func hasDied(
        _ peer: PeerIdentity, accordingTo engine: ClusterEngine, in world: World
    ) -> Bool {
        guard let report = engine.gossipReport(of: peer.node), report.hasDied,
            report.boot == peer.boot
        else { return false }
        return !world.nodes.contains { node in
            node.process?.identity.node == peer.node
                && node.process?.engine.boot == peer.boot
        }
    }

    private func checkElection(
        of node: SimNode, _ engine: ClusterEngine, _ log: LogName, in world: World
    ) {
        // Late votes may still elect a leader of a term that others have left.
        if let committed = committed[log], engine.term > committed.inTerm {
            let isHeld =
                committed.index <= engine.snapshotPoint.index
                || Self.term(at: committed.index, of: engine) == committed.term
            if !isHeld {
                world.fail(
                    .leaderLacksCommittedEntry,
                    "\(world.describe(node)) leads \(engine.term) without \(committed.index) of "
                        + "\(committed.term), which was committed")
            }
        }
        // A voter whose removal is not committed where it knows of it may campaign (thesis 4.2.2).
        let status = engine.raftStatus
        if status.isConfigurationCommitted, !status.configuration.isVoter(status.id) {
            world.fail(
                .nonVoterElected,
                "\(world.describe(node)) leads \(engine.term), and is known to have no vote")
        }
    }

    private func checkCommit(
        from before: Sample, to sample: Sample, of node: SimNode, _ process: SimProcess,
        in world: World
    ) {
        guard sample.commit > before.commit,
            let term = Self.term(at: sample.commit, of: process.engine),
            term != sample.term
        else { return }
        world.fail(
            .olderTermCommitted,
            "\(world.describe(node)) leads \(sample.term) and commits \(sample.commit) of \(term)")
    }

    private func checkChange(
        from before: Sample, to sample: Sample, of node: SimNode, _ process: SimProcess,
        in world: World
    ) {
        let old = before.configuration
        let new = sample.configuration
        guard old != new else { return }
        if let term = Self.term(at: sample.commit, of: process.engine), term < sample.term {
            world.fail(
                .membershipChangeTooEarly,
                "\(world.describe(node)) changes the members before it has committed in "
                    + "\(sample.term)")
        }
        let entersJoint = new.isJoint && new.outgoingVoters == old.voters
        let leavesJoint = old.isJoint && !new.isJoint && new.voters == old.voters
        guard new.voters == old.voters || entersJoint || leavesJoint else {
            return world.fail(
                .jointConsensusSkipped,
                "\(world.describe(node)) goes from \(old) to \(new) in one step")
        }
    }

    /// A leader that has not heard a quorum for twice the time-out leads no more.
    private func checkQuorum(
        of sample: Sample, _ node: SimNode, _ process: SimProcess, in world: World
    ) {
        guard nextQuorumCheck[node.index, default: .zero] <= sample.at else { return }
        nextQuorumCheck[node.index] = sample.at.advanced(by: .milliseconds(20))
        let status = process.engine.raftStatus
        var limit = process.summary.electionTimeout * 2
        // The silence may have begun under a longer lease. `autopilot.md` says of the timings: "The
        // others follow it on every node".
        if world.plan.followsLease { limit = max(limit, world.plan.longestElectionTimeout * 2) }
        for half in [status.configuration.voters, status.configuration.outgoingVoters] {
            let contacts = half.map { voter -> Instant in
                if voter == status.id { return sample.at }
                let heard = status.peers.first { $0.id == voter }?.lastContact
                return max(heard ?? sample.graceStart, sample.graceStart)
            }.sorted()
            guard !contacts.isEmpty else { continue }
            let contact = contacts[(contacts.count - 1) / 2]
            if contact.advanced(by: limit) < sample.at {
                world.fail(
                    .leaderWithoutQuorum,
                    "\(world.describe(node)) leads \(sample.term) without having heard a quorum "
                        + "since \(contact.duration(to: sample.at))")
            }
        }
    }
}

extension BusMessage {
    fileprivate var withoutRelay: BusMessage {
        if case .relay(let inner, _) = self { inner } else { self }
    }
}
