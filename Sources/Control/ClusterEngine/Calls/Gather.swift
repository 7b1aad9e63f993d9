// The one way in which the engine asks several nodes: a round of requests, which ends when all have
// answered or its time is over. A node that is silent leaves a hole in the result.

@_spi(Mutants) package import EmberCluster
import WireCodec

/// The report of another node, and how its clock differs from this node's.
package struct ReportAnswer: Hashable, Sendable {
    package let node: NodeID
    package let report: NodeReport
    /// How far the other node's clock is ahead, in milliseconds. The range is as wide as the round
    /// trip of the request.
    package let clockOffset: ClosedRange<Int64>

    package init(node: NodeID, report: NodeReport, clockOffset: ClosedRange<Int64>) {
        self.node = node
        self.report = report
        self.clockOffset = clockOffset
    }
}

/// Tracks scatter-gather rounds, in which this node asks several others the same question, and the
/// calls that wait for their results.
///
/// Invariant: once an input is processed, every remaining round still waits for some node.
struct Gather: Sendable {
    /// The question of a round, and its answers so far.
    enum Tally: Sendable {
        /// The merged answers of primaries.
        case primaries(PrimaryAnswer)
        /// One answer for each address.
        case reports(of: [NodeAddress], [ReportAnswer?])
        /// Members confirm that they have applied an entry.
        case confirmations
        /// - Parameter seen: The applied index when the round began.
        case levels(seen: Revision, [NodeID: Int] = [:])
        /// The leader reads the clocks of members from their reports.
        case clocks(ClockSurvey.Offsets)
    }

    /// The answer of one node.
    enum Reply: Sendable {
        case primary(PrimaryAnswer)
        /// - Parameter wallTime: This node's clock, in milliseconds since 1970.
        case report(NodeReport, wallTime: Int64)
        case confirmation
        /// The identity of the answering peer, which has the highest feature level of its binary.
        case level(PeerIdentity)
    }

    /// A node that a round asks.
    enum Target: Hashable, Sendable {
        case member(NodeID)
        /// The node at this index of the tally's addresses. The request's number gives the index.
        case address(Int)
    }

    struct Round: Sendable {
        /// The request id. A round that asks a list of addresses uses consecutive ids, starting
        /// with this one.
        let id: UInt64
        var tally: Tally
        var awaited: Set<Target>
        /// Members that gossip says are gone. They are asked, but nobody waits for them.
        var absent: Set<Target> = []
        /// The calls that wait for the result; empty if the engine asks for itself.
        var callers: [CallID]
        let begunAt: Instant
        let timeout: Duration
    }

    /// How long collected reports are reused, so that traffic does not grow with the number of
    /// callers.
    private static let reuseTime = Duration.seconds(2)
    /// The most report rounds that run at a time. Each may open a stream to every one of its
    /// addresses.
    private static let reportRoundLimit = 4

    /// Oldest first.
    private var rounds: [Round] = []
    private var lastReports: (tally: Tally, endedAt: Instant)?

    // MARK: Inputs

    mutating func begin(_ round: Round) { rounds.append(round) }

    /// Adds the caller to a running round that asks the same question, so that they share the
    /// answers.
    ///
    /// - Returns: False if no such round is under way.
    mutating func join(_ caller: CallID, where asksSame: (Tally) -> Bool) -> Bool {
        guard let index = rounds.firstIndex(where: { asksSame($0.tally) }) else { return false }
        rounds[index].callers.append(caller)
        return true
    }

    /// Records a node's answer. Answers that are late, repeated, or to another question are
    /// ignored.
    mutating func answered(_ id: UInt64, by node: NodeID, with reply: Reply, at now: Instant) {
        for index in rounds.indices { rounds[index].add(reply, to: id, from: node, at: now) }
    }

