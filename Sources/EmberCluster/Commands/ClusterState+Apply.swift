// The one function that changes a cluster's state. It is pure, so it gives the same state and
// outcome on every node and at every replay.

extension ClusterState {
    /// The maximum number of nodes in a cluster. Redis Cluster's specification suggests about
    /// 1,000; our limit is the size at which the node table stops being cheap to copy.
    public static let nodeLimit = 10_000

    /// Applies the entry at log index `index`.
    ///
    /// A refusal leaves the state as it was. `revision` moves only when nodes, shards or slots
    /// changed. A repeated proposal has the outcome that it had the first time.
    public mutating func apply(_ command: ClusterCommand, at index: Revision) -> ApplyOutcome {
        proposals.sweep(at: index)
        let owners = archive.isOn ? (generations, openSlots) : nil
        let wasSuspended = archive.isOn && !archivesStreams
        let recordedSwitches = recordsSwitches
        let withoutReplicas = settings.withoutReplicas
        let floorInputs = floorInputs
        defer {
            if let owners, archive.isOn { noteTenures(after: owners, index) }
            if wasSuspended, archivesStreams { noteResumption(index) }
            updateLossRecords(after: withoutReplicas, recordedSwitches: recordedSwitches, index)
            updateFloors(after: floorInputs)
            dropOutdatedObservations()
        }
        return makeOnce(command, at: index)
    }

    /// Makes the change, unless its stamp shows that it is a repeat.
    mutating func makeOnce(_ command: ClusterCommand, at index: Revision) -> ApplyOutcome {
        guard let stamp = command.stamp else {
            defer { endPauses(after: command, at: index) }
            return make(command, at: index)
        }
        if let verdict = proposals.verdict(on: stamp, at: index) { return verdict }
        let outcome = make(command.change, at: index)
        endPauses(after: command, at: index)
        proposals.note(stamp, outcome, at: index)
        return outcome
    }

    /// Returns an error if this kind of entry is not allowed now, because the cluster is about to
    /// join another one or uses numbered databases. Otherwise nil.
    private func refusal(ofKind command: ClusterCommand) -> ClusterError? {
        if let seal, !command.isAllowedWhileSealed { return .joining(target: seal.target) }
        return hasDatabases ? refusal(inDatabases: command) : nil
    }

