package import EmberCluster

/// Slots whose keys have all arrived at the target, while the log has not decided who owns them.
package struct Takeovers: Sendable {
    package struct Takeover: Identifiable, Sendable {
        /// The revision of the entry that paused the slots.
        package let id: Revision
        package let slots: SlotSet
        /// The offset that replicas and disk must reach before the target requests ownership.
        package let offset: UInt64
        /// Whether the proposal to take over the slots is in flight.
        fileprivate var isProposed = false
        /// Until when clients wait at this node for the log's decision; nil before the first
        /// proposal.
        fileprivate var claimedUntil: Instant?
    }

    package private(set) var open = OrderedTable<Takeover>()
    /// The slots whose commands the I/O threads were last asked to hold, with
    /// ``MoverAction/claim(_:)``.
    private var claimed = SlotSet()

    var isEmpty: Bool { open.isEmpty }

    /// The stream offsets that replicas and disk must reach before takeovers can be proposed.
    var awaitedOffsets: [UInt64] { open.filter { !$0.isProposed }.map(\.offset) }

    func overlap(_ slots: SlotSet) -> Bool {
        open.contains { !$0.slots.intersection(slots).isEmpty }
    }

    var slots: SlotSet { open.reduce(SlotSet()) { $0.union($1.slots) } }

    func checkInvariants() {
        precondition(
            slots.count == open.reduce(0) { $0 + $1.slots.count }, "a slot is taken over twice")
        precondition(claimed.subtracting(slots).isEmpty, "\(claimed) are claimed without keys")
        for takeover in open where takeover.isProposed {
            precondition(takeover.claimedUntil != nil, "pause \(takeover.id) was never claimed")
        }
    }

    mutating func add(_ finished: FinishedSlots, at offset: UInt64) {
        open[finished.pause] = Takeover(id: finished.pause, slots: finished.slots, offset: offset)
    }

    /// Proposes to take over the slots whose keys are replicated and persisted. Their commands are
    /// put on hold first, so that clients whom the source redirects early wait here.
    ///
    /// - Parameter timeout: How long clients may wait for the answer.
    mutating func secured(
        through offset: UInt64, timeout: Duration, at now: Instant
    ) -> [MoverAction] {
        let due = open.filter { !$0.isProposed && $0.offset <= offset }.map(\.id)
        for id in due {
            open.update(id) {
                $0.isProposed = true
                $0.claimedUntil = $0.claimedUntil ?? now.advanced(by: timeout)
            }
        }
        return updateClaim(at: now) + due.map { .propose(.moveSlots($0)) }
    }

    /// Records the outcome of a proposal.
    ///
    /// - Returns: The slots if the log has decided; otherwise nil, and the proposal is repeated.
    mutating func proposalEnded(_ pause: Revision, isDecided: Bool) -> SlotSet? {
        open.update(pause) { $0.isProposed = false }
        guard isDecided else { return nil }
        defer { open[pause] = nil }
        return open[pause]?.slots
    }

    mutating func removeAll() { open = OrderedTable() }

    /// Returns an action that tells the I/O threads which slots' commands must wait, if that has
    /// changed.
    mutating func updateClaim(at now: Instant) -> [MoverAction] {
        let slots = open.filter { now < $0.claimedUntil ?? .zero }
            .reduce(SlotSet()) { $0.union($1.slots) }
        guard slots != claimed else { return [] }
        claimed = slots
        return [.claim(slots)]
    }
}
