@_spi(Mutants) import EmberCluster

/// Spreads the revision and hash of this node's topology (its *hint*), and decides when another
/// node's hint shows a newer or conflicting topology that must be reported.
struct TopologyNews: Sendable {
    private(set) var hint = TopologyHint.none
    /// How many more packets must carry the hint before it no longer counts as news.
    private(set) var transmissionsLeft = 0
    private var reported: (revision: Revision, at: Instant)?

    /// Replaces this node's hint.
    ///
    /// - Returns: Whether the new hint has a higher revision than the last one.
    mutating func set(_ new: TopologyHint) -> Bool {
        defer { hint = new }
        return new.revision > hint.revision
    }

    mutating func spread(on packetCount: Int) { transmissionsLeft = packetCount }

    mutating func sent() { transmissionsLeft = max(0, transmissionsLeft - 1) }

    mutating func stopSpreading() { transmissionsLeft = 0 }

    /// Compares another node's hint with this node's.
    ///
    /// - Returns: Whether the hint must be reported now, because it is newer or has another hash.
    mutating func heard(_ other: TopologyHint, at now: Instant) -> Bool {
        let isDifferent = other.revision == hint.revision && other.hash != hint.hash
        guard other != .none, other.revision > hint.revision || isDifferent else { return false }
        if let reported, other.revision <= reported.revision,
            now < reported.at.advanced(by: .seconds(1))
        {
            return false
        }
        reported = (other.revision, now)
        return true
    }
}

/// Dissemination (SWIM, 4.1): news is piggybacked on every outgoing packet, and is also sent in
/// dedicated rounds of gossip for as long as there is any.
extension GossipCore {
    /// Queues a rumor for the other members, and schedules a round of gossip as soon as the gossip
    /// interval allows.
    mutating func enqueue(_ rumor: GossipRumor, at now: Instant) {
        guard !members.isEmpty else { return }
        counters.rumorsDropped += UInt64(rumors.add(rumor))
        scheduleGossip(at: now)
    }

    mutating func scheduleGossip(at now: Instant) {
        guard gossipAt == nil else { return }
        let earliest = gossipedAt?.after(timing.gossipInterval) ?? now
        gossipAt = max(now, earliest)
    }

    /// Stops the gossip timer once all rumors have been sent often enough.
    mutating func restIfDisseminated() {
        if !hasNews { gossipAt = nil }
    }

    /// Whether there are rumors to send, or a topology that others may not have heard of.
    var hasNews: Bool { !rumors.isEmpty || topology.transmissionsLeft > 0 }

    /// Sends one packet, filled with rumors. A packet to a suspect or dead member begins with the
    /// accusation against that member, however often it was sent before, because the member must
    /// learn of it to refute it (Lifeguard, IV-C).
    mutating func send(
        _ body: GossipPacket.Body, to receiver: NodeID, owing owed: GossipRumor? = nil
    ) {
        let opening = owed ?? (settings.usesLifeguard ? accusation(of: receiver) : nil)
        var packet = GossipPacket(
            sender: selfID, boot: boot, topologyHint: topology.hint, body: body,
            rumors: [])
        if opening != nil || !rumors.isEmpty { fill(&packet, behind: opening) }
        topology.sent()
        restIfDisseminated()
        counters.packetsSent += 1
        emit(.send(packet, to: receiver))
    }

    private mutating func fill(_ packet: inout GossipPacket, behind opening: GossipRumor?) {
        var byteBudget = settings.packetByteLimit - GossipPacket.headerByteCountMax
        if let opening {
            packet.rumors.append(opening)
            byteBudget -= opening.byteCountMax
        }
        packet.rumors += rumors.take(
            byteBudget: byteBudget, countMax: GossipPacket.rumorCountLimit - packet.rumors.count,
            transmissionLimit: transmissionLimit, except: opening)
    }

    /// Sends one round of gossip to random members. Recently dead members are included, because
    /// they may still be alive.
    mutating func gossipIfDue(at now: Instant) {
        guard let due = gossipAt, due <= now else { return }
        let window = timing.gossipToDead
        let peers = pickMembers(settings.gossipFanout) {
            $0.health.isPresent || $0.health == .dead && now < $0.since.after(window)
        }
        // Drop the news if no peer is left to send it to. Members that come back get it through a
        // full state exchange (push/pull).
        if peers.isEmpty {
            rumors.removeAll()
            topology.stopSpreading()
        }
        for peer in peers where hasNews { send(.gossip, to: members.id(at: peer)) }
        gossipedAt = now
        gossipAt = hasNews ? now.after(timing.gossipInterval) : nil
    }

    /// Emits an action if the sender has a newer or conflicting topology. It is repeated at most
    /// once a second until this node has caught up.
    mutating func noteTopologyHint(_ hint: TopologyHint, from sender: NodeID, at now: Instant) {
        if topology.heard(hint, at: now) { emit(.topologyHeard(hint, from: sender)) }
    }

    /// Records that a message has arrived from the sender. Returns false if it comes from a process
    /// that has since been replaced by a restart.
    mutating func noteSender(
        _ sender: NodeID, boot: Boot, at now: Instant
    ) -> Bool {
        guard let position = members.position(of: sender) else { return true }
        if boot > members[position].boot {
            // The sender has restarted. This rumor is not passed on, because the new process
            // announces itself to the others, with its address.
            let alive = GossipRumor(
                subject: sender, boot: boot, incarnation: .zero,
                claim: .alive(members.listedAddress(at: position)))
            adopt(alive, at: position, now)
        }
        guard members[position].boot == boot else { return false }
        members.noteAlive(at: position, now)
        return true
    }

    /// Returns the rumor that the member is suspect or dead, so that the member can refute it; nil
    /// if it is alive or has left.
    func accusation(of id: NodeID) -> GossipRumor? {
        if Mutant.suspectNotNotified.isPlanted { return nil }
        guard !suspicions.isEmpty || members.deadCount > 0, let position = members.position(of: id)
        else { return nil }
        switch members[position].health {
        case .suspect, .dead: return lastKnown(at: position)
        case .alive, .left: return nil
        }
    }

    /// Returns this node's current state of a member in the form of a rumor.
    func lastKnown(at position: Int) -> GossipRumor {
        let record = members[position]
        let id = members.id(at: position)
        let claim: GossipRumor.Claim =
            switch record.health {
            case .alive: .alive(members.address(at: position))
            case .suspect: .suspect(accuser: spokesman(against: id))
            case .dead: .dead(accuser: members.deathAccuser(of: id) ?? selfID)
            case .left: .left
            }
        return GossipRumor(
            subject: id, boot: record.boot, incarnation: record.incarnation,
            claim: claim)
    }

    /// The accuser to name in a rumor: this node if it accuses the suspect itself, or else the
    /// first accuser.
    private func spokesman(against suspect: NodeID) -> NodeID {
        guard let accusers = suspicions[suspect]?.accusers, !accusers.contains(selfID) else {
            return selfID
        }
        return accusers[0]
    }
}
