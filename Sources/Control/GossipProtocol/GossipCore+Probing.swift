@_spi(Mutants) public import EmberCluster

/// The probes that detect failures (SWIM, 3.1 and 4.3; Lifeguard, IV-A). In each period, one member
/// is pinged directly, then through other members (the *helpers*) and over TCP. It becomes suspect
/// if nothing comes back.
extension GossipCore {
    ///     off ──▶ idle ──▶ direct ──▶ indirect
    ///              ▲─ ack ───┘           │
    ///              ▲─ ack, or accuse ────┘
    enum Probing: Sendable {
        /// The node does not probe, because it is alone or leaving.
        case off
        /// Waiting for the next probe to begin. After an answered probe, the next one may begin a
        /// little late.
        case idle(until: Instant, mayWait: Bool = false)
        case direct(Probe)
        case indirect(Probe)
    }

    struct Probe: Sendable {
        let target: NodeID
        /// The target's process and incarnation number when the probe began. A failed probe accuses
        /// only that incarnation, so it has no effect if the target has announced a higher one
        /// meanwhile.
        let standing: MemberStanding
        let sequence: UInt64
        let sentAt: Instant
        let timeoutAt: Instant
        var endsAt: Instant
        /// The pause between the end of this probe and the next one, if it is answered directly.
        var restNanoseconds: Int64 = 0
        var helpers: [NodeID] = []
        var nackers: [NodeID] = []
    }

    /// An indirect probe that this node makes as a helper for another node.
    struct Relay: Sendable {
        let requester: NodeID
        let requesterSequence: UInt64
        let target: NodeID
        /// The sequence number of this node's own ping to the target.
        let sequence: UInt64
        /// When to send the requester a nack, which says that the target has not answered yet; nil
        /// once it has been sent, or if Lifeguard is off.
        var nackAt: Instant?
        let endsAt: Instant

        var deadline: Instant { nackAt ?? endsAt }
    }

    func probeDeadline(leeway: Duration) -> Instant? {
        switch probing {
        case .off: nil
        case .idle(let until, let mayWait): mayWait ? until.advanced(by: leeway) : until
        case .direct(let probe): probe.timeoutAt
        case .indirect(let probe): probe.endsAt
        }
    }

    // MARK: Inputs

    /// Probes this member next, at once if no probe is under way. Use it for outside evidence, such
    /// as a refused connection. That speeds up a suspicion, but does not replace the probe.
    public mutating func hurryProbe(of id: NodeID, at now: Instant) {
        guard let position = members.position(of: id), members[position].health.isPresent else {
            return
        }
        moveToFront(position)
        if case .idle = probing { probing = .idle(until: now) }
    }

    /// A packet to this member could not be sent. If it was the ping of a probe, the indirect
    /// probes and the stream ping start at once.
    public mutating func sendFailed(to target: NodeID, at now: Instant) {
        guard case .direct(let probe) = probing, probe.target == target else { return }
        askHelpers(probe, at: now)
    }

    /// Reports that `target` has answered the TCP ping that
    /// ``GossipAction/streamPing(_:sequence:)`` asked for.
    public mutating func streamPingAnswered(
        by target: NodeID, sequence: UInt64, at now: Instant
    ) {
        if let reconnect, reconnect.sequence == sequence, reconnect.target == target {
            self.reconnect = nil
            return requestSync(with: target)
        }
        guard case .indirect(let probe) = probing, probe.sequence == sequence,
            probe.target == target
        else { return }
        counters.probesAckedByStream += 1
        concludeProbe(probe, by: .stream, at: now)
    }

    mutating func receivePing(
        _ sequence: UInt64, target: NodeID, from sender: NodeID, isOfThisBoot: Bool
    ) {
        guard target == selfID else {
            // Meant for another process that used this address.
            counters.packetsIgnored += 1
            return
        }
        let owed = isOfThisBoot ? nil : members.position(of: sender).map { lastKnown(at: $0) }
        send(.ack(sequence: sequence), to: sender, owing: owed)
    }

    mutating func receivePingRequest(
        _ sequence: UInt64, target: NodeID, from requester: NodeID, at now: Instant
    ) {
        guard target != selfID else { return send(.ack(sequence: sequence), to: requester) }
        guard members.contains(target) else {
            return send(.nack(sequence: sequence), to: requester)
        }
        let isRepeated = relays.contains {
            $0.requester == requester && $0.requesterSequence == sequence
        }
        guard !isRepeated, relays.count < settings.relayLimit else {
            counters.packetsIgnored += 1
            return
        }
        let relay = Relay(
            requester: requester, requesterSequence: sequence, target: target,
            sequence: nextSequence(),
            nackAt: settings.usesLifeguard ? now.after(timing.nackDelay) : nil,
            endsAt: now.after(timing.relayDuration))
        relays.append(relay)
        send(.ping(sequence: relay.sequence, target: target), to: target)
    }

