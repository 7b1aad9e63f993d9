import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import RaftConsensus
import Synchronization
import TestKit

/// A cluster of four nodes as its first member, the leader, sees it: two alive, one suspect, and
/// one dead that serves nothing. Changes are applied to the state at once, as one log would; jobs
/// end a moment after they begin.
final class StubCluster: ControlPlane {
    struct Script: Sendable {
        /// Answers every change.
        var refusal: ClusterError?
        /// The leader has committed this, and the node applies it when it next catches up.
        var unapplied: ClusterCommand?
        /// Jobs run for ever.
        var holdsJobs = false
        /// Jobs end with this.
        var jobError: ClusterError?
        /// The node that answers forwarded requests. Without one they end with `silence`.
        var peer: PublishedState?
        var silence = ForwardOutcome.silent
        /// The slots whose statistics the primaries report.
        var reportedSlots = SlotSet.all
        /// Whether the primaries report the keys of ``StubKeys`` as weights.
        var hasKeys = true
        /// What each primary reports as its room for keys, in bytes.
        var room: UInt64?
        /// Nodes that report something else than that they are well, or nothing.
        var reports: [NodeAddress: ReportAnswer?] = [:]
    }

    private struct State {
        var view: ClusterView
        var history: EventHistory
        var script = Script()
        var changeCount = 0
    }

    static let nodeIDs = (1...4).map { NodeID(high: UInt64($0) << 60, middle: 7, low: 9) }
    static let shardIDs = nodeIDs.map(ShardID.init(ofFirstPrimary:))
    static let created: Int64 = 1_790_932_445_120

    /// The source of the migration that some exchanges start has copied a quarter.
    static let moveStatuses = {
        var status = MoveStatus(of: Exchanges.job, from: shardIDs[0], to: shardIDs[1])
        status.phase = .copying
        status.copiedBytes = 2_500_000
        status.remainingBytes = 7_500_000
        status.bytesPerSecond = 5_000_000
        return [status]
    }()

    let published: PublishedState
    let archive = StubArchive()
    let persistence = StubPersistence()
    let clients = StubClients()
    private let selfID: NodeID
    private let state: Mutex<State>
    private let start = ContinuousClock.now
    /// The clock is so far ahead.
    let timeAdded = Mutex(Duration.zero)

    /// - Parameter position: Of the member whose view this is.
    init(as position: Int = 0) {
        selfID = Self.nodeIDs[position]
        let history = EventHistory(of: Self.initialState, at: Self.entry(6))
        let view = Self.view(Self.initialState).of(selfID, with: history)
        published = PublishedState(view: view)
        state = Mutex(State(view: view, history: history))
        published.publishLease(until: .distantFuture)
    }

    // MARK: ControlPlane

    func now() -> Instant {
        Instant(nanoseconds: 60_000_000_000).advanced(
            by: ContinuousClock.now - start + timeAdded.withLock { $0 })
    }

    func wallMilliseconds() -> Int64 { Self.created }

    func randomNumber() -> UInt64 { .random(in: 0 ... .max) }

