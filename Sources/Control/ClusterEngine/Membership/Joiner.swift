import EmberCluster

/// The progress of this node's join into another cluster. It is kept only in memory. The durable
/// part is the *seal*, a log entry that commits the node to the join.
///
///     alone ──▶ confirming ──▶ sealed: asking one contact after the other ──▶ member
///       ▲            │                │
///       └────────────┴────────────────┘  refused, late, or cancelled
struct Joiner: Sendable {
    /// A question to another cluster whether it can admit this node.
    struct Confirmation: Sendable {
        let request: UInt64
        let target: ClusterID
    }

    /// The next step of a node that has committed to a join.
    enum Step: Equatable, Sendable {
        case ask(NodeAddress)
        /// Nobody has admitted this node in time.
        case giveUp
    }

    /// The questions without an answer, oldest first.
    private var confirmations: [Confirmation] = []
    /// Identifies the join attempt that the following fields belong to.
    private var nonce: UInt64?
    /// When this process first saw the log entry that commits it to the join. The join's timeout
    /// counts from here.
    private var since = Instant.zero
    /// Members of the target that can be asked. The first one is asked next.
    private var contacts: [NodeAddress] = []
    private var lastAsked = Instant.zero
    /// The number of the last request. Answers with other numbers are ignored.
    private(set) var request: UInt64 = 0
    /// When the node asked for admission first answered that it is itself joining another cluster.
    private var blockedSince: Instant?
    /// The join into this cluster was cancelled. Until the given time it does not begin again.
    private var declined: (target: ClusterID, reason: ClusterError, until: Instant)?
    /// The ``AccessState/credentialDigest`` that the target has confirmed; 0 after a restart.
    var targetCredentials: UInt64 = 0
    /// The digest of the function libraries that the target has confirmed; 0 after a restart.
    var targetFunctions: UInt64 = 0

    private static let confirmationLimit = 8
    private static let contactLimit = 8

    // MARK: Before the seal

    mutating func confirm(_ target: ClusterID, request: UInt64) {
        confirmations.append(Confirmation(request: request, target: target))
        if confirmations.count > Self.confirmationLimit { confirmations.removeFirst() }
    }

    /// Finds and removes the question that an answer belongs to.
    mutating func takeConfirmation(_ request: UInt64) -> Confirmation? {
        guard let position = confirmations.firstIndex(where: { $0.request == request }) else {
            return nil
        }
        return confirmations.remove(at: position)
    }

    /// Forgets the unanswered questions to other clusters, so that a late answer no longer starts a
    /// join.
    mutating func dropConfirmations() { confirmations = [] }

    /// Stores the members to ask for admission. Call this before the node commits to the join.
    mutating func prepare(_ contacts: [NodeAddress]) { self.contacts = contacts }

    mutating func decline(_ target: ClusterID, with reason: ClusterError, until end: Instant) {
        declined = (target, reason, end)
    }

    /// Why this node declines to join the cluster; nil if it does not.
    func refusal(of target: ClusterID, at now: Instant) -> ClusterError? {
        declined.flatMap { $0.target == target && $0.until > now ? $0.reason : nil }
    }

    // MARK: Sealed

    /// Decides whether the joining node asks a member of the other cluster for admission, or gives
    /// up.
    ///
    /// - Returns: Nil while the last request may still be answered.
    mutating func nextStep(
        for seal: ClusterSeal, settings: EngineSettings, at now: Instant
    ) -> Step? {
        takeUp(seal, at: now)
        if since.advanced(by: settings.sealTimeout) <= now { return .giveUp }
        let isFirst = lastAsked == .zero
        let pause = isFirst ? .zero : settings.retryInterval(after: since.duration(to: lastAsked))
        guard lastAsked.advanced(by: pause) <= now else { return nil }
        if !isFirst { rotate() }
        return .ask(contacts.first ?? seal.contact)
    }

    /// Resets the timers and the members to ask if `seal` belongs to a new join attempt.
    private mutating func takeUp(_ seal: ClusterSeal, at now: Instant) {
        guard nonce != seal.nonce else { return }
        nonce = seal.nonce
        since = now
        // Other contacts come from the confirmation, so they are members of the same cluster.
        contacts = [seal.contact] + contacts.filter { $0 != seal.contact }
        lastAsked = .zero
        blockedSince = nil
    }

    mutating func asked(as request: UInt64, at now: Instant) {
        lastAsked = now
        self.request = request
    }

    /// Adds the address of a member of the cluster being joined to those that can be asked for
    /// admission.
    mutating func heard(_ address: NodeAddress) {
        if contacts.contains(address) { return }
        contacts.append(address)
        if contacts.count > Self.contactLimit { contacts.removeFirst() }
    }

    /// Stops asking the node at this address, because it is no member of the cluster being joined.
    ///
    /// - Returns: Whether another contact is left. It is asked at once.
    mutating func drop(_ address: NodeAddress) -> Bool {
        contacts.removeAll { $0 == address }
        if !contacts.isEmpty { lastAsked = .zero }
        return !contacts.isEmpty
    }

    /// The address does not answer. If it is the contact's, the next one is asked.
    mutating func unreachable(_ address: NodeAddress) {
        if contacts.first == address { rotate() }
    }

    private mutating func rotate() {
        if contacts.count > 1 { contacts.append(contacts.removeFirst()) }
    }

    /// Records that the node asked for admission is itself joining another cluster.
    ///
    /// - Returns: For how long the contact has been giving this answer.
    mutating func blocked(at now: Instant) -> Duration {
        let since = blockedSince ?? now
        blockedSince = since
        return since.duration(to: now)
    }
}