    mutating func receiveAck(_ acked: UInt64, from sender: NodeID, at now: Instant) {
        if let probe = probeUnderWay, probe.sequence == acked {
            guard sender == probe.target || probe.helpers.contains(sender) else {
                counters.packetsIgnored += 1
                return
            }
            let isDirect = sender == probe.target
            if !isDirect { counters.probesAckedByHelper += 1 }
            concludeProbe(probe, by: isDirect ? .direct : .helper, at: now)
        } else if let index = relays.firstIndex(where: {
            $0.sequence == acked && $0.target == sender
        }) {
            // Pass the ack on even after a nack, because a late ack still shows that the target is
            // alive.
            let relay = relays.remove(at: index)
            send(.ack(sequence: relay.requesterSequence), to: relay.requester)
        } else if let reconnect, reconnect.sequence == acked, reconnect.target == sender {
            self.reconnect = nil
            requestSync(with: sender)
        } else {
            // The ack is late, a duplicate, or for a probe that was cancelled.
            counters.packetsIgnored += 1
        }
    }

    mutating func receiveNack(_ nacked: UInt64, from sender: NodeID) {
        guard case .indirect(var probe) = probing, probe.sequence == nacked,
            probe.helpers.contains(sender), !probe.nackers.contains(sender)
        else {
            counters.packetsIgnored += 1
            return
        }
        probe.nackers.append(sender)
        probing = .indirect(probe)
    }

    // MARK: The course of a probe

    mutating func advanceProbing(at now: Instant, wallClock: Int64?) {
        switch probing {
        case .off: break
        case .idle(let until, let wasAnswered):
            guard until <= now else { return }
            beginProbe(ofRound: wasAnswered ? wallClock.flatMap(roundTarget) : nil, at: now)
        case .direct(let probe):
            if probe.timeoutAt <= now { askHelpers(probe, at: now) }
        case .indirect(let probe):
            if probe.endsAt <= now {
                failProbe(probe, at: now)
                beginProbe(ofRound: nil, at: now)
            }
        }
    }

    private mutating func beginProbe(ofRound roundTarget: Int?, at now: Instant) {
        let endsAt = now.after(timing.probeInterval * Int64(healthScore + 1))
        guard let position = roundTarget ?? nextProbeTarget() else {
            probing = .idle(until: endsAt)
            return
        }
        let target = members.id(at: position)
        var probe = Probe(
            target: target, standing: members[position].standing, sequence: nextSequence(),
            sentAt: now, timeoutAt: now.after(timing.probeTimeout), endsAt: endsAt)
        if roundTarget != nil { probe.restNanoseconds = timing.round - timing.probeInterval }
        probing = .direct(probe)
        counters.probesSent += 1
        send(.ping(sequence: probe.sequence, target: target), to: target)
    }

    private mutating func askHelpers(_ timedOut: Probe, at now: Instant) {
        var probe = timedOut
        let helpers = pickMembers(
            settings.indirectProbeCount, except: members.position(of: timedOut.target)
        ) { $0.health == .alive }
        probe.helpers = helpers.map { members.id(at: $0) }
        // Give the helpers their full time, even if this tick is a little late.
        let helpersNeed = timing.probeInterval - timing.probeTimeout
        probe.endsAt = max(probe.endsAt, now.after(helpersNeed))
        probing = .indirect(probe)
        for helper in probe.helpers {
            send(.pingRequest(sequence: probe.sequence, target: probe.target), to: helper)
        }
        if settings.usesStreamPing { emit(.streamPing(probe.target, sequence: probe.sequence)) }
    }

    private mutating func concludeProbe(_ probe: Probe, by path: ProbePath, at now: Instant) {
        counters.probesAcked += 1
        adjustHealthScore(by: -1)
        let rest = path == .direct ? probe.restNanoseconds : 0
        probing = .idle(until: probe.endsAt.after(rest), mayWait: true)
        guard let position = members.position(of: probe.target) else { return }
        members.noteAnswer(at: position, by: path)
        if path == .direct {
            let roundTrip = now.nanoseconds - probe.sentAt.nanoseconds
            members.noteRoundTrip(at: position, nanoseconds: roundTrip)
        }
        if path == .stream {
            noteStreamOnly(position, at: now)
        } else if !streamOnly.isEmpty {
            streamOnly[probe.target] = nil
        }
    }

    /// Reports a member that several probes in a row have reached only over TCP, which suggests
    /// that UDP is blocked. It is reported once, until a datagram gets through again. A member that
    /// has just joined or returned gets a grace period, because it may still be busy.
    private mutating func noteStreamOnly(_ position: Int, at now: Instant) {
        let id = members.id(at: position)
        let graceEnd = members[position].since.advanced(by: Self.datagramsLostGrace)
        guard graceEnd <= now else { return }
        var member = streamOnly[id] ?? StreamOnly(id: id)
        member.probes += 1
        streamOnly[id] = member
        if member.probes == Self.datagramsLostProbeCount { emit(.datagramsLost(id)) }
    }

    /// UDP to a member counts as blocked after this many probes in a row were answered only over
    /// TCP. Ordinary packet loss of 1 % makes about 2 % of the pings fail, so three in a row are
    /// unlikely to be chance.
    static let datagramsLostProbeCount = 3
    static let datagramsLostGrace = Duration.seconds(10)