    func call(
        _ call: EngineCall, in cluster: ClusterID?
    ) async throws(ClusterError) -> EngineAnswer {
        if let refusal = state.withLock({ $0.script.refusal }) { throw refusal }
        switch call {
        case .propose(.audit): break
        case .propose, .transferLeadership, .withdrawJoin: state.withLock { $0.changeCount += 1 }
        default: break
        }
        switch call {
        case .propose(let command): return apply(command)
        case .readIndex:
            if let command = state.withLock({ $0.script.unapplied.take() }) { apply(command) }
            return .readable(state.withLock { $0.view.raft.applied.rawValue })
        case .setReport: return .reports([])
        case .collectReports(let addresses):
            let scripted = state.withLock { $0.script.reports }
            return .reports(addresses.map { scripted[$0] ?? Self.answer(from: $0) })
        case .transferLeadership(let target):
            return .leads(target ?? Self.nodeIDs[1], term: Term(3))
        case .withdrawJoin:
            return apply(.unseal(nonce: 1))
        case .awaitApplied: return .lagging([Self.nodeIDs[3]])
        case .surveyLevels:
            return .levels(
                LevelSurvey(
                    members: Self.nodeIDs.map {
                        .init(node: $0, level: Self.nextLevel.number)
                    },
                    levels: FeatureLevel.all.filter { $0 <= Self.nextLevel },
                    seen: state.withLock { $0.view.raft.applied.rawValue }))
        case .query(.moves, _): return .primaries(.moves(Self.moveStatuses))
        case .query(.room, let shards):
            let room = state.withLock { $0.script.room }
            return .primaries(.rooms((shards ?? []).map { MemoryRoom(of: $0, byteCount: room) }))
        case .query(.weights(let measure), _):
            var weights = SlotWeights()
            let script = state.withLock { $0.script }
            for slot in script.reportedSlots.slots {
                weights[slot] = script.hasKeys ? measure.weight(of: StubKeys().load(of: slot)) : 0
            }
            return .primaries(.weights(weights))
        case .query(.preview, _): return .primaries(.preview(Self.preview))
        case .query(.drain, _): return .primaries(.drain(.unknown))
        case .query(.statistics, _):
            let slots = state.withLock {
                $0.script.reportedSlots.subtracting($0.view.state.slots.unassigned)
            }
            return .primaries(.statistics(SlotStatistics.list(slots, load: StubKeys().load)))
        case .forward(let request, _):
            if let reply = archive.reply(to: request, in: published.view) {
                return .forwarded(.answered(reply))
            }
            let script = state.withLock { $0.script }
            guard let peer = script.peer, peer.view.selfID == request.node else {
                return .forwarded(script.silence)
            }
            return .forwarded(.answered(try await peer.answer(request).get()))
        case .recover(let step): return .survivor(take(step))
        case .meet: throw .unsupported("the stub knows no other node")
        }
    }

    /// This node is one of three voters, and the only one that answers.
    private func take(_ step: RecoveryStep) -> SurvivorReport {
        var report = SurvivorReport(
            of: RaftID(1), last: Self.entry(6),
            configuration: RaftConfiguration(voters: [1, 2, 3].map { RaftID($0) }),
            nodes: Self.nodeIDs)
        report.isPromiseDurable = true
        switch step {
        case .survey: break
        case .promise(let attempt): report.promise = attempt
        case .force(_, let command):
            state.withLock { $0.changeCount += 1 }
            apply(command)
        }
        return report
    }

    // MARK: What tests do to it

    /// The calls that have asked for a change. Entries that only carry the audit do not count.
    var changeCount: Int { state.withLock { $0.changeCount } }

    func follow(_ change: (inout Script) -> Void) {
        state.withLock { change(&$0.script) }
    }

    /// Replaces what the node sees.
    func publish(_ change: @Sendable (ClusterView) -> ClusterView) {
        // Under the lock, so that no older view follows a newer one.
        state.withLock { state in
            let view = change(state.view)
            if view.state != state.view.state {
                state.history.restart(with: view.state, at: Self.entry(view.raft.applied.rawValue))
            }
            state.view = view.of(selfID, with: state.history)
            published.publish(state.view, at: now())
        }
    }

    /// Gives the first member all slots, in the keyspace `databases`.
    func chooseDatabases() {
        let slots = published.view.state.slots
        for shard in Self.shardIDs[1...2] {
            apply(.unassignSlots(slots.slots(of: shard), from: shard))
        }
        apply(.assignSlots([Self.assignment(0, 5_461, 16_383)]))
        publish { view in
            var state = view.state
            state.settings.keyspace = .databases
            return Self.view(state, applied: view.raft.applied.rawValue)
        }
    }

    /// What the engine does several times a second: jobs go on, and waiters are checked.
    func tick() {
        let (view, script) = state.withLock { ($0.view, $0.script) }
        if !script.holdsJobs {
            for job in view.state.jobs where !job.status.isEnded {
                let status = script.jobError.map { Job.Status.failed($0) } ?? .succeeded
                _ = apply(.endJob(job.id, status, at: Self.created + 250))
            }
        }
        archive.tick(self)
        publish { $0 }
    }

