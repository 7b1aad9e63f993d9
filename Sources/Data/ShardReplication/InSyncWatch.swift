// Which replicas a primary counts as in sync (see "Replicas and failover" in
// ShardReplication/DESIGN.md), and which writes it may acknowledge.
//
// The in-sync set is in the log, and the primary proposes changes. Until it knows the result, it
// waits for the members of both the old and the new set: for a joining member already before the
// proposal, and for a leaving member until the log has removed it. So every acknowledged write is
// on every node that the log may list as in sync.

@_spi(Mutants) package import EmberCluster

/// The state of a linked replica, as its primary sees it.
package struct ReplicaProgress: Hashable, Sendable {
    package let member: InSyncMember
    /// Whether its first synchronisation has ended.
    package let isComplete: Bool
    /// The offset up to which it has executed the stream, and its disk has kept it.
    package let acknowledged: UInt64
    /// The age of the oldest effect that it has not acknowledged.
    package let lag: Duration
    /// The time since its last message.
    package let silence: Duration
    /// The end offset of the primary's replication stream when the replica's last message arrived.
    package let endWhenHeard: UInt64
}

/// When replicas join and leave the in-sync set. Each durability has its own values.
package struct InSyncSettings: Hashable, Sendable {
    /// A member that lags by more than this leaves the set. In `sync`, writes wait that long for
    /// it.
    package var lagLimit: Duration
    /// How long a member without a link stays in the set. In `async` the member may come back with
    /// all its data, and the leader must ask it if the primary restarts meanwhile. In `sync` writes
    /// wait for the member, so it gets only the time needed to reconnect. For its first link it
    /// gets ``lagLimit`` if that is longer, because it must first learn of its new primary.
    package var absenceLimit: Duration
    /// How long a replica that has recently left the set must keep its lag below ``joinLagLimit``
    /// before it rejoins. Otherwise a replica near the limit would join and leave with each report.
    package var joinDelay: Duration
    package var joinLagLimit = Duration.milliseconds(500)
    /// The lag that is allowed for a member whose acknowledgements keep advancing. During a burst
    /// of writes the lag is only the queue that the writers have built up, and they wait for it.
    package var burstLagLimit = Duration.zero

    /// The settings for asynchronous replication. No write waits for the in-sync set, which only
    /// decides who may be promoted.
    package static let async = InSyncSettings(
        lagLimit: .seconds(10), absenceLimit: .seconds(10), joinDelay: .seconds(1))
    /// The settings for synchronous replication. A stopped replica holds writes up for a second.
    /// Until another replica has joined the set, writes are stored on one node only, or refused.
    package static let sync = InSyncSettings(
        lagLimit: .seconds(1), absenceLimit: .milliseconds(150), joinDelay: .milliseconds(300),
        burstLagLimit: .seconds(10))
}

