// Slots that an operation has closed to clients (see "An operation can close slots to clients" in
// DataPath/DESIGN.md).

/// The slots that one job has closed to clients.
///
/// A closure belongs to its slots, and not to a shard. So it holds for slots that get an owner
/// later, and through failovers and migrations. It also stays when its job has ended or has been
/// forgotten. No slot is in two closures.
///
/// A job closes slots with ``ClusterState/closeSlots(_:to:by:at:)``, and waits for ``isInForce``
/// before it relies on that. The job's own writes are still allowed if they name the job in
/// `ServingGate.Request.author`.
package struct SlotClosure: Identifiable, Hashable, Sendable {
    /// The commands that are refused. The raw values are in the log.
    package enum Mode: UInt8, Hashable, Sendable, CaseIterable {
        case all
        case writes
    }

    /// The job that has closed the slots.
    package let id: JobID
    /// The closed slots; never empty.
    package var slots: SlotSet
    package let mode: Mode
    /// The index of the entry that has closed the slots.
    package let revision: Revision
    /// Whether all primaries are known to enforce the closure. The leader sets it when every I/O
    /// thread of each primary has seen ``revision``, or the primary's lease has ended. A thread
    /// switches to a new topology only between two commands, so earlier writes have finished by
    /// then.
    package var isInForce = false

    package init(_ slots: SlotSet, to mode: Mode, by job: JobID, at revision: Revision) {
        id = job
        self.slots = slots
        self.mode = mode
        self.revision = revision
    }

    /// Whether a client's read or write in these slots is refused.
    package func refuses(isWrite: Bool) -> Bool { isWrite || mode == .all }
}

/// A change of closed slots that no job makes; see ``ClusterCommand/changeClosure(_:)``.
public struct ClosureChange: Hashable, Sendable {
    package enum Step: Hashable, Sendable {
        /// Records that all primaries now refuse clients in the job's closed slots. Ignored if the
        /// job has closed more slots since `revision`.
        case confirm(JobID, revision: Revision)
        /// An admin opens those of the slots that are closed. Refused if a running job has closed
        /// one of them, or if one was closed after the revision that the admin has seen.
        case reopen(SlotSet, seen: Revision)
    }

    package let step: Step

    package init(_ step: Step) { self.step = step }
}

extension ClusterState {
    /// The closed slots, by the job that has closed them.
    package var closures: OrderedTable<SlotClosure> {
        get { automation.closures }
        set { automation.closures = newValue }
    }

    /// All slots that operations have closed to clients.
    package var closedSlots: SlotSet { closures.reduce(SlotSet()) { $0.union($1.slots) } }

    /// The records of the jobs that have closed any of these slots to clients.
    package func closures(of slots: SlotSet) -> [SlotClosure] {
        closures.filter { !$0.slots.intersection(slots).isEmpty }
    }

    /// Whether the job has closed slots, and must still wait for ``SlotClosure/isInForce``.
    package func isClosingSlots(_ job: JobID) -> Bool { closures[job]?.isInForce == false }

    /// Returns an error if a running job keeps some of these slots closed to clients. No other job
    /// may then take them over, and nobody may reopen them.
    package func refusal(ofTakingOver slots: SlotSet) -> ClusterError? {
        closures(of: slots).first { jobs[$0.id]?.status == .running }.map { .conflictingJob($0.id) }
    }

    /// Why a restore or an import cannot write to these slots.
    ///
    /// - Parameter closes: Whether the job closes the slots itself, and so may take them over.
    func refusal(ofFilling slots: SlotSet, closes: Bool) -> ClusterError? {
        // A shard recovery keeps its slots closed precisely so that such a job can take them over,
        // so these closures are no conflict.
        let offered = closures.filter { closes && jobs[$0.id]?.awaitsRestores == true }
        let others = offered.reduce(slots) { $0.subtracting($1.slots) }
        if let refusal = refusal(ofTakingOver: others) { return refusal }
        guard !closes, let closure = closures(of: slots).first else { return nil }
        let message = """
            operation \(closure.id) has left \(name(of: closure.slots)) closed; to restore the \
            keys before clients return, set close_slots (--close-slots)
            """
        return .slotsClosed(by: closure.id, message)
    }

