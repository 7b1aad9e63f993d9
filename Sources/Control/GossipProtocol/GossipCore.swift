@_spi(Mutants) public import EmberCluster

/// The failure detector of one node: SWIM (Das, Gupta, Motivala, 2002) with the parts of Lifeguard
/// (Dadgar, Phillips, Currey, 2017): dynamic suspicion, local health, buddy messages, nacks.
///
/// A value without sockets, clocks or threads. Inputs carry the instant at which they happened;
/// actions gather in order and are drained by the owner, who calls ``tick(at:)`` no later than
/// ``nextDeadline``, which any input may have changed:
///
///     core.receive(packet, at: now)
///     for action in core.drainActions() { carryOut(action) }
///     wake(at: core.nextDeadline)
///
/// The list of members comes from the log through ``setMembers(_:at:)``, and never from gossip;
/// rumors about unlisted nodes are only kept for later. The detector's verdicts are accusations:
/// they may start a failover, but they prove nothing.
public struct GossipCore: Sendable {
    /// This node. It need not be in the list of members.
    public let selfID: NodeID
    /// The address that this node announces.
    public let address: NodeAddress
    /// The settings in force. Only ``setProbing(interval:timeout:)`` changes them.
    public private(set) var settings: GossipSettings
    /// Identifies this run of the node's process, and increases with each restart. Only
    /// ``adopt(boot:at:)`` changes it.
    public internal(set) var boot: Boot
    /// This node's incarnation. It rises whenever the node refutes an accusation.
    public internal(set) var incarnation = Incarnation.zero
    /// How much this node doubts its own responsiveness (Lifeguard's local health score). 0 means
    /// healthy, and each point adds one probe interval to the time between probes.
    public internal(set) var healthScore = 0
    /// Totals for metrics. Pass them to the next `GossipCore` of this process, so that the metrics
    /// never decrease.
    public internal(set) var counters: GossipCounters

    var members: MemberTable
    /// The newest *alive* rumor about each node that is not listed yet.
    var candidates = OrderedTable<Candidate>()
    /// Exactly one suspicion for each suspect member.
    var suspicions = SuspicionTable()
    /// Members whose last probes were answered over a stream only.
    var streamOnly = OrderedTable<StreamOnly>()
    var rumors: RumorQueue
    var presence = Presence.member
    var topology = TopologyNews()
    var bootHeard: Boot
    var generator: SplitMix64
    private(set) var timing: GossipTiming
    /// How often a rumor is sent, given the present number of members.
    private(set) var transmissionLimit = 1
    private var actions: [GossipAction] = []

    // Probing.
    var probing = Probing.off
    /// A permutation of the members' positions, walked from `probePosition` and reshuffled at its
    /// end.
    var probeOrder: [Int32] = []
    var probePosition = 0
    var sequence: UInt64
    var relays: [Relay] = []

    // Timers; nil while there is nothing to wait for.
    var gossipAt: Instant?
    var gossipedAt: Instant?
    var firstSync: FirstSync?
    var syncAt: Instant?
    var reconnectAt: Instant?
    var reconnect: Reconnect?

    /// Creates the machine of a node that is alone. It does nothing until ``setMembers(_:at:)``
    /// lists others.
    ///
    /// - Parameters:
    ///   - selfID: This node.
    ///   - boot: Counted up on disk at every start. Its epoch must be at least 1.
    ///   - address: Where the others reach this node.
    ///   - settings: ``GossipSettings/problems`` must be empty, or the process ends.
    ///   - counters: Totals of the previous machine in the same process, which this one replaces.
    ///   - generator: Seeds the machine's own generator, and is not kept.
    public init(
        selfID: NodeID, boot: Boot, address: NodeAddress,
        settings: GossipSettings = .lan, counters: GossipCounters = GossipCounters(),
        using generator: inout some RandomNumberGenerator
    ) {
        precondition(boot.epoch >= 1, "boot epoch 0 means not heard of")
        settings.checkInvariants()
        self.selfID = selfID
        self.boot = boot
        self.address = address
        self.settings = settings
        self.counters = counters
        timing = GossipTiming(settings)
        bootHeard = boot
        members = MemberTable(selfID: selfID)
        rumors = RumorQueue(countLimit: settings.rumorQueueLimit)
        self.generator = SplitMix64(seed: generator.next())
        // Start at a random number, so that acks to a previous process do not match. The shift
        // keeps it far from overflow.
        sequence = self.generator.next() >> 8
    }

