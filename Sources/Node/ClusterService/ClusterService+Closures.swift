// Slots that an operation has closed to clients (see "An operation can close slots to clients" in
// DataPath/DESIGN.md).

import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Lets clients use the given slots again, where an operation that has ended (such as a failed
    /// restore) has left them closed.
    ///
    /// The commit throws ``ClusterError/conflictingJob(_:)`` if a running operation has closed one.
    package func reopenSlots(_ wanted: SlotSet) async throws(ClusterError) -> PlannedChange<Void> {
        try authorize(.admin)
        let state = try await viewToPlanOn().state
        // The audit log should list only the slots that were closed, not all the requested ones.
        let slots = wanted.intersection(state.closedSlots)
        let change = ClosureChange(.reopen(slots, seen: state.revision))
        let command = ClusterCommand.changeClosure(change)
        return PlannedChange { view throws(ClusterError) in
            var plan = try ChangePlan(checking: command, in: view)
            for closure in view.state.closures(of: slots) {
                let opened = closure.slots.intersection(slots)
                plan.steps.append(.reopenSlots(opened.ranges, of: closure.id))
                plan.warnings.append(.risk(view.state.risk(ofOpening: opened, closure)))
            }
            return plan
        } commit: { () throws(ClusterError) in
            _ = try await commit(command)
        }
    }
}

extension ClusterState {
    /// The risk that an admin accepts by reopening these slots, as a clause for a message.
    fileprivate func risk(ofOpening opened: SlotSet, _ closure: SlotClosure) -> String {
        let job = jobs[closure.id]
        let slots = name(of: opened)
        if let target = job?.exportRequest?.target {
            return """
                the export copies no more writes to \(target); if clients write to both sides, \
                their keys will differ
                """
        }
        guard closure.mode == .writes else {
            return """
                keys may be missing in \(slots); if a client writes to a missing key, a later \
                restore cannot merge its old value with the new one
                """
        }
        return job == nil
            ? "if an import has closed \(slots), keys may be missing or out of date there"
            : """
            keys may be missing or out of date in \(slots), and a new import can no longer \
            continue this one
            """
    }

    /// Why clients cannot read the keys of the slot; nil unless it is closed to them.
    func refusal(ofReading slot: HashSlot) -> ClusterError? {
        closures.first { $0.slots.contains(slot) && $0.refuses(isWrite: false) }.map {
            .notReady("\(name(of: SlotSet(slot))) is closed by operation \($0.id)")
        }
    }

    /// Returns the blockers of a job that reads or writes these slots: one for each operation that
    /// has closed some of them to that kind of access.
    func blockers(ofClosed wanted: SlotSet, isWrite: Bool) -> [JobBlocker] {
        closures(of: wanted).filter { $0.refuses(isWrite: isWrite) }.map { closure in
            let closed = closure.slots.intersection(wanted)
            let primary = closed.ranges.first.flatMap { self.primary(of: $0.start) }
            let message = "operation \(closure.id) has closed \(name(of: closed))"
            return JobBlocker(
                address: primary?.address.resp ?? "",
                reason: .slotsClosed(by: closure.id, message))
        }
    }
}