    /// Names the closed slots for a message: as slots, or as databases if the cluster has numbered
    /// databases.
    package func name(of closed: SlotSet) -> String {
        let noun = hasDatabases ? "database" : "slot"
        if closed == .all { return "all \(noun)s" }
        guard closed.ranges.count <= 8 else { return "\(closed.count) \(noun)s" }
        let ranges = closed.ranges.map(\.description).joined(separator: ",")
        return "\(noun)\(closed.count == 1 ? "" : "s") \(ranges)"
    }

    /// Closes the slots, in addition to those that the job has closed before. Slots that another
    /// job has closed are taken over, and are not open in between.
    ///
    /// - Parameter index: Of the entry that is being applied. In ``JobRequest/didStart(_:in:)`` and
    ///   ``JobRequest/didEnd(_:in:)`` it is the job's ``Job/revision``, which is the default.
    package mutating func closeSlots(
        _ closed: SlotSet, to mode: SlotClosure.Mode = .all, by job: JobID,
        at index: Revision? = nil
    ) {
        guard !closed.isEmpty, let index = index ?? jobs[job]?.revision else { return }
        let all = closed.union(closures[job]?.slots ?? SlotSet())
        removeFromClosures(all, index)
        closures[job] = SlotClosure(all, to: mode, by: job, at: index)
        // Advance each shard's revision. Its primary gets no new lease until it has applied that
        // revision, so it either learns that the slots are closed or stops serving.
        for shard in shardsServing(all) { shards[shard]?.revision = index }
    }

    /// Opens the slots that the job has closed, and that no other job has taken over.
    ///
    /// - Parameters:
    ///   - index: As for ``closeSlots(_:to:by:at:)``.
    ///   - slots: Only these are opened.
    package mutating func reopenSlots(
        _ slots: SlotSet = .all, of job: JobID, at index: Revision? = nil
    ) {
        guard let own = closures[job]?.slots.intersection(slots), !own.isEmpty,
            let index = index ?? jobs[job]?.revision
        else { return }
        removeFromClosures(own, index)
    }

    /// The shards that own some of these slots, or import their keys one by one.
    package func shardsServing(_ wanted: SlotSet) -> [ShardID] {
        shards.map(\.id).filter { shard in
            !slots.slots(of: shard).intersection(wanted).isEmpty
                || openSlots.contains { $0.target == shard && wanted.contains($0.slot) }
        }
    }

    mutating func changeClosure(_ change: ClosureChange, _ index: Revision) -> ApplyOutcome {
        switch change.step {
        case .confirm(let job, let closedAt):
            guard isClosingSlots(job), closures[job]?.revision == closedAt else {
                return .unchanged
            }
            closures.update(job) { $0.isInForce = true }
            // Advance the revision, because nodes outside the Raft group only fetch the state when
            // it changes.
            revision = index
        case .reopen(let slots, let seen):
            guard let latest = closures(of: slots).map(\.revision).max() else { return .unchanged }
            if let refusal = refusal(ofTakingOver: slots) { return .refused(refusal) }
            guard latest <= seen else {
                return .refused(.preconditionFailed(expected: seen, actual: latest))
            }
            removeFromClosures(slots, index)
        }
        return .changed
    }

    /// Removes the slots from all closures. The new revision makes every node publish its routing
    /// again.
    private mutating func removeFromClosures(_ slots: SlotSet, _ index: Revision) {
        closures.updateAll { $0.slots = $0.slots.subtracting(slots) }
        closures.removeAll(where: \.slots.isEmpty)
        revision = index
    }
}

extension ClusterError {
    /// Returns the error for a request that is blocked because this job has closed slots to
    /// clients.
    package static func slotsClosed(by job: JobID, _ message: String) -> ClusterError {
        .blocked([Blocker(code: .slotsClosed, subject: "operation:\(job)", message: message)])
    }
}

extension ClusterError {
    /// The error of a restore or an upload that needs empty slots, and finds keys of clients once
    /// it has closed them.
    package static func clientKeys(count: UInt64) -> ClusterError {
        let message = """
            clients wrote \(count == 1 ? "1 key" : "\(count) keys") before the slots were closed, \
            so the operation has written nothing, and the slots open again
            """
        return .blocked([Blocker(code: .holdsKeys, subject: "cluster:-", message: message)])
    }
}

extension Job {
    /// Whether the job has failed with ``ClusterError/clientKeys(count:)``. The leader then opens
    /// its slots, because clients use them.
    package var hasFoundClientKeys: Bool {
        guard case .failed(.blocked(let blockers)) = status,
            restoreRequest != nil || importRequest?.upload != nil
        else { return false }
        return blockers.contains { $0.code == .holdsKeys }
    }
}
