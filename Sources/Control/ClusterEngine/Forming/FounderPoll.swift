import EmberCluster
import WireCodec

/// Holds the recent answers of the founders, which are the nodes listed in `--founders`. It is only
/// in memory.
///
/// An answer is dated by when its request was sent. Otherwise a delayed "I have no cluster" could
/// seem fresh long after that founder has joined one.
struct FounderPoll: Sendable {
    struct Answer: Sendable {
        let peer: PeerIdentity
        let status: FormationStatus
        let askedAt: Instant
    }

    /// The shortest time between two polls of a node that is not in a cluster yet.
    private static let intervalMin = Duration.milliseconds(200)
    /// All founders poll each other, so a long list is polled less often: 100 requests a second.
    private static let intervalPerFounder = Duration.milliseconds(10)
    /// How often a node that is already in a cluster polls the founders.
    static let memberInterval = Duration.seconds(1)
    /// A member that has not heard of a leader for this long polls the founders. It is not
    /// configurable, because ``FormingSettings/graceTime`` on the founders must be longer.
    static let leaderSilence = Duration.milliseconds(1_500)
    /// An older answer counts as silence.
    private static let answerLifetime = Duration.seconds(3)
    /// How long founding is blocked after a member that is no founder has reported an existing
    /// cluster. It outlasts a short partition.
    private static let survivorLifetime = Duration.seconds(60)
    private static let logInterval = Duration.seconds(1)...Duration.seconds(60)

    let settings: FormingSettings
    let digest: UInt64
    /// This node's position in the list, if the list has the address that it announces.
    let listedPosition: Int?
    /// The latest answer of each founder, by its position in the list.
    private var answers: [Answer?]
    private var failures: [ReachFailure?]
    /// A member of an existing cluster that has contacted this node. Each poll asks it too, after
    /// the founders.
    private var visitor: Answer?
    /// When a member that is no founder has last contacted this node.
    private var survivorHeardAt: Instant?
    /// The rounds whose answers still count. The requests of a round have consecutive numbers.
    private var rounds: [(first: UInt64, at: Instant)] = []
    private(set) var roundCount = 0
    /// The latest reason why a cluster has not taken this node.
    private(set) var refusal: (cluster: ClusterID, error: ClusterError)?
    /// Since when all founders have been ready to found a cluster.
    private var unanimousSince: Instant?
    /// Why the cluster has not formed as of the latest poll, for use in a message.
    var blocker = "the nodes listed in --founders have not been contacted yet"
    private var logged: (text: String, at: Instant)?

    init(_ settings: FormingSettings, at address: NodeAddress) {
        self.settings = settings
        digest = settings.digest
        listedPosition = settings.position(of: address)
        answers = settings.founders.map { _ in nil }
        failures = settings.founders.map { _ in nil }
    }

    // MARK: Asking

    /// How often a node that is not in a cluster yet polls the founders.
    var interval: Duration {
        let paced = Self.intervalPerFounder * settings.founders.count
        return min(max(Self.intervalMin, paced), Self.memberInterval)
    }

    func isDue(every interval: Duration, at now: Instant) -> Bool {
        rounds.last.map { $0.at.advanced(by: interval) <= now } ?? true
    }

    /// The addresses to poll in a round. The index is the offset of the request's number, and nil
    /// means that no request is sent for that number.
    func receivers(at now: Instant) -> [NodeAddress?] {
        var receivers: [NodeAddress?] = settings.founders.map { $0.address }
        if let listedPosition { receivers[listedPosition] = nil }
        receivers.append(fresh(visitor, at: now)?.peer.address)
        return receivers
    }

    mutating func beginRound(with first: UInt64, at now: Instant) {
        rounds.removeAll { $0.at.advanced(by: Self.answerLifetime) <= now }
        rounds.append((first, now))
        roundCount += 1
    }

    // MARK: Hearing

    /// - Returns: Whether the answer is the latest one to a recent request.
    mutating func answered(_ id: UInt64, by peer: PeerIdentity, _ status: FormationStatus) -> Bool {
        guard let round = rounds.last(where: { $0.first <= id }),
            id - round.first <= UInt64(answers.count)
        else { return false }
        let position = Int(id - round.first)
        let answer = Answer(peer: peer, status: status, askedAt: round.at)
        guard position < answers.count else {
            if status.stage.isMember { visitor = answer }
            return true
        }
        guard answers[position]?.askedAt ?? .zero <= round.at else { return false }
        answers[position] = answer
        failures[position] = nil
        return true
    }

    /// A member of a cluster with the same founders has contacted this node.
    mutating func visited(by peer: PeerIdentity, _ status: FormationStatus, at now: Instant) {
        visitor = Answer(peer: peer, status: status, askedAt: now)
        if !status.isFounder { survivorHeardAt = now }
    }

    mutating func unreachable(_ address: NodeAddress, _ failure: ReachFailure) {
        if let position = settings.position(of: address) { failures[position] = failure }
    }

    mutating func refused(by cluster: ClusterID, _ error: ClusterError) {
        refusal = (cluster, error)
    }

    // MARK: Queries

    /// The recent answer of the receiver at this position; nil while it is silent, and for
    /// ``listedPosition``.
    func answer(at position: Int, at now: Instant) -> Answer? {
        fresh(position < answers.count ? answers[position] : visitor, at: now)
    }

    func failure(at position: Int) -> ReachFailure { failures[position] ?? .unanswered }

    /// Returns the indexes in the list of founders under which this peer has recently answered.
    /// More than one means that the list names the node twice.
    func positions(of peer: NodeID, at now: Instant) -> [Int] {
        answers.indices.filter { fresh(answers[$0], at: now)?.peer.node == peer }
    }

    /// The positions at which the list names this node, by its address or by another name.
    func ownPositions(_ node: NodeID, at now: Instant) -> [Int] {
        let answered = positions(of: node, at: now)
        return answers.indices.filter { $0 == listedPosition || answered.contains($0) }
    }

    /// The members of clusters among those that have answered.
    func members(at now: Instant) -> [Answer] {
        (answers + [visitor]).compactMap { fresh($0, at: now) }.filter(\.status.stage.isMember)
    }

    /// Whether there is a cluster, or was one a moment ago.
    func knowsCluster(at now: Instant) -> Bool {
        !members(at: now).isEmpty
            || survivorHeardAt.map { now < $0.advanced(by: Self.survivorLifetime) } ?? false
    }

    private func fresh(_ answer: Answer?, at now: Instant) -> Answer? {
        answer.flatMap { now < $0.askedAt.advanced(by: Self.answerLifetime) ? $0 : nil }
    }

    // MARK: Timers

    /// - Returns: Whether the founders have been unanimous for the whole grace time.
    mutating func hasWaited(isUnanimous: Bool, at now: Instant) -> Bool {
        unanimousSince = isUnanimous ? unanimousSince ?? now : nil
        return unanimousSince.map { $0.advanced(by: settings.graceTime) <= now } ?? false
    }

    /// Whether the text is due for the log: a new one after a second, the same one after a minute.
    mutating func takeLogLine(_ text: String, at now: Instant) -> Bool {
        let last = logged ?? (text: "", at: now)
        let pause = last.text == text ? Self.logInterval.upperBound : Self.logInterval.lowerBound
        let isDue = last.at.advanced(by: pause) <= now
        logged = isDue ? (text, now) : last
        return isDue
    }
}