    // MARK: Inputs

    /// Handles a packet from a peer. Authenticating the sender is up to the owner.
    public mutating func receive(_ packet: GossipPacket, at now: Instant) {
        counters.packetsReceived += 1
        guard packet.sender != selfID else {
            counters.packetsIgnored += 1
            noteOwnBoot(packet.boot)
            return
        }
        noteTopologyHint(packet.topologyHint, from: packet.sender, at: now)
        if !packet.rumors.isEmpty { applyAll(packet.rumors, from: packet.sender, at: now) }
        let isOfThisBoot = noteSender(packet.sender, boot: packet.boot, at: now)
        receive(packet.body, from: packet.sender, isOfThisBoot: isOfThisBoot, at: now)
    }

    private mutating func applyAll(
        _ heard: [GossipRumor], from sender: NodeID, at now: Instant
    ) {
        // Apply the *alive* rumors first, as memberlist does, because they may refute accusations
        // in the same packet.
        for rumor in heard where rumor.health == .alive { apply(rumor, from: sender, at: now) }
        for rumor in heard where rumor.health != .alive { apply(rumor, from: sender, at: now) }
    }

    private mutating func receive(
        _ body: GossipPacket.Body, from sender: NodeID, isOfThisBoot: Bool, at now: Instant
    ) {
        switch body {
        case .ping(let sequence, let target):
            // Answer even a process that has been replaced by a later one, so that it learns from
            // the answer that it is outdated.
            receivePing(sequence, target: target, from: sender, isOfThisBoot: isOfThisBoot)
        case .pingRequest(let sequence, let target):
            receivePingRequest(sequence, target: target, from: sender, at: now)
        case .ack(let sequence):
            guard isOfThisBoot else {
                counters.packetsIgnored += 1
                return
            }
            receiveAck(sequence, from: sender, at: now)
        case .nack(let sequence):
            receiveNack(sequence, from: sender)
        case .gossip:
            break
        }
    }

    /// Does whatever is due. Ticks too early or too many are harmless.
    ///
    /// A tick that comes more than two probe intervals after ``nextDeadline`` shows that this
    /// process was stalled. Probes and suspicions then do not time out, because their answers may
    /// be waiting unread in the socket.
    public mutating func tick(at now: Instant) { tick(at: now, wallClock: nil) }

    /// Does whatever is due, and lets the members of a large, quiet cluster probe in rounds.
    ///
    /// - Parameter wallClock: Milliseconds since 1970. A wrong clock only delays a detection a
    /// little.
    package mutating func tick(at now: Instant, wallClock: Int64?) {
        let deadline = nextDeadline
        guard deadline <= now else { return }
        // The stall that begins a slowdown must still count for the probes that are under way.
        let isLate = deadline.after(timing.probeInterval / Int64(slowdown) * 2) < now
        if isLate, settings.usesLifeguard { recoverFromStall(at: now) }
        advanceProbing(at: now, wallClock: wallClock)
        advanceRelays(at: now)
        expireSuspicions(at: now)
        gossipIfDue(at: now)
        syncIfDue(at: now)
        reconnectIfDue(at: now)
        advanceLeave(at: now)
    }

    /// Changes the interval and timeout of probes. A probe or a suspicion that has begun keeps its
    /// deadline.
    ///
    /// ``GossipSettings/problems`` must stay empty, or the process ends.
    public mutating func setProbing(interval: Duration, timeout: Duration) {
        settings.probeInterval = interval
        settings.probeTimeout = timeout
        settings.checkInvariants()
        timing = GossipTiming(settings, slowdown: slowdown)
    }

