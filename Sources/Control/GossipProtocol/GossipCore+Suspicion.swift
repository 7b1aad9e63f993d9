@_spi(Mutants) import EmberCluster

/// Rumors change the beliefs about members (SWIM, 4.2; Lifeguard, IV-B): suspicion, confirmation,
/// death, return, and the refutation of what is said about this node.
extension GossipCore {
    /// Applies one rumor, from a peer or from this node's own probe, and passes it on if it is
    /// news.
    mutating func apply(_ rumor: GossipRumor, from sender: NodeID, at now: Instant) {
        if sender != selfID { counters.rumorsReceived += 1 }
        guard rumor.subject != selfID else { return answer(rumor, at: now) }
        guard let position = members.position(of: rumor.subject) else { return keepAside(rumor) }
        switch rumor.claim {
        case .alive(let address):
            applyAlive(
                rumor, said: address, isFirstHand: sender == rumor.subject, at: position, now)
        case .suspect(let accuser):
            applySuspect(rumor, by: accuser, at: position, now)
        case .dead, .left:
            guard rumor.standing > members[position].standing else { return }
            adopt(rumor, at: position, now)
            enqueue(rumor, at: now)
        }
    }

    /// Remembers an *alive* rumor about a node that is not a member yet, for use when the log lists
    /// it.
    private mutating func keepAside(_ rumor: GossipRumor) {
        guard rumor.health == .alive else { return }
        if let known = candidates[rumor.subject] {
            guard known.rumor.standing < rumor.standing else { return }
        } else if candidates.count >= settings.candidateLimit {
            return
        }
        candidates[rumor.subject] = Candidate(rumor: rumor)
    }

    private mutating func applyAlive(
        _ rumor: GossipRumor, said address: NodeAddress, isFirstHand: Bool, at position: Int,
        _ now: Instant
    ) {
        let believed = members[position].standing
        if rumor.standing > believed {
            adopt(rumor, at: position, now)
            noteAddress(address, at: position)
            enqueue(rumor, at: now)
        } else if rumor.standing == believed {
            let heard = members.heardAddress(at: position)
            guard heard != address, isFirstHand || heard == nil else { return }
            // Pass the rumor on for its address. So far this process of the member may have been
            // known only from a packet header, which has no address.
            noteAddress(address, at: position)
            enqueue(rumor, at: now)
        }
    }

    private mutating func noteAddress(_ address: NodeAddress, at position: Int) {
        guard members.heardAddress(at: position) != address else { return }
        members.setHeardAddress(address, at: position)
        let listed = members.listedAddress(at: position)
        if address != listed {
            emit(.addressDiffers(members.id(at: position), listed: listed, heard: address))
        }
    }

    // MARK: Suspicion

    private mutating func applySuspect(
        _ rumor: GossipRumor, by accuser: NodeID, at position: Int, _ now: Instant
    ) {
        // Only members may accuse, so that a removed node cannot confirm a suspicion.
        guard accuser != rumor.subject, accuser == selfID || members.contains(accuser) else {
            return
        }
        let believed = members[position].standing
        if rumor.standing == believed {
            confirmSuspicion(rumor, by: accuser, now)
        } else if rumor.standing > believed {
            if believed.health == .dead, believed.boot == 0 || believed.boot == rumor.boot {
                // A dead member stays dead when it is suspected in a newer incarnation, because a
                // suspicion does not show that it is alive. This death is not gossiped, because
                // others may still be waiting for the member to refute the suspicion.
                let death = GossipRumor(
                    subject: rumor.subject, boot: rumor.boot, incarnation: rumor.incarnation,
                    claim: .dead(accuser: accuser))
                return adopt(death, at: position, now)
            }
            adopt(rumor, at: position, now)
            suspicions[rumor.subject] = newSuspicion(of: rumor.subject, by: accuser, at: now)
            enqueue(rumor, at: now)
        }
    }

    private mutating func confirmSuspicion(
        _ rumor: GossipRumor, by accuser: NodeID, _ now: Instant
    ) {
        guard var suspicion = suspicions[rumor.subject] else { return }
        switch suspicion.confirm(by: accuser, at: now) {
        case .known: return
        case .noted:
            // The suspicion has enough confirmations already, so further ones are not passed on.
            // But a node always gossips its own.
            if accuser == selfID { enqueue(rumor, at: now) }
        case .counted:
            counters.confirmations += 1
            enqueue(rumor, at: now)
        }
        suspicions[rumor.subject] = suspicion
    }

    private func newSuspicion(
        of subject: NodeID, by accuser: NodeID, at now: Instant
    ) -> Suspicion {
        let usual = GossipFormulae.suspicionMinimum(
            multiplier: settings.suspicionMultiplier, memberCount: memberCount,
            probeInterval: settings.probeInterval,
            stallTolerance: settings.usesLifeguard ? settings.stallTolerance : .zero)
        let minimum = usual * slowdown
        guard settings.usesLifeguard else {
            return Suspicion(
                of: subject, by: accuser, minimum: minimum, maximum: minimum,
                confirmationsWanted: 0, at: now)
        }
        // Count the members that could confirm the suspicion: all that are alive or suspect, except
        // the subject and the first accuser. `presentCount` excludes this node, so only one is
        // subtracted. If dead members counted, the survivors of a mass failure would wait for
        // confirmations that cannot come.
        let confirmers = members.presentCount - 1
        return Suspicion(
            of: subject, by: accuser, minimum: minimum,
            maximum: minimum * settings.suspicionMaxMultiplier,
            confirmationsWanted: GossipFormulae.confirmationsWanted(
                multiplier: settings.suspicionMultiplier, confirmersPossible: confirmers),
            at: now)
    }