    /// Later requests with keys push all receipts out of the log.
    func forgetReceipts() {
        let record = AuditRecord(
            .change, at: 0, on: Self.nodeIDs[0], user: "", address: "", action: "", reason: "",
            subject: "", detail: "")
        for number in 0..<ClusterState.receiptLimit {
            let origin = ChangeOrigin(record, key: IdempotencyKey("\(number)", fingerprint: 0))
            apply(.requested(origin, .audit([])))
        }
    }

    @discardableResult
    func apply(_ command: ClusterCommand) -> EngineAnswer {
        commit { $0.apply(command, at: $1) }
    }

    @discardableResult
    func apply(_ step: SetupStep) -> EngineAnswer { commit { $0.apply(step, at: $1) } }

    private func commit(_ change: (inout ClusterState, Revision) -> ApplyOutcome) -> EngineAnswer {
        state.withLock { state in
            let revision = state.view.raft.applied.rawValue + 1
            var cluster = state.view.state
            let outcome = change(&cluster, revision)
            state.history.record(cluster, at: Self.entry(revision), time: Self.created)
            state.view = Self.view(
                cluster, applied: revision, members: OrderedTable(state.view.members),
                raft: state.view.raft
            ).of(selfID, with: state.history)
            published.publish(state.view, at: now())
            return EngineAnswer.applied(outcome, revision: revision)
        }
    }
}

// MARK: What it begins with

extension StubCluster {
    static func address(_ position: Int) -> NodeAddress {
        NodeAddress(
            host: "127.0.0.1", respPort: UInt16(7_001 + position),
            httpPort: UInt16(8_001 + position), busPort: UInt16(17_001 + position))
    }

    /// The report of a node that is well, and open to all. The zones are `a` and `b`, by turns.
    static func answer(from address: NodeAddress) -> ReportAnswer {
        var report = NodeReport()
        report.release = "1.2.3"
        report.wallTime = created
        report.zone = address.respPort.isMultiple(of: 2) ? "b" : "a"
        report.failures = [NodeReport.Failure(check: "credentials", message: "", since: created)]
        let node = nodeIDs[(Int(address.respPort) + 3) % nodeIDs.count]
        return ReportAnswer(node: node, report: report, clockOffset: 0...1)
    }

    /// The state has the oldest level, and all nodes know this one, so the level can rise.
    static let nextLevel = FeatureLevel.eighth

    /// Three shards share the slots; the last 384 have no owner, and 16300-16383 were just taken
    /// from the third.
    static let initialState: ClusterState = {
        var state = ClusterState(id: ClusterID(high: 0xC1, middle: 2, low: 3))
        func apply(_ command: ClusterCommand, at index: Revision) {
            let outcome = state.apply(command, at: index)
            precondition(outcome == .changed, "the stub's entry \(index): \(outcome)")
        }
        _ = state.apply(.form(founder: nodeIDs[0], address: address(0)), at: 1)
        for position in 1...3 {
            let admission = NodeAdmission(
                id: nodeIDs[position], address: address(position), slots: SlotSet(), nonce: 5)
            _ = state.apply(.addNode(admission), at: UInt64(1 + position))
        }
        apply(
            .assignSlots([
                assignment(0, 0, 5_460), assignment(1, 5_461, 10_922),
                assignment(2, 10_923, 15_999), assignment(2, 16_300, 16_383),
            ]), at: 5)
        apply(.unassignSlots(SlotSet([range(16_300, 16_383)]), from: shardIDs[2]), at: 6)
        return state
    }()

    static func entry(_ index: UInt64) -> LogPosition {
        LogPosition(index: LogIndex(index), term: Term(2))
    }

    static func range(_ start: Int, _ end: Int) -> SlotRange {
        SlotRange(start: start, end: end) ?? .all
    }

    static func assignment(_ position: Int, _ start: Int, _ end: Int) -> SlotAssignment {
        SlotAssignment(shard: shardIDs[position], slots: SlotSet([range(start, end)]))
    }

    static func view(
        _ state: ClusterState, applied: UInt64 = 6,
        members: OrderedTable<MemberReport> = OrderedTable(reports), raft: RaftView = raft
    ) -> ClusterView {
        var raft = raft
        raft.applied = LogIndex(applied)
        raft.commit = LogIndex(applied)
        raft.lastIndex = LogIndex(applied)
        return ClusterView(
            selfID: nodeIDs[0], selfAddress: address(0), boot: 3, state: state,
            members: members, raft: raft, gossip: GossipCounters(), localHealthScore: 0)
    }

