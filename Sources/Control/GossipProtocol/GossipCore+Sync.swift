@_spi(Mutants) public import EmberCluster

/// Push/pull: the exchange of full states over a stream. It runs on joining, periodically, and with
/// a dead member that answers. It repairs what rumors have missed, and merges the halves of a
/// healed partition.
extension GossipCore {
    /// The schedule of a node's first full state exchange (push/pull), which it repeats until some
    /// member replies.
    struct FirstSync: Sendable {
        var at: Instant
        var isRepeated = false
    }

    /// Handles one message of a full state exchange (push/pull), and answers it; see
    /// ``GossipSync``.
    ///
    /// A record that says *dead* counts only as an accusation by the sender, so that a live member
    /// can still refute it. A record that says *left* is final.
    public mutating func receive(_ sync: GossipSync, at now: Instant) {
        guard sync.sender != selfID else { return noteOwnBoot(sync.boot) }
        counters.syncsReceived += 1
        noteTopologyHint(sync.topologyHint, from: sync.sender, at: now)
        for record in sync.records {
            apply(rumor(of: record, reportedBy: sync.sender), from: sync.sender, at: now)
        }
        _ = noteSender(sync.sender, boot: sync.boot, at: now)
        switch sync.body {
        case .digest(let theirs):
            let differing = digest.differences(from: theirs)
            if differing == 0 {
                send(.reply([]), to: sync.sender)
            } else {
                send(.request(differing, records(in: differing)), to: sync.sender)
            }
        case .request(let buckets, _):
            firstSync = nil
            send(.reply(records(in: buckets)), to: sync.sender)
        case .reply:
            firstSync = nil
        }
    }

    /// Reports that a member has answered a cluster bus message by way of the member `relay`. If
    /// this node believes the member to be suspect or dead, it starts a full state exchange with
    /// the relay.
    ///
    /// Rumors are sent a limited number of times, so cut links can swallow all copies of a
    /// refutation. The relay either has the refutation, or passes the accusation on to the member.
    public mutating func memberAnswered(_ id: NodeID, through relay: NodeID) {
        let health = health(of: id)
        guard health == .suspect || health == .dead, members.contains(relay) else { return }
        requestSync(with: relay)
    }

    private mutating func send(_ body: GossipSync.Body, to peer: NodeID) {
        counters.syncsSent += 1
        let sync = GossipSync(
            sender: selfID, boot: boot, topologyHint: topology.hint, body: body)
        emit(.sync(sync, with: peer))
    }

    private func rumor(of record: GossipSync.Record, reportedBy sender: NodeID) -> GossipRumor {
        var claim: GossipRumor.Claim =
            switch record.standing.health {
            case .alive: .alive(record.address)
            case .suspect, .dead: .suspect(accuser: sender)
            case .left: .left
            }
        if Mutant.remoteDeadBelieved.isPlanted, record.standing.health == .dead {
            claim = .dead(accuser: sender)
        }
        return GossipRumor(
            subject: record.id, boot: record.standing.boot,
            incarnation: record.standing.incarnation, claim: claim)
    }

    /// The digest of this node's beliefs about all members, including itself.
    var digest: MembershipDigest {
        var digest = members.digest
        digest.add(ownRumor.standing, isAddressKnown: true, of: selfID)
        return digest
    }

    /// Returns this node's records of the members in these hash buckets, its own first. It skips
    /// members that it has never heard of. It also skips live members that have not announced their
    /// address since they started, because the listed address may be outdated.
    private func records(in buckets: MembershipDigest.Buckets) -> [GossipSync.Record] {
        func isWanted(_ id: NodeID) -> Bool {
            buckets & 1 << MembershipDigest.Buckets(MembershipDigest.bucket(of: id)) != 0
        }
        var records: [GossipSync.Record] = []
        if isWanted(selfID) {
            records.append(
                GossipSync.Record(id: selfID, address: address, standing: ownRumor.standing))
        }
        for position in members.positions where members[position].boot != 0 {
            let id = members.id(at: position)
            guard isWanted(id) else { continue }
            let isAddressKnown = members.heardAddress(at: position) != nil
            guard isAddressKnown || members[position].health != .alive else { continue }
            records.append(
                GossipSync.Record(
                    id: id, address: members.address(at: position),
                    standing: members[position].standing))
        }
        return records
    }

    mutating func requestSync(with id: NodeID) {
        send(.digest(digest), to: id)
    }

    mutating func syncIfDue(at now: Instant) {
        if let first = firstSync, first.at <= now {
            // Ask three members at first, because some may be gone. Then ask one at a time until
            // one replies.
            for peer in pickMembers(first.isRepeated ? 1 : 3, where: \.health.isPresent) {
                requestSync(with: members.id(at: peer))
            }
            firstSync?.isRepeated = true
            firstSync?.at = now.advanced(by: settings.syncTimeout)
        }
        if let due = syncAt, due <= now {
            for peer in pickMembers(1, where: \.health.isPresent) {
                requestSync(with: members.id(at: peer))
            }
            syncAt = now.advanced(by: syncPeriod)
        }
    }

    // MARK: Reconnecting

    /// The last ping that was sent to a dead member.
    struct Reconnect: Sendable {
        let target: NodeID
        let sequence: UInt64
    }

    mutating func scheduleReconnect(at now: Instant) {
        guard presence == .member, reconnectAt == nil else { return }
        reconnectAt = now.advanced(by: settings.reconnectInterval)
    }

    /// Periodically pings a dead member, and never gives up. Otherwise two halves of a partition
    /// that have declared each other dead would never merge. The ping carries the accusation, and
    /// an ack leads to a push/pull. The ping also goes over a stream, which is the only way back
    /// where datagrams are blocked.
    mutating func reconnectIfDue(at now: Instant) {
        guard let due = reconnectAt, due <= now else { return }
        let deadCount = members.deadCount
        guard deadCount > 0 else {
            reconnectAt = nil
            return
        }
        reconnectAt = now.advanced(by: settings.reconnectInterval)
        let presentCount = 1 + members.presentCount
        // The present members share the work, so that each dead member gets about one attempt per
        // interval.
        guard Int.random(in: 0..<presentCount, using: &generator) < deadCount else { return }
        for position in pickMembers(1, where: { $0.health == .dead }) {
            let target = members.id(at: position)
            let sequence = nextSequence()
            reconnect = Reconnect(target: target, sequence: sequence)
            send(
                .ping(sequence: sequence, target: target), to: target,
                owing: lastKnown(at: position))
            if settings.usesStreamPing { emit(.streamPing(target, sequence: sequence)) }
        }
    }
}