    /// Marks the target of a failed probe as suspect. Each helper that has not even sent a *nack*
    /// ("no answer yet") suggests that this node's own network is at fault, and adds one to its
    /// local health score. The Lifeguard paper also adds one for the failure itself, but we follow
    /// HashiCorp's memberlist, which does not.
    private mutating func failProbe(_ probe: Probe, at now: Instant) {
        counters.probesFailed += 1
        let missed = probe.helpers.count - probe.nackers.count
        counters.nacksMissed += UInt64(missed)
        adjustHealthScore(by: probe.helpers.isEmpty ? 1 : missed)
        probing = .idle(until: now)
        if Mutant.silenceTolerated.isPlanted { return }
        let accusation = GossipRumor(
            subject: probe.target, boot: probe.standing.boot,
            incarnation: probe.standing.incarnation, claim: .suspect(accuser: selfID))
        apply(accusation, from: selfID, at: now)
    }

    mutating func advanceRelays(at now: Instant) {
        guard relays.contains(where: { $0.deadline <= now }) else { return }
        for index in relays.indices {
            guard let nackAt = relays[index].nackAt, nackAt <= now else { continue }
            relays[index].nackAt = nil
            send(.nack(sequence: relays[index].requesterSequence), to: relays[index].requester)
        }
        relays.removeAll { $0.endsAt <= now }
    }

    /// Cancels the probe under way, if any, without accusing its target. The next probe begins at
    /// once.
    mutating func voidProbe(at now: Instant) {
        switch probing {
        case .direct, .indirect: probing = .idle(until: now)
        case .off, .idle: break
        }
    }

    mutating func abandonProbe(of id: NodeID, at now: Instant) {
        if probeUnderWay?.target == id { voidProbe(at: now) }
    }

    private var probeUnderWay: Probe? {
        switch probing {
        case .direct(let probe), .indirect(let probe): probe
        case .off, .idle: nil
        }
    }

    mutating func nextSequence() -> UInt64 {
        sequence &+= 1
        return sequence
    }

    // MARK: The order of probes

    /// Above this number of members, probes follow rounds. In a small cluster, the shuffled orders
    /// reach each member regularly enough.
    private static let smallClusterLimit = 32

    /// The member to probe in the present round; nil if the shuffled order applies.
    ///
    /// If all members choose independently, a failed one waits one probe interval for its next ping
    /// on average, and sometimes five. In a round, all members probe at the same distance in the
    /// list, so each gets exactly one ping. It then waits 7/12 of a round on average, and at most
    /// two. So rounds of one and a half intervals find a failure sooner, with fewer packets. Any
    /// suspicion ends them, because it needs confirmations quickly.
    private func roundTarget(wallClock: Int64) -> Int? {
        guard memberCount > Self.smallClusterLimit, suspicions.isEmpty, healthScore == 0,
            let own = members.selfPosition
        else { return nil }
        let round = wallClock / (timing.round / 1_000_000)
        var shared = SplitMix64(seed: UInt64(truncatingIfNeeded: round))
        let distance = 1 + Int(shared.next() % UInt64(members.count))
        let position = (own + distance) % memberCount
        return members[position].health.isPresent ? position : nil
    }

    /// Returns the next alive or suspect member in the shuffled probe order, so that each is probed
    /// once before any is probed twice.
    private mutating func nextProbeTarget() -> Int? {
        for _ in probeOrder.indices {
            if probePosition >= probeOrder.count {
                probeOrder.shuffle(using: &generator)
                probePosition = 0
            }
            let position = Int(probeOrder[probePosition])
            probePosition += 1
            if members[position].health.isPresent { return position }
        }
        return nil
    }

    /// Updates the probe order after the member list has changed. New members are inserted at
    /// random positions.
    mutating func moveProbeOrder(_ moves: [Int?]) {
        var isKept = [Bool](repeating: false, count: members.records.count)
        var walked = 0
        var order: [Int32] = []
        order.reserveCapacity(members.count)
        for (index, old) in probeOrder.enumerated() {
            guard let position = moves[Int(old)] else { continue }
            isKept[position] = true
            order.append(Int32(position))
            if index < probePosition { walked += 1 }
        }
        probeOrder = order
        probePosition = walked
        let added = members.positions.filter { !isKept[$0] }
        if probeOrder.isEmpty {
            probeOrder = added.map { Int32($0) }
            probeOrder.shuffle(using: &generator)
        } else {
            for position in added { insertIntoProbeOrder(position) }
        }
    }

    private mutating func insertIntoProbeOrder(_ position: Int) {
        let turn = Int.random(in: 0...probeOrder.count, using: &generator)
        probeOrder.insert(Int32(position), at: turn)
        if turn < probePosition { probePosition += 1 }
    }

    private mutating func moveToFront(_ position: Int) {
        guard let turn = probeOrder.firstIndex(of: Int32(position)) else { return }
        probeOrder.remove(at: turn)
        if turn < probePosition { probePosition -= 1 }
        probeOrder.insert(Int32(position), at: probePosition)
    }
}