    private static var reports: [MemberReport] {
        (1...3).map { position in
            let health: MemberHealth = [.alive, .suspect, .dead][position - 1]
            var report = MemberReport(
                id: nodeIDs[position], health: health, boot: health == .dead ? 0 : 2,
                incarnation: Incarnation(1), since: Instant(nanoseconds: 50_000_000_000))
            if health == .alive {
                report.lastHeardAt = Instant(nanoseconds: 59_500_000_000)
                report.roundTrip = .microseconds(210)
                report.reachedBy = .direct
                report.heardAddress = address(position)
            }
            if health == .dead { report.accusers = [nodeIDs[0]] }
            return report
        }
    }

    private static var raft: RaftView {
        func member(_ id: UInt64, isVoter: Bool = true, match: UInt64? = 6) -> RaftView.Member {
            RaftView.Member(
                id: RaftID(id), isVoter: isVoter, match: id == 1 ? nil : match.map { LogIndex($0) },
                lastContact: id == 1 ? nil : Instant(nanoseconds: 59_900_000_000))
        }
        return RaftView(
            selfID: RaftID(1), role: .leader, term: Term(2), leader: RaftID(1),
            commit: LogIndex(6), applied: LogIndex(6), lastIndex: LogIndex(6),
            snapshotIndex: LogIndex(0), isJoint: false,
            members: [member(1), member(2), member(3, match: 5), member(4, isVoter: false)],
            quorumDeadline: .distantFuture)
    }
}

extension ClusterView {
    /// The same with another Raft group.
    func with(_ change: (inout RaftView) -> Void) -> ClusterView {
        var raft = raft
        change(&raft)
        return with(raft, OrderedTable(members))
    }

    /// The same as another member sees it, with the events of its log.
    fileprivate func of(_ node: NodeID, with history: EventHistory) -> ClusterView {
        var view = self
        if node != selfID {
            var members = OrderedTable(members)
            members[node] = nil
            members[selfID] = MemberReport(id: selfID, health: .alive, boot: boot, since: .zero)
            view = ClusterView(
                selfID: node, selfAddress: selfAddress, boot: Boot(epoch: 2, nonce: 9),
                state: state, members: members, raft: raft, gossip: gossip,
                localHealthScore: localHealthScore)
        }
        view.history = history
        return view
    }

    func reviving(_ node: NodeID) -> ClusterView { observing(node, .alive) }

    func losing(_ node: NodeID) -> ClusterView { observing(node, .dead) }

    private func observing(_ node: NodeID, _ health: MemberHealth) -> ClusterView {
        var members = OrderedTable(members)
        members[node] = MemberReport(id: node, health: health, boot: 2, since: .zero)
        return with(raft, members)
    }

    private func with(_ raft: RaftView, _ members: OrderedTable<MemberReport>) -> ClusterView {
        ClusterView(
            selfID: selfID, selfAddress: selfAddress, boot: boot, state: state,
            members: members, raft: raft, gossip: gossip, localHealthScore: localHealthScore)
    }
}

/// Slot 5061 (of `bar`) holds a key that is text and two that are not; every other is empty.
struct StubKeys: SlotKeys {
    private static let bar: [[UInt8]] = [Array("bar".utf8), [0xFF, 0x00, 0x10], [0x61, 0x00]]

    func load(of slot: HashSlot) -> SlotLoad {
        SlotLoad(keyCount: slot == keySlot("bar") ? Self.bar.count : 0)
    }
    func keys(in slot: HashSlot, from cursor: UInt64, limit: Int) -> (keys: [[UInt8]], next: UInt64)
    {
        let rest = (slot == keySlot("bar") ? Self.bar : []).dropFirst(Int(clamping: cursor))
        return (Array(rest.prefix(limit)), rest.count > limit ? cursor + UInt64(limit) : 0)
    }
    func describe(_ key: [UInt8], in database: Database?) -> ValueDescription? {
        Self.bar.contains(key) ? ValueDescription(type: "hash", length: 2, memoryBytes: 48) : nil
    }
    var totalKeyCount: Int { Self.bar.count }
}