    private mutating func make(_ command: ClusterCommand, at index: Revision) -> ApplyOutcome {
        if let refusal = refusal(ofKind: command) { return .refused(refusal) }
        switch command {
        case .updateNode(let id, let address): return change(id, index) { $0.address = address }
        case .removeNode(let id): return remove(id, index)
        case .assignSlots(let assignments):
            return refusal(ofReceivers: assignments).map { .refused($0) }
                ?? assign(assignments, index)
        case .unassignSlots(let slots, let shard): return unassign(slots, from: shard, index)
        case .releaseSlots(let shard, let revision): return release(shard, upTo: revision)
        case .bumpEpoch(let shard): return bumpEpoch(shard, index)
        case .seal(let seal): return self.seal(seal)
        case .unseal(let nonce): return unseal(nonce)
        case .createJob(let job): return create(job, index)
        case .advanceJob(let id, let phase): return set(\.phase, of: id, to: phase, index)
        case .endJob(let id, let status, let time): return end(id, status, time, index)
        case .once(_, let change): return make(change, at: index)
        case .labelNode(let id, let zone): return label(id, zone, index)
        case .announceTLS(let id, let ports): return announce(ports, of: id, index)
        case .formation(let step): return form(step, index)
        case .preferVoting(let id, let preference): return prefer(id, preference, index)
        case .readmitNode(let id, let nonce): return readmit(id, nonce, index)
        case .rejoinNode(let id, let address, let nonce): return rejoin(id, address, nonce, index)
        case .admitProcess(let process, let former): return admit(process, after: former, index)
        case .guarded(let condition, let change):
            if let refusal = refusal(of: condition) { return .refused(refusal) }
            return make(change, at: index)
        case .requested(let origin, let change):
            if let refusal = refusal(of: origin) { return .refused(refusal) }
            let outcome = make(change, at: index)
            note(origin, outcome, index)
            return outcome
        case .audit(let records): return addToAudit(records, index)
        case .admitNode(let admission): return admit(admission, index)
        case .cancelJoin(let id, let nonce): return withdraw(id, nonce, index)
        case .arriveNode(let id, let nonce): return arrive(id, nonce)
        case .blockJob(let id, let blockers): return set(\.blockers, of: id, to: blockers, index)
        case .found(let founder, let address, let level, let lease, let durability, let shares):
            guard nodes.isEmpty else { return .unchanged }
            featureLevel = level
            formation.sharesEntries = shares
            settings.leaseLength = lease
            if let durability { settings = SettingsChange(founding: durability).changed(settings) }
            let shard = ShardID(madeAt: index, in: id)
            return form(ClusterNode(id: founder, address: address, shard: shard), index)
        case .raiseLevel(let level, let seen, let shares):
            return raise(to: level, seen: seen, sharesEntries: shares, index)
        case .expireLeases(let revision): return expireLeases(before: revision)
        case .replicate(let node, let shard, let epoch):
            return replicate(node, shard, expecting: epoch, index)
        case .setInSync(let shard, let since, let members):
            return setInSync(shard, since: since, members)
        case .failOver(let failover): return failOver(failover, index)
        case .configure(let change): return configure(change, index)
        case .describeNode(let id, let description): return describe(id, description, index)
        case .automate(let change): return automate(change, index)
        case .pauseSlots(let pause): return pauseSlots(pause, index)
        case .moveSlots(let pause): return moveSlots(pause, index)
        case .resumeSlots(let pause): return resumeSlots(pause, index)
        case .updateJob(let id, let update):
            return update.content.apply(to: id, in: &self, at: index)
        case .changeFunctions(let change): return changeFunctions(change, index)
        case .changeArchive(let change): return changeArchive(change, index)
        case .changeClosure(let change): return changeClosure(change, index)
        case .openSlot(let job): return openSlot(by: job, index)
        case .closeSlot(let closing): return closeSlot(closing, index)
        case .changeAccess(let change): return access.apply(change, index)
        case .batch(let parts): return apply(batch: parts, at: index)
        }
    }

    // MARK: Nodes

    /// Adds the first node, as the primary of an empty shard.
    package mutating func form(_ founder: ClusterNode, _ index: Revision) -> ApplyOutcome {
        guard nodes.isEmpty else { return .unchanged }
        settings.leaseLength = settings.leaseLength ?? ClusterSettings.defaultLeaseLength
        insert(founder, raftID: Self.founderRaftID, index)
        return .changed
    }

    /// The founder's identity in the Raft group; later members have the index of their admission,
    /// which is always higher.
    public static let founderRaftID: UInt64 = 1

    /// Adds a node as the primary of a new shard with this id.
    package mutating func add(
        _ admission: NodeAdmission, as shard: ShardID, _ index: Revision
    ) -> ApplyOutcome {
        if let known = nodes[admission.id] {
            return known.joinNonce == admission.nonce
                ? .unchanged : .refused(.joinRefused(.duplicateNode(admission.id)))
        }
        guard nodes.count < Self.nodeLimit else {
            return .refused(.joinRefused(.full(limit: Self.nodeLimit)))
        }
        // A node that returns may bring slots that were taken from its former shard.
        let former = tombstones[admission.id]?.shard ?? ShardID(ofFirstPrimary: admission.id)
        if !admission.slots.isEmpty {
            let taken = SlotSet(slots.runs.map(\.range)).union(quarantined(for: former))
            let overlap = admission.slots.intersection(taken)
            guard overlap.isEmpty else { return .refused(.joinRefused(.overlap(overlap.ranges))) }
        }

        var node = ClusterNode(id: admission.id, address: admission.address, shard: shard)
        node.joinNonce = admission.nonce
        tombstones[admission.id] = nil
        insert(node, raftID: index, index)
        if let profile = admission.profile { record(profile, of: node, index) }
        slots.assign(admission.slots, to: shard)
        generations.bring(admission.slots, by: shard, at: index)
        shrinkQuarantine(of: former, by: admission.slots)
        return .changed
    }

