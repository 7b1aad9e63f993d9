package import EmberCluster
import Keyspace

/// Compares a primary's store with its replicas, slot by slot. Each slot is compared at one offset
/// of the stream, so clients may write meanwhile.
package struct Verification: Sendable {
    /// The result for one replica.
    package struct Finding: Hashable, Sendable {
        package let node: NodeID
        /// Slots that have been compared.
        package fileprivate(set) var comparedCount = 0
        /// Slots whose keys, values or expiry times differ.
        package fileprivate(set) var different: [HashSlot] = []
        package fileprivate(set) var keyCount = 0
        /// Why the comparison ended early.
        package fileprivate(set) var failure: LinkEnd?
    }

    /// The maximum number of unanswered digest requests. Each costs the primary a walk over a slot,
    /// so they are not all sent at once.
    private static let windowLimit = 64
    /// How long an answer may take. A replica may have the effects of seconds to execute first.
    static let timeout = Duration.seconds(5)

    package let begun: Instant
    package private(set) var findings: [Finding]
    /// When the comparison last made progress. ``timeout`` is measured from then.
    private var heard: Instant
    /// The primary's own digests, by slot.
    private var digests: [SlotDigest] = []
    /// The primary's next digest, and when the replicas were asked for theirs.
    var pending: (digest: PendingDigest, since: Instant)?
    package private(set) var keyCount = 0
    /// The offset of the stream at which the primary computed its latest digest.
    package private(set) var offset: UInt64 = 0

    init(of replicas: [NodeID], at now: Instant) {
        begun = now
        heard = now
        findings = replicas.map { Finding(node: $0) }
    }

    /// Whether the comparison has finished or failed for every replica.
    package var isDone: Bool { !findings.contains { isOpen($0) } }

    func isOpen(for node: NodeID) -> Bool { findings.contains { $0.node == node && isOpen($0) } }

    private func isOpen(_ finding: Finding) -> Bool {
        finding.failure == nil && finding.comparedCount < HashSlot.count
    }

    /// The slot to ask for next; nil when answers must come first, or all slots are asked for.
    var nextSlot: HashSlot? {
        guard let slowest = findings.filter(isOpen).map(\.comparedCount).min(),
            digests.count < slowest + Self.windowLimit
        else { return nil }
        return HashSlot(digests.count)
    }

    /// Records the primary's finished ``pending`` digest. The timeout is extended by the time that
    /// the primary needed, because a large slot takes a replica just as long.
    mutating func expect(_ digest: SlotDigest, at now: Instant) {
        guard let pending = pending.take() else { return }
        digests.append(digest)
        keyCount += digest.keyCount
        offset = pending.digest.offset
        let time = pending.since.duration(to: now)
        if time > .zero { heard = max(heard, now.advanced(by: time)) }
    }

    /// Compares a replica's digest with the primary's. Answers come in the order of the slots.
    mutating func receive(
        _ digest: SlotDigest, of slot: HashSlot, from node: NodeID, at now: Instant
    ) {
        guard let index = findings.firstIndex(where: { $0.node == node }),
            isOpen(findings[index]), findings[index].comparedCount == slot.index,
            slot.index < digests.count
        else { return }
        heard = max(heard, now)
        findings[index].comparedCount += 1
        findings[index].keyCount += digest.keyCount
        let own = digests[slot.index]
        if digest != own, digest != .unknown, own != .unknown {
            findings[index].different.append(slot)
        }
    }

    /// Fails the slowest replicas, which hold up the others, if no answer has come within the
    /// timeout.
    mutating func loseSilent(at now: Instant) {
        let open = findings.filter(isOpen)
        guard pending == nil, let slowest = open.map(\.comparedCount).min(),
            heard.duration(to: now) >= Self.timeout
        else { return }
        for finding in open where finding.comparedCount == slowest {
            lose(finding.node, .silent(Self.timeout))
        }
        heard = now
    }

    mutating func lose(_ node: NodeID, _ reason: LinkEnd) {
        guard let index = findings.firstIndex(where: { $0.node == node }), isOpen(findings[index])
        else { return }
        findings[index].failure = reason
    }
}