/// Decides which in-sync set a primary proposes, and up to which offset replies may leave.
///
/// Owner: the primary's `ShardMember`. Invariant: every member that the log may list is in
/// ``awaited``.
package struct InSyncWatch: Sendable {
    private struct Candidate {
        let member: InSyncMember
        /// Since when its lag has been below the limit for joining.
        let since: Instant
        /// Whether writes wait for it.
        var isAwaited = false
        /// The offset that the candidate must reach before it is proposed, because writes up to
        /// there may have been acknowledged without it.
        var needed: UInt64?
    }

    package private(set) var settings: InSyncSettings
    /// The in-sync set in the applied log, without the primary. Sorted.
    package private(set) var committed: [InSyncMember] = []
    /// Replicas that are about to shut down. They leave the set as soon as they disconnect, without
    /// a grace period.
    package var stopping: [InSyncMember] = []
    /// Extra lag that members are allowed, from ``ClusterSettings/stallAllowance``. In `sync`, a
    /// shard whose replicas have left the set refuses writes, which is worse than a slow reply.
    package var stallAllowance = Duration.zero
    /// Replicas that are impaired while this primary is not. Writes would wait for them, so each
    /// leaves the set once it holds a write up, and stays out for as long as it is listed here.
    package var impaired: [NodeID] = []
    /// Whether writes need a replica in sync. Impaired ones then count unless there is another.
    package var needsReplica = false
    /// The in-sync set that this primary wants the Raft log to record. Sorted.
    private var target: [InSyncMember] = []
    /// The last proposed set, while the outcome of the proposal is unknown.
    private var request: [InSyncMember]?
    /// Whether an earlier proposal with an unknown outcome may still be committed.
    private var isInDoubt = false
    /// How many proposals in a row the Raft log has refused.
    private var refusalCount = 0
    /// When the log may be asked again after a refusal. Nil until the next update.
    private var pauseEnd: Instant? = .zero
    private var isPaused = false
    /// The members of all proposed sets that may still be committed.
    private var asked: [InSyncMember] = []
    private var candidates: [Candidate] = []
    /// Since when members of the committed set have had no link.
    private var absent: [InSyncMember: Instant] = [:]
    /// For how long each member of the committed set had been silent when it last had a link.
    private var silences: [InSyncMember: Duration] = [:]
    /// The awaited members whose nodes have had a link to this primary.
    private var linked: [InSyncMember] = []
    /// The last acknowledged offset of each linked replica, and when it was first seen. The time is
    /// nil if the offset has not advanced on this link.
    private var advances: [InSyncMember: (offset: UInt64, at: Instant?)] = [:]
    /// When each member last failed the conditions for staying in the set. Entries older than
    /// ``flapWindow`` are removed.
    private var departures: [InSyncMember: Instant] = [:]
    /// The replicas that writes wait for: all that are in the in-sync set, or that a pending
    /// proposal may have added to it. A write is acknowledged only when all of them have it.
    package private(set) var awaited: [InSyncMember] = []
    /// The offset up to which all awaited members have the stream, so that replies may leave. It
    /// never decreases unless the settings change.
    package private(set) var released: UInt64 = 0

    /// A member that is not heard for so long leaves the set while a migration waits for it.
    private static let moveLimit = Duration.seconds(2)

    /// How long writes wait for a joining replica to replace the last member.
    private static let reliefLimit = Duration.seconds(2)

    /// An impaired member that lags by this much holds writes up. With a slow fsync that no reply
    /// waits for, it does not, and is still a useful copy.
    private static let impairedLagLimit = Duration.milliseconds(50)

    /// A process that returns to the set within this time is flapping, and must wait for
    /// ``InSyncSettings/joinDelay``.
    private static let flapWindow = Duration.seconds(10)

    /// The longest backoff after a refused proposal. Each attempt costs an entry of the log.
    private static let pauseMax = Duration.seconds(10)

    package init(_ settings: InSyncSettings) { self.settings = settings }

    /// Changes the durability. The members stay, but some may lack writes that were acknowledged.
    package mutating func change(to settings: InSyncSettings) {
        self.settings = settings
        released = 0
        candidates = []
        listAwaited()
    }

    // MARK: The log

    /// Updates the in-sync set from the applied Raft log. `committed` excludes the primary.
    package mutating func apply(_ committed: [InSyncMember]) {
        guard committed.sorted() != self.committed else { return }
        // Until the next update, there is no reason to propose another set.
        if target == self.committed { target = committed.sorted() }
        self.committed = committed.sorted()
        // The log may now accept a change that it has refused.
        refusalCount = 0
        pauseEnd = .zero
        isPaused = false
        listAwaited()
    }

    /// Returns the set to propose now; nil if the log has the right set, or a proposal is pending
    /// or backing off. The caller reports the outcome with ``answered(isDecided:)``.
    package mutating func takeRequest() -> [InSyncMember]? {
        guard request == nil, !isPaused, target != committed || isInDoubt else { return nil }
        request = target
        asked = Set(asked).union(target).sorted()
        listAwaited()
        return target
    }

    /// Reports the outcome of the last proposal.
    ///
    /// - Parameter isDecided: Whether the log has accepted or refused the proposal, and
    ///   ``apply(_:)`` was called with the result. Earlier proposals then cannot be committed.
    package mutating func answered(isDecided: Bool) {
        if isDecided, let request, request != committed {
            refusalCount += 1
            pauseEnd = nil
            isPaused = true
        }
        request = nil
        isInDoubt = !isDecided
        if isDecided { asked = [] }
        listAwaited()
    }

    // MARK: The links

    /// Whether the log has the right set, and all its members had a link at the last update.
    package var needsNoTicks: Bool {
        target == committed && awaited == committed && request == nil && !isInDoubt
            && candidates.isEmpty && absent.isEmpty
    }

    /// Recomputes the set to propose, and ``released``, from the progress of the replicas.
    ///
    /// - Parameters:
    ///   - end: The end of the stream. It must be read after all threads that release replies have
    ///     seen the last change of ``awaited``.
    ///   - isMoving: Whether a migration waits for the members. Silent ones then leave the set
    ///     after two seconds.
    package mutating func update(
        _ replicas: [ReplicaProgress], end: UInt64, isMoving: Bool = false, at now: Instant
    ) {
        let pauseEnd = pauseEnd ?? now.advanced(by: pause)
        self.pauseEnd = pauseEnd
        isPaused = now < pauseEnd
        noteLinks(replicas)
        noteAbsent(replicas, at: now)
        noteAdvances(replicas, at: now)
        // The members that an impaired replica may leave the writes to. It begins to join as soon
        // as the last of them fails, and not only when the log has removed that one.
        let present = committed.filter { member in
            replicas.contains { $0.member == member && isClose($0, settings.joinLagLimit) }
        }
        updateCandidates(replicas, beside: present, end: end, at: now)
        listAwaited()
        if awaited.isEmpty { released = max(released, end) }
        release { member in
            replicas.first { $0.member == member && $0.isComplete }?.acknowledged
        }
        let joining = candidates.filter { candidate in
            replicas.contains {
                $0.member == candidate.member && $0.acknowledged >= candidate.needed ?? .max
            }
        }.map(\.member)
        let absenceLimit =
            isMoving ? min(settings.absenceLimit, Self.moveLimit) : settings.absenceLimit
        // Members that are all late at once are probably executing one long command. Without them
        // that command would get no reply and all other writes an error, so they get more time.
        let areAllLate = needsReplica && committed.count > 1 && present.isEmpty
        let lagLimit = max(settings.lagLimit, areAllLate ? settings.burstLagLimit : .zero)
        var staying = committed.filter { member in
            // The replica has restarted, and its new process replaces the old one in the set.
            if joining.contains(where: { $0.node == member.node }) { return false }
            if let since = absent[member] {
                if stopping.contains(member), linked.contains(member) { return false }
                let first = linked.contains(member) ? .zero : min(settings.lagLimit, Self.moveLimit)
                // Silence before the link ended counts too. Otherwise a link that timed out would
                // give the member a second full timeout.
                let absence = since.duration(to: now)
                return absence < max(absenceLimit, first)
                    && absence + (silences[member] ?? .zero) < max(absenceLimit, settings.lagLimit)
            }
            guard let replica = replicas.first(where: { $0.member == member }) else { return false }
            let allowance = Self.transferTime(replica) + stallAllowance
            let keepsUp = isClose(replica, lagLimit, allowance: allowance)
            return (keepsUp || isAdvancing(replica, at: now))
                && (!isMoving || replica.silence <= Self.moveLimit + allowance)
        }
        let slow = replicas.filter {
            $0.lag >= Self.impairedLagLimit && isLeftOut($0.member, beside: present)
        }
        staying.removeAll { member in slow.contains { $0.member == member } }
        target = (staying + joining).sorted()
        if target.isEmpty, isAboutToBeRelieved(at: now) { target = committed }
        departures = departures.filter { $0.value.duration(to: now) < Self.flapWindow }
        for member in committed where !staying.contains(member) { departures[member] = now }
    }

    /// Remembers that these members have had a link. Call this when a connection closes,
    /// because a link may begin and end between two updates.
    package mutating func noteLinks(_ replicas: [ReplicaProgress]) {
        // The wait for a first link does not count towards the absence that follows that link.
        for replica in replicas where !linked.contains(replica.member) {
            absent[replica.member] = nil
        }
        let nodes = replicas.lazy.map(\.member.node)
        linked = awaited.filter { linked.contains($0) || nodes.contains($0.node) }
    }

    /// Advances ``released`` to the lowest offset that the awaited members have acknowledged.
    ///
    /// - Parameter acknowledged: Nil for a member without a link, or without a whole copy.
    package mutating func release(_ acknowledged: (InSyncMember) -> UInt64?) {
        guard var least = awaited.first.map({ acknowledged($0) ?? 0 }) else { return }
        for member in awaited.dropFirst() { least = min(least, acknowledged(member) ?? 0) }
        released = max(released, least)
    }

    /// The backoff before the next proposal. It doubles with each refusal.
    private var pause: Duration {
        min(.milliseconds(100) * (1 << min(refusalCount, 7)), Self.pauseMax)
    }

    private mutating func noteAbsent(_ replicas: [ReplicaProgress], at now: Instant) {
        let missing = committed.filter { member in !replicas.contains { $0.member == member } }
        absent = Dictionary(uniqueKeysWithValues: missing.map { ($0, absent[$0] ?? now) })
        silences = committed.reduce(into: [:]) { next, member in
            next[member] = replicas.first { $0.member == member }?.silence ?? silences[member]
        }
    }

    private mutating func noteAdvances(_ replicas: [ReplicaProgress], at now: Instant) {
        advances = replicas.reduce(into: [:]) { next, replica in
            let last = advances[replica.member] ?? (replica.acknowledged, nil)
            next[replica.member] =
                last.offset < replica.acknowledged ? (replica.acknowledged, now) : last
        }
    }

    private func isAdvancing(_ replica: ReplicaProgress, at now: Instant) -> Bool {
        guard replica.isComplete, replica.lag < settings.burstLagLimit,
            replica.silence <= settings.lagLimit, let last = advances[replica.member]?.at
        else { return false }
        return last.duration(to: now) <= settings.lagLimit
    }

    /// Whether writes need a replica, and one is about to join. The last member then stays until a
    /// single entry replaces it, so that writes wait for a moment instead of being refused.
    private func isAboutToBeRelieved(at now: Instant) -> Bool {
        needsReplica && candidates.contains { $0.since.duration(to: now) < Self.reliefLimit }
    }

    /// Whether the member is impaired, and the shard takes writes with these members without it.
    private func isLeftOut(_ member: InSyncMember, beside members: [InSyncMember]) -> Bool {
        if Mutant.slowReplicaAwaited.isPlanted { return false }
        return impaired.contains(member.node)
            && (!needsReplica || members.contains { !impaired.contains($0.node) })
    }

    private func isClose(
        _ replica: ReplicaProgress, _ limit: Duration, allowance: Duration = .zero
    ) -> Bool {
        let isRecent = max(replica.lag, replica.silence) <= limit + allowance
        if Mutant.unfinishedInSync.isPlanted { return isRecent }
        return replica.isComplete && isRecent
    }

    /// The extra time that a member gets for its unacknowledged bytes, at 16 MiB a second. A member
    /// acknowledges a large value only when it has all of it, and is silent while it executes it.
    /// Bytes written since its last message do not count, so that a stopped member gains no time.
    private static func transferTime(_ replica: ReplicaProgress) -> Duration {
        let end = max(replica.endWhenHeard, replica.acknowledged)
        return .milliseconds(Int64(clamping: (end - replica.acknowledged) / (16 << 10)))
    }

    private mutating func updateCandidates(
        _ replicas: [ReplicaProgress], beside present: [InSyncMember], end: UInt64, at now: Instant
    ) {
        let close = replicas.filter {
            !committed.contains($0.member) && isClose($0, settings.joinLagLimit)
                && !isLeftOut($0.member, beside: present)
        }
        candidates = close.map { replica in
            var candidate =
                candidates.first { $0.member == replica.member }
                ?? Candidate(member: replica.member, since: now)
            // Replies may have left without waiting for the candidate until the last update, so it
            // must catch up to the present end of the stream.
            if candidate.isAwaited, candidate.needed == nil { candidate.needed = end }
            let delay = departures[replica.member] == nil ? .zero : settings.joinDelay
            if candidate.since.duration(to: now) >= delay { candidate.isAwaited = true }
            return candidate
        }
    }

    private mutating func listAwaited() {
        let joining = candidates.lazy.filter(\.isAwaited).map(\.member)
        awaited = Set(committed).union(asked).union(joining).sorted()
    }

    /// Stops the process if the log may list a member that writes do not wait for.
    package func checkInvariants() {
        precondition(committed == committed.sorted(), "the committed set is not in order")
        for member in committed + (request ?? []) + asked {
            precondition(awaited.contains(member), "\(member) may be listed and is not awaited")
        }
    }
}

extension Replicator {
    /// The offset that a member has acknowledged; nil without a link, or without a complete copy.
    package func acknowledged(by member: InSyncMember) -> UInt64? {
        replicas.first { $0.isComplete && $0.member == member }?.acknowledged
    }

    /// The progress of all replicas. It decides which of them are in sync.
    package func progress(at now: Instant) -> [ReplicaProgress] {
        replicas.compactMap { link in
            link.member.map {
                ReplicaProgress(
                    member: $0, isComplete: link.isComplete, acknowledged: link.acknowledged,
                    lag: clock.lag(of: link.acknowledged, at: now),
                    silence: link.heard.duration(to: now), endWhenHeard: link.endWhenHeard)
            }
        }
    }
}