    /// Records what a node that has just been added says about itself.
    private mutating func record(_ profile: NodeProfile, of node: ClusterNode, _ index: Revision) {
        nodes.update(node.id) { node in
            node.zone = profile.zone
            node.hostLabel = profile.hostLabel
            node.clientAddress = profile.clientAddress
            node.tls = profile.tls
        }
        processes[node.id] = NodeProcess(id: node.id, boot: profile.boot, place: profile.place)
        shards.update(node.shard) { $0.setPrimary(boot: profile.boot, at: index) }
    }

    /// Adds a node as the primary of a new shard.
    private mutating func insert(_ node: ClusterNode, raftID: UInt64, _ index: Revision) {
        var node = node
        node.raftID = raftID
        node.revision = index
        nodes[node.id] = node
        var shard = Shard(id: node.shard, primary: node.id, configEpoch: index, revision: index)
        shard.setPrimary(boot: .none, at: index)
        shards[shard.id] = shard
        revision = index
    }

    mutating func remove(_ id: NodeID, _ index: Revision) -> ApplyOutcome {
        guard let node = nodes[id] else { return finalizeRemoval(of: id, index) }
        let blockers = arrivals[id] == nil ? removalBlockers(of: node) : []
        guard blockers.isEmpty else { return .refused(.blocked(blockers)) }
        formation.newcomers[id] = nil
        if let arrival = arrivals[id] { return withdraw(id, arrival.nonce, index) }
        bury(node, index)
        return .changed
    }

    /// Why a node cannot be removed now; empty when it can.
    public func removalBlockers(of node: ClusterNode) -> [Blocker] {
        var blockers: [Blocker] = []
        if nodes.count == 1 {
            blockers.append(
                Blocker(
                    code: .lastNode, subject: "node:\(node.id)",
                    message:
                        "the only node of the cluster cannot be removed; stop the process instead"))
        }
        // A node that has not finished joining serves nothing in this cluster.
        guard arrivals[node.id] == nil, let shard = shards[node.shard], shard.primary == node.id
        else { return blockers }
        let served = slots.slots(of: shard.id)
        if !served.isEmpty {
            // If the shard has replicas, leave out the advice, because the `hasReplicas` blocker
            // has its own.
            let advice =
                hasDatabases
                ? """
                ; add a replica first, then drain the node with 'emberctl node drain' (POST \
                /v1/drains)
                """
                : "; move them first, with 'emberctl node drain' (POST /v1/drains)"
            blockers.append(
                Blocker(
                    code: .servesSlots, subject: "node:\(node.id)",
                    message: """
                        the node still serves \
                        \(hasDatabases ? "all databases" : "\(served.count) slots")
                        """
                            + (shard.replicas.isEmpty ? advice : "")))
        }
        if let blocker = blockerOfReplicas(in: shard.id) { blockers.append(blocker) }
        if let blocker = blockerOfOpenSlots(in: shard.id) { blockers.append(blocker) }
        return blockers
    }

    // MARK: Slots

    mutating func assign(
        _ assignments: [SlotAssignment], _ index: Revision
    ) -> ApplyOutcome {
        var claimed = SlotSet()
        for assignment in assignments {
            if let refusal = refusal(of: assignment, claimed: claimed) { return .refused(refusal) }
            claimed = claimed.union(assignment.slots)
        }
        var hasChanged = false
        for assignment in assignments {
            let new = slots.assign(assignment.slots, to: assignment.shard)
            guard !new.isEmpty else { continue }
            generations.give(new, to: assignment.shard, at: index)
            // Slots are quarantined to keep other shards from serving them too early. That is
            // needless once they return to their former owner.
            shrinkQuarantine(of: assignment.shard, by: new)
            shards[assignment.shard]?.revision = index
            hasChanged = true
        }
        guard hasChanged else { return .unchanged }
        revision = index
        return .changed
    }

    /// Why the floor of a shard forbids its new slots. Recoveries assign slots without this check.
    func refusal(ofReceivers assignments: [SlotAssignment]) -> ClusterError? {
        assignments.lazy.compactMap { assignment in
            let new = assignment.slots.subtracting(slots.slots(of: assignment.shard))
            return new.isEmpty ? nil : refusal(ofSlotsFor: assignment.shard)
        }.first
    }

