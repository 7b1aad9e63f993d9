import EmberCluster
import WireCodec

/// Searches for other processes with this node's identity, and passes on the searches of others.
/// `ClusterEngine+Clones` describes the protocol.
struct CloneWatch: Sendable {
    /// The state of a search for another process with this node's id.
    struct Search: Sendable {
        /// True at the start of the process: it sends and handles nothing else during the search.
        let isSilent: Bool
        fileprivate let since: Instant
        fileprivate(set) var nextRound: Instant
        /// Members that have answered.
        fileprivate var answered: Set<NodeID> = []
        /// Members that answered that they know no other process.
        fileprivate var clear: Set<NodeID> = []
        /// Members that have recently heard another process.
        fileprivate var hearing: Set<NodeID> = []
        /// When a member last answered that it has recently heard another process.
        fileprivate var heardAt = Instant.zero
        /// Another process is alive, so this process is about to end.
        fileprivate var isFound = false

        fileprivate init(isSilent: Bool, at now: Instant) {
            self.isSilent = isSilent
            since = now
            nextRound = now
        }
    }

    /// A question that this node has forwarded.
    struct Question: Sendable {
        let number: UInt64
        let request: UInt64
        let asker: PeerIdentity
    }

    /// Pause between two rounds of questions.
    private static let interval = Duration.milliseconds(100)
    /// How long a starting process waits for answers before it proceeds without them. That is safe,
    /// because without a quorum it can change nothing. It must not wait for ever, because if
    /// addresses have changed, the others can find it only after it sends messages.
    private static let timeout = Duration.seconds(10)
    /// Maximum number of stored questions. A question that is dropped is asked again.
    private static let questionLimit = 64

    private(set) var search: Search?
    /// The process that the log named for this node during the last search for a duplicate; nil
    /// unless this node is asking to be readmitted.
    private var searchedBoot: Boot?
    private var questions: [Question] = []
    /// The last process that this node refused as a second process with its identity.
    private var refused: Boot?
    /// The last process that this node refused because a later one of its node is known.
    private var outdated: (node: NodeID, boot: Boot)?

    var isSearching: Bool { search?.isFound == false }

    /// Whether this process must not send anything but its questions.
    var isSilent: Bool { search?.isSilent ?? false }

    // MARK: Asking

    mutating func begin(isSilent: Bool, at now: Instant) {
        search = Search(isSilent: isSilent, at: now)
    }

    mutating func beganRound(at now: Instant) {
        precondition(search != nil, "a round without a search")
        search?.nextRound = now.advanced(by: Self.interval)
    }

    mutating func endSearch() { search = nil }

    /// Restarts the search before a readmission if the log has named another process since the last
    /// search. A clone answers that it is alive only once the log names it, so the earlier search
    /// may have missed it.
    ///
    /// - Parameter named: The process that the log names now.
    mutating func searchAgain(ifChanged named: Boot?, at now: Instant) {
        if search != nil { searchedBoot = named }
        if searchedBoot != nil, searchedBoot != named { begin(isSilent: false, at: now) }
    }

    /// Forgets the search, because this node has taken another identity.
    mutating func restart() {
        search = nil
        searchedBoot = nil
    }

    /// Whether the search has found nobody, and has asked enough members for long enough.
    ///
    /// - Parameters:
    ///   - needed: How many members form a majority together with this node. A clone that reaches
    ///     no majority can change nothing.
    ///   - leaseLength: How long an ended process may still be remembered as heard.
    func isOver(needed: Int, leaseLength: Duration, at now: Instant) -> Bool {
        guard let search else { return true }
        if search.clear.count >= max(1, needed) { return true }
        let notHearingCount = search.answered.count - search.hearing.count
        let isUnheard =
            search.hearing.isEmpty || notHearingCount >= max(1, needed)
            || search.heardAt.advanced(by: leaseLength) <= now
        let isAnswered = search.answered.count >= needed
        let timeout = isAnswered ? leaseLength : Self.timeout
        return isUnheard && search.since.advanced(by: timeout) <= now
    }

    /// A member has answered a question of this node.
    ///
    /// - Returns: Whether it knows that another process is alive. This process is about to end, and
    ///   handles nothing else until then.
    mutating func answered(
        _ answer: CloneAnswer, by member: NodeID, own boot: Boot, at now: Instant
    ) -> Bool {
        guard isSearching else { return false }
        search?.answered.insert(member)
        search?.clear.remove(member)
        search?.hearing.remove(member)
        switch answer {
        case .unsure: break
        case .heard:
            search?.hearing.insert(member)
            search?.heardAt = now
        case .unknown: search?.clear.insert(member)
        case .alive(let other, _):
            guard other != boot else { return false }
            search = Search(isSilent: true, at: now)
            search?.isFound = true
            search?.nextRound = .distantFuture
            return true
        }
        return false
    }

    // MARK: Answering

    /// Records that a second process with this node's id was refused.
    ///
    /// - Returns: Whether that process differs from the last one refused, so that it is logged
    ///   once.
    mutating func refuse(_ boot: Boot) -> Bool {
        defer { refused = boot }
        return refused != boot
    }

    /// Notes a message from an outdated process of another node.
    ///
    /// - Returns: Whether that process differs from the last one refused, so that it is logged
    ///   once.
    mutating func refuse(outdated peer: PeerIdentity) -> Bool {
        defer { outdated = (peer.node, peer.boot) }
        return outdated?.node != peer.node || outdated?.boot != peer.boot
    }

    mutating func forwarded(_ question: Question) {
        questions.append(question)
        questions.removeFirst(max(0, questions.count - Self.questionLimit))
    }

    /// The forwarded question that an answer belongs to.
    func question(_ number: UInt64) -> Question? { questions.first { $0.number == number } }

    mutating func remove(_ question: Question) {
        questions.removeAll { $0.number == question.number }
    }
}