    /// Probes and rumors are this many times less frequent than the settings say, and new
    /// suspicions last that much longer. It is for a node that lacks processor time.
    package var slowdown: Int {
        get { timing.slowdown }
        set { timing = GossipTiming(settings, slowdown: newValue) }
    }

    /// Sets the list of members, which may or may not include this node. The state of remaining
    /// members is kept, and that of removed ones is forgotten. Call this whenever the cluster's
    /// node table changes.
    public mutating func setMembers(
        _ listed: [(id: NodeID, address: NodeAddress)], at now: Instant
    ) {
        setMembers(MemberDirectory(listed), at: now)
    }

    /// Sets the list of members from a prepared directory, which the nodes of a simulation can
    /// share to save memory.
    package mutating func setMembers(_ directory: MemberDirectory, at now: Instant) {
        guard directory != members.directory else { return }
        let wasAlone = members.isEmpty
        let old = members
        let moves = members.list(directory, at: now)
        transmissionLimit = GossipFormulae.transmissionLimit(
            multiplier: settings.retransmitMultiplier, memberCount: memberCount)
        moveProbeOrder(moves)
        for position in old.positions where moves[position] == nil {
            forget(old.id(at: position), at: now)
        }
        dropKnownCandidates()
        if members.isEmpty {
            stopTimers()
        } else if wasAlone {
            startTimers(at: now)
        }
    }

    /// Assumes that every member is alive with this boot and has heard of this node, as in a
    /// cluster that has been stable for hours. Simulations of large clusters use this to skip their
    /// first minute, which would cost more than the rest of the run.
    package mutating func assumeAcquainted(boot: Boot, at now: Instant) {
        precondition(boot.epoch >= 1, "boot epoch 0 means not heard of")
        for position in members.positions where members[position].boot == 0 {
            let standing = MemberStanding(
                boot: boot, incarnation: .zero, health: .alive)
            members.set(standing, at: position, since: now, deathAccuser: nil)
            members.setHeardAddress(members.listedAddress(at: position), at: position)
        }
        rumors.removeAll()
        firstSync = nil
        restIfDisseminated()
    }

    /// Sets the revision and hash of this node's topology, which every packet carries. A higher
    /// revision starts a round of gossip, so that other nodes soon notice that they are behind.
    public mutating func setTopologyHint(_ hint: TopologyHint, at now: Instant) {
        guard topology.set(hint), !members.isEmpty, presence == .member else { return }
        topology.spread(on: transmissionLimit)
        scheduleGossip(at: now)
    }

    /// Raises this node's boot epoch (its restart counter) after
    /// ``GossipAction/bootSuperseded(by:)``. The caller passes one more than the epoch that was
    /// heard, and must have stored it on disk.
    public mutating func adopt(boot: Boot, at now: Instant) {
        precondition(boot > self.boot, "boot epoch \(boot) <= \(self.boot)")
        self.boot = boot
        bootHeard = max(bootHeard, boot)
        incarnation = .zero
        announceSelf(at: now)
    }

    /// Returns the actions gathered since the last call, in the order in which they arose.
    public mutating func drainActions() -> [GossipAction] {
        defer { actions = [] }
        return actions
    }

    /// Like ``drainActions()``, but appends to an array that the caller empties and passes again.
    /// So nothing is allocated once both arrays have grown.
    ///
    /// - Returns: ``nextDeadline``, because reading that property through a reference would copy
    ///   the whole machine.
    public mutating func drainActions(into batch: inout [GossipAction]) -> Instant {
        if batch.isEmpty {
            swap(&actions, &batch)
        } else {
            batch += actions
            actions.removeAll(keepingCapacity: true)
        }
        return nextDeadline
    }

    /// Whether any actions are waiting for ``drainActions()``.
    public var hasActions: Bool { !actions.isEmpty }