    mutating func expireSuspicions(at now: Instant) {
        guard suspicions.nextDeadline <= now else { return }
        for suspicion in suspicions.all where suspicion.deadline <= now {
            guard let position = members.position(of: suspicion.id) else { continue }
            let record = members[position]
            let death = GossipRumor(
                subject: suspicion.id, boot: record.boot,
                incarnation: record.incarnation, claim: .dead(accuser: selfID))
            counters.deathsDeclared += 1
            adopt(death, at: position, now)
            enqueue(death, at: now)
        }
    }

    // MARK: Change of standing

    /// Replaces the belief about a member with a rumor, which must be fresher.
    mutating func adopt(_ rumor: GossipRumor, at position: Int, _ now: Instant) {
        let old = members[position].standing
        precondition(rumor.standing > old, "\(rumor) is no news after \(old)")
        let id = rumor.subject
        let isRestart = old.boot != 0 && old.boot != rumor.boot
        let isChange = old.health != rumor.health
        let accusers = accusers(joining: rumor, after: old)
        members.set(
            rumor.standing, at: position, since: isRestart || isChange ? now : nil,
            deathAccuser: rumor.health == .dead ? rumor.accuser : nil)
        suspicions[id] = nil
        rumors.remove(about: id, olderThan: rumor.standing)
        restIfDisseminated()
        if isRestart {
            emit(.restarted(id, boot: rumor.boot, previous: old.boot, at: now))
        }
        if isChange { noteChange(to: rumor, from: old.health, accusers, now) }
    }

    /// All accusers of the incarnation that the rumor is about, with the rumor's own accuser last
    /// if it is new.
    private func accusers(joining rumor: GossipRumor, after old: MemberStanding) -> [NodeID] {
        guard let accuser = rumor.accuser else { return [] }
        guard rumor.standing.concernsSameIncarnation(as: old),
            let known = suspicions[rumor.subject]?.accusers
        else { return [accuser] }
        return known.contains(accuser) ? known : known + [accuser]
    }

    private mutating func noteChange(
        to rumor: GossipRumor, from old: MemberHealth, _ accusers: [NodeID], _ now: Instant
    ) {
        switch rumor.health {
        case .suspect: counters.suspicions += 1
        case .dead:
            counters.deaths += 1
            scheduleReconnect(at: now)
        case .alive: counters.recoveries += 1
        case .left: break
        }
        emit(
            .healthChanged(
                MemberEvent(
                    id: rumor.subject, old: old, new: rumor.health, boot: rumor.boot,
                    incarnation: rumor.incarnation, accusers: accusers, at: now)))
    }

    // MARK: About this node

    /// Reacts to a rumor about this node. An accusation is refuted by raising the incarnation,
    /// which only the node itself may do.
    private mutating func answer(_ rumor: GossipRumor, at now: Instant) {
        noteOwnBoot(rumor.boot)
        if Mutant.accusationNotRefuted.isPlanted, rumor.health != .alive { return }
        guard rumor.boot <= boot, presence == .member else { return }
        guard rumor.boot == boot else { return remindOfSelf(at: now) }
        if case .alive(let claimed) = rumor.claim {
            let isOwnRumor = rumor.incarnation == incarnation && claimed == address
            if rumor.incarnation >= incarnation, !isOwnRumor {
                // This node did not start that rumor. It comes from a previous process, or has a
                // guessed address, so override it.
                incarnation = rumor.incarnation.next
                announceSelf(at: now)
            }
        } else if rumor.incarnation >= incarnation {
            incarnation = rumor.incarnation.next
            counters.refutations += 1
            adjustHealthScore(by: 1)
            announceSelf(at: now)
        } else {
            // The accusation was refuted before, but the sender has not heard the refutation.
            remindOfSelf(at: now)
        }
    }

    /// Emits an action if others know a later process with this node's id, once for each such
    /// process.
    mutating func noteOwnBoot(_ heard: Boot) {
        guard heard > bootHeard else { return }
        bootHeard = heard
        emit(.bootSuperseded(by: heard))
    }

    var ownRumor: GossipRumor {
        GossipRumor(
            subject: selfID, boot: boot, incarnation: incarnation,
            claim: presence == .member ? .alive(address) : .left)
    }

    mutating func announceSelf(at now: Instant) {
        enqueue(ownRumor, at: now)
    }

    /// Announces this node again, unless its announcement is still queued. So one incoming message
    /// never causes more than one new rumor.
    private mutating func remindOfSelf(at now: Instant) {
        if !rumors.contains(ownRumor) { announceSelf(at: now) }
    }
}