    private func refusal(of assignment: SlotAssignment, claimed: SlotSet) -> ClusterError? {
        guard let shard = shards[assignment.shard] else { return .unknownShard(assignment.shard) }
        if let expected = assignment.expectedEpoch, expected != shard.epoch {
            return .preconditionFailed(expected: expected.rawValue, actual: shard.epoch.rawValue)
        }
        if let twice = assignment.slots.intersection(claimed).ranges.first {
            return .invalidArgument(
                pointer: "/assignments", message: "slot \(twice.start) is assigned twice")
        }
        let quarantined = quarantined(for: shard.id)
        for slot in assignment.slots.slots {
            if let owner = slots.owner(of: slot), owner != shard.id {
                return .slotBusy(slot, owner: owner)
            }
            if quarantined.contains(slot),
                let former = quarantine.first(where: { $0.slots.contains(slot) })
            {
                return .slotQuarantined(slot, shard: former.shard)
            }
        }
        return nil
    }

    mutating func unassign(
        _ set: SlotSet, from shard: ShardID?, _ index: Revision
    ) -> ApplyOutcome {
        if let shard, shards[shard] == nil { return .refused(.unknownShard(shard)) }
        let open = openSlots.first { set.contains($0.slot) && (shard ?? $0.source) == $0.source }
        if let open { return .refused(open.conflict) }
        var hasChanged = false
        for owner in shards.map(\.id) where shard == nil || shard == owner {
            let taken = slots.slots(of: owner).intersection(set)
            guard !taken.isEmpty else { continue }
            slots.unassign(taken)
            quarantine.append(SlotQuarantine(shard: owner, slots: taken, revision: index))
            shards[owner]?.revision = index
            hasChanged = true
        }
        guard hasChanged else { return .unchanged }
        revision = index
        return .changed
    }

    private mutating func release(_ shard: ShardID, upTo revision: Revision) -> ApplyOutcome {
        let count = quarantine.count
        quarantine.removeAll { $0.shard == shard && $0.revision <= revision }
        return quarantine.count == count ? .unchanged : .changed
    }

    private mutating func shrinkQuarantine(of shard: ShardID, by slots: SlotSet) {
        for position in quarantine.indices where quarantine[position].shard == shard {
            quarantine[position].slots = quarantine[position].slots.subtracting(slots)
        }
        quarantine.removeAll { $0.slots.isEmpty }
    }

    private mutating func bumpEpoch(_ id: ShardID, _ index: Revision) -> ApplyOutcome {
        guard var shard = shards[id] else { return .refused(.unknownShard(id)) }
        guard shard.configEpoch < (shards.map(\.configEpoch).max() ?? 0) else { return .unchanged }
        shard.configEpoch = index
        shard.revision = index
        shards[id] = shard
        revision = index
        return .changed
    }
}

extension ClusterCommand {
    /// Whether the entry is allowed while this cluster is about to join another one. It has
    /// promised its slots to that cluster, so it accepts only the entries that the join needs.
    fileprivate var isAllowedWhileSealed: Bool {
        switch self {
        case .seal, .unseal, .found, .advanceJob, .endJob, .blockJob, .releaseSlots,
            .updateNode, .admitProcess:
            true
        case .removeNode, .assignSlots, .unassignSlots, .bumpEpoch, .createJob,
            .labelNode, .preferVoting, .readmitNode, .admitNode, .cancelJoin, .arriveNode,
            .announceTLS, .formation, .raiseLevel, .replicate, .setInSync, .failOver, .configure,
            .describeNode, .automate, .pauseSlots, .moveSlots, .resumeSlots, .updateJob, .openSlot,
            .closeSlot, .changeAccess, .audit, .changeFunctions, .expireLeases, .rejoinNode,
            .changeClosure, .changeArchive:
            false
        case .once, .guarded, .requested: action.isAllowedWhileSealed
        // Each part is checked by itself.
        case .batch: true
        }
    }
}
