public import EmberCluster

extension GossipCore {
    ///     member ──▶ leaving ──▶ departed
    enum Presence: Equatable, Sendable {
        case member
        /// The node is leaving. It departs at `goneAt`, which is set once the leave has been
        /// announced, or at `deadline` at the latest.
        case leaving(deadline: Instant, goneAt: Instant?)
        case departed
    }

    /// Announces that this node leaves, so that the others do not suspect it. The node stops
    /// probing, but answers pings until ``GossipAction/leaveFinished``. It can return only by
    /// restarting.
    public mutating func leave(at now: Instant) {
        guard presence == .member else { return }
        guard !members.isEmpty else {
            presence = .departed
            return emit(.leaveFinished)
        }
        presence = .leaving(deadline: now.advanced(by: settings.leaveTimeout), goneAt: nil)
        probing = .off
        topology.stopSpreading()
        firstSync = nil
        syncAt = nil
        reconnectAt = nil
        announceSelf(at: now)
    }

    /// The packet that announces the death of this process. Give it to a watchdog that knows for
    /// sure when the process has ended, and sends it then.
    ///
    /// The receivers mark the node as dead at once, without suspecting it first; see
    /// ``MemberReport/hasEnded``.
    public var deathNotice: GossipPacket {
        let death = GossipRumor(
            subject: selfID, boot: boot, incarnation: incarnation.next,
            claim: .dead(accuser: selfID))
        return GossipPacket(
            sender: selfID, boot: boot, topologyHint: .none, body: .gossip,
            rumors: [presence == .member ? death : ownRumor])
    }

    var presenceDeadline: Instant {
        switch presence {
        case .member, .departed: .distantFuture
        case .leaving(let deadline, let goneAt): min(deadline, goneAt ?? deadline)
        }
    }

    mutating func advanceLeave(at now: Instant) {
        guard case .leaving(let deadline, let goneAt) = presence else { return }
        if goneAt == nil, !rumors.contains(ownRumor) {
            let goneAt = now.advanced(by: settings.leavePropagationDelay)
            presence = .leaving(deadline: deadline, goneAt: goneAt)
        }
        guard presenceDeadline <= now else { return }
        presence = .departed
        emit(.leaveFinished)
    }
}