    /// Removes the rounds that have all their answers.
    ///
    /// - Parameter includingLate: Whether to remove timed-out rounds too. Only a tick sets this, so
    ///   that answers which have queued up during a stall of this node still count.
    mutating func takeEnded(at now: Instant, includingLate: Bool) -> [Round] {
        let ended = take {
            $0.awaited.isEmpty || includingLate && $0.begunAt.advanced(by: $0.timeout) <= now
        }
        if let round = ended.last(where: \.tally.isOfReports) { lastReports = (round.tally, now) }
        return ended
    }

    /// Removes the rounds that ask members, because this node moves to another cluster. Report
    /// rounds stay, because they may ask any node.
    mutating func takeRoundsOfMembers() -> [Round] { take { !$0.tally.isOfReports } }

    private mutating func take(where isOver: (Round) -> Bool) -> [Round] {
        defer { rounds.removeAll(where: isOver) }
        return rounds.filter(isOver)
    }

    // MARK: Queries

    var hasRoomForReports: Bool { rounds.count(where: \.tally.isOfReports) < Self.reportRoundLimit }

    /// Returns the number of calls that wait for the rounds which `isCounted` selects.
    func callerCount(where isCounted: (Tally) -> Bool = { _ in true }) -> Int {
        rounds.reduce(0) { $0 + (isCounted($1.tally) ? $1.callers.count : 0) }
    }

    /// Returns the cached reports of these addresses; nil unless they were collected within
    /// ``reuseTime``.
    func recentReports(of addresses: [NodeAddress], at now: Instant) -> [ReportAnswer?]? {
        guard case (.reports(addresses, let answers), let endedAt)? = lastReports,
            now < endedAt.advanced(by: Self.reuseTime)
        else { return nil }
        return answers
    }

    func checkInvariants() {
        precondition(rounds.allSatisfy { !$0.awaited.isEmpty }, "a round waits for nobody")
    }
}

extension Gather.Tally {
    var isOfReports: Bool { if case .reports = self { true } else { false } }
    var isOfLevels: Bool { if case .levels = self { true } else { false } }
}

extension Gather.Round {
    /// The members that have not answered, ascending.
    var silentMembers: [NodeID] {
        var silent = awaited.union(absent)
        if Mutant.absentNodeNotNamed.isPlanted { silent = awaited }
        return silent.compactMap { if case .member(let node) = $0 { node } else { nil } }.sorted()
    }

    /// How far the reporting node's clock is ahead. The result is a range, because the node has
    /// read its clock at some time between the request and now.
    private func clockOffset(
        of report: NodeReport, from wallTime: Int64, at now: Instant
    ) -> ClosedRange<Int64> {
        let least = report.wallTime - wallTime
        return least...least + max(0, begunAt.duration(to: now).wholeMilliseconds)
    }

    fileprivate mutating func add(
        _ reply: Gather.Reply, to request: UInt64, from node: NodeID, at now: Instant
    ) {
        guard tally.isOfReports || request == id else { return }
        let position = Int(clamping: request &- id)
        let target: Gather.Target = tally.isOfReports ? .address(position) : .member(node)
        guard awaited.contains(target) || absent.contains(target) else { return }
        // Each case first clears the tally. Otherwise each answer would copy all earlier ones.
        switch (tally, reply) {
        case (.primaries(var merged), .primary(let answer)):
            tally = .confirmations
            merged.merge(answer)
            tally = .primaries(merged)
        case (.reports(let addresses, var answers), .report(let report, let wallTime)):
            tally = .confirmations
            let offset = clockOffset(of: report, from: wallTime, at: now)
            answers[position] = ReportAnswer(node: node, report: report, clockOffset: offset)
            tally = .reports(of: addresses, answers)
        case (.clocks(var offsets), .report(let report, let wallTime)):
            tally = .confirmations
            offsets[node] = clockOffset(of: report, from: wallTime, at: now)
            tally = .clocks(offsets)
        case (.confirmations, .confirmation): break
        case (.levels(let seen, var levels), .level(let peer)):
            tally = .confirmations
            levels[node] = peer.level
            tally = .levels(seen: seen, levels)
        case (.primaries, _), (.reports, _), (.confirmations, _), (.levels, _), (.clocks, _): return
        }
        awaited.remove(target)
        absent.remove(target)
    }
}