    mutating func emit(_ action: GossipAction) {
        actions.append(action)
    }

    // MARK: Membership

    /// Applies the remembered rumors about nodes that have now been listed, and forgets these
    /// rumors.
    private mutating func dropKnownCandidates() {
        for candidate in candidates.elements {
            guard let position = members.position(of: candidate.id) else { continue }
            candidates[candidate.id] = nil
            guard candidate.rumor.standing > members[position].standing else { continue }
            members.set(
                candidate.rumor.standing, at: position, since: nil, deathAccuser: nil)
            if case .alive(let heard) = candidate.rumor.claim {
                members.setHeardAddress(heard, at: position)
            }
        }
    }

    private mutating func forget(_ id: NodeID, at now: Instant) {
        suspicions[id] = nil
        streamOnly[id] = nil
        rumors.remove(about: id)
        restIfDisseminated()
        relays.removeAll { $0.target == id || $0.requester == id }
        abandonProbe(of: id, at: now)
        if reconnect?.target == id { reconnect = nil }
    }

    private mutating func startTimers(at now: Instant) {
        guard presence == .member else { return }
        // Start at a random phase, so that nodes that were started together do not probe at the
        // same time.
        probing = .idle(until: now.advanced(by: randomDelay(below: settings.probeInterval)))
        firstSync = FirstSync(at: now)
        syncAt = now.advanced(by: randomDelay(below: syncPeriod))
        announceSelf(at: now)
    }

    private mutating func stopTimers() {
        probing = .off
        rumors.removeAll()
        relays.removeAll()
        topology.stopSpreading()
        gossipAt = nil
        firstSync = nil
        syncAt = nil
        reconnectAt = nil
        reconnect = nil
    }

    // MARK: Late ticks

    private mutating func recoverFromStall(at now: Instant) {
        if Mutant.lateTickCounts.isPlanted { return }
        counters.stalls += 1
        adjustHealthScore(by: 1)
        voidProbe(at: now)
        relays.removeAll()
        suspicions.restart(at: now)
    }

    mutating func adjustHealthScore(by change: Int) {
        guard settings.usesLifeguard else { return }
        healthScore = min(max(0, healthScore + change), settings.healthScoreLimit - 1)
    }

    // MARK: Chance

    mutating func randomDelay(below limit: Duration) -> Duration {
        .nanoseconds(Int64.random(in: 0..<max(1, limit.wholeNanoseconds), using: &generator))
    }

    /// The positions of up to `count` different members that qualify, each as likely as any other.
    mutating func pickMembers(
        _ count: Int, except excluded: Int? = nil, where qualifies: (MemberRecord) -> Bool
    ) -> [Int] {
        guard count > 0, !members.isEmpty else { return [] }
        var picked: [Int] = []
        func take(_ position: Int) {
            guard position != members.selfPosition, position != excluded,
                !picked.contains(position), qualifies(members[position])
            else { return }
            picked.append(position)
        }
        let all = members.records.count
        if all > 8 * count {
            // In a large cluster nearly all members qualify, so a few random draws usually find
            // enough.
            for _ in 0..<(4 * count) where picked.count < count {
                take(Int.random(in: 0..<all, using: &generator))
            }
        }
        if picked.count == count { return picked }
        var positions = Array(0..<all)
        for index in positions.indices where picked.count < count {
            // One step of Fisher and Yates' shuffle.
            positions.swapAt(index, Int.random(in: index..<all, using: &generator))
            take(positions[index])
        }
        return picked
    }
}

extension GossipCore {
    /// A node that is rumored to be alive, but that the log does not list yet.
    struct Candidate: Identifiable, Sendable {
        let rumor: GossipRumor
        var id: NodeID { rumor.subject }
    }

    /// A member whose last probes were answered only over TCP, so that UDP to it seems blocked.
    struct StreamOnly: Identifiable, Sendable {
        let id: NodeID
        var probes = 0
    }
}
