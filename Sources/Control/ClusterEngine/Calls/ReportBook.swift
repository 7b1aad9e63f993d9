package import EmberCluster

/// The report of another node, and how its clock differs from this node's.
package struct ReportAnswer: Hashable, Sendable {
    package let node: NodeID
    package let report: NodeReport
    /// Its clock is ahead by a number of milliseconds in this range. The range is as wide as the
    /// answer took.
    package let clockOffset: ClosedRange<Int64>

    package init(node: NodeID, report: NodeReport, clockOffset: ClosedRange<Int64>) {
        self.node = node
        self.report = report
        self.clockOffset = clockOffset
    }
}

/// This node's report, and the rounds in which it asks other nodes for theirs.
///
/// A round costs one request and one reply for each node. Callers that ask the same nodes share a
/// round, and its result is used again for ``reuseTime``. So the traffic does not grow with the
/// number of callers, and there is none while nobody asks.
///
/// Invariant: a round has a caller and waits for an answer, between two turns.
struct ReportBook: Sendable {
    struct Round: Sendable {
        let addresses: [NodeAddress]
        let begunAt: Instant
        var callers: [CallID]
        /// Positions in `addresses`, by the number of the request.
        var awaited: [UInt64: Int]
        /// One for each address.
        var answers: [ReportAnswer?]
    }

    /// How long the nodes may take.
    static let timeout = Duration.seconds(1)
    static let reuseTime = Duration.seconds(2)
    /// Rounds at a time. Each may open a stream to every one of its addresses.
    static let roundLimit = 4

    /// As the service layer has last set it.
    var own = NodeReport()
    private var rounds: [Round] = []
    private var last: (round: Round, endedAt: Instant)?

    var callerCount: Int { rounds.reduce(0) { $0 + $1.callers.count } }
    var hasRoomForRound: Bool { rounds.count < Self.roundLimit }

    /// The result of a round that has asked these nodes a moment ago.
    func recentAnswers(of addresses: [NodeAddress], at now: Instant) -> [ReportAnswer?]? {
        guard let last, now < last.endedAt.advanced(by: Self.reuseTime),
            last.round.addresses == addresses
        else { return nil }
        return last.round.answers
    }

    /// - Returns: False if no round asks these nodes now.
    mutating func join(_ caller: CallID, asking addresses: [NodeAddress]) -> Bool {
        guard let index = rounds.firstIndex(where: { $0.addresses == addresses }) else {
            return false
        }
        rounds[index].callers.append(caller)
        return true
    }

    /// - Parameter ids: The number of the request to each address.
    mutating func begin(
        for caller: CallID, asking addresses: [NodeAddress], as ids: [UInt64], at now: Instant
    ) {
        rounds.append(
            Round(
                addresses: addresses, begunAt: now, callers: [caller],
                awaited: Dictionary(uniqueKeysWithValues: zip(ids, ids.indices)),
                answers: addresses.map { _ in nil }))
    }

    /// Late and repeated answers are ignored.
    ///
    /// - Parameter wallTime: This node's clock at `now`, in milliseconds since 1970.
    mutating func answered(
        _ id: UInt64, by node: NodeID, with report: NodeReport, wallTime: Int64, at now: Instant
    ) {
        for index in rounds.indices {
            guard let position = rounds[index].awaited.removeValue(forKey: id) else { continue }
            // The node has read its clock between the request and now.
            let least = report.wallTime - wallTime
            let roundTrip = max(0, rounds[index].begunAt.duration(to: now).wholeMilliseconds)
            rounds[index].answers[position] = ReportAnswer(
                node: node, report: report, clockOffset: least...least + roundTrip)
        }
    }

    /// Removes the rounds that have all their answers, and those that are late.
    mutating func takeEnded(at now: Instant) -> [Round] {
        let isOver = { (round: Round) in
            round.awaited.isEmpty || round.begunAt.advanced(by: Self.timeout) <= now
        }
        let ended = rounds.filter(isOver)
        rounds.removeAll(where: isOver)
        if let round = ended.last { last = (round, now) }
        return ended
    }
}
