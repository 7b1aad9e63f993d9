// Applies the terms of a request (dry run, precondition, idempotency key) in one location; see
// "The HTTP contract" in HTTPAdapter/DESIGN.md. A use case does not deal with them: it returns a
// `PlannedChange`, which `perform` plans or commits. `commit` skips a retried request, and attaches
// the idempotency key and the precondition to the request's first log entry.

import ClusterEngine
package import EmberCluster
import Synchronization

/// The options that a client may attach to any change: a dry run, a precondition, an idempotency
/// key, and the risks that it accepts.
package struct ChangeTerms: Sendable {
    /// Finds the object that is changed. A condition is about its revision.
    let subject: @Sendable () throws -> Precondition.Subject
    /// Plan the change, and do not make it.
    package var isDryRun = false
    /// Make the change only if the subject has one of these revisions; empty if any will do. For a
    /// node or a shard, the revision of the whole topology counts too.
    package var revisions: [Revision]?
    /// The idempotency key, of 1 to 64 printable characters. The change is made only once, however
    /// often it is requested with this key.
    package var key: IdempotencyKey?
    /// The risk that the client accepts: some of ``Blocker/Code/overrides``.
    package var overrides: Set<Blocker.Code> = []
    /// Whether the request needs a Raft leader. If false, the idempotency key and the condition are
    /// checked against the last state that this node knows.
    package var needsLeader = true

    /// - Parameter subject: Evaluated only for a dry run or a condition, and not for a repeat.
    package init(of subject: @autoclosure @escaping @Sendable () throws -> Precondition.Subject) {
        self.subject = subject
    }
}

/// The answer to a request that may be a dry run.
package enum RequestOutcome<Value> {
    /// A dry run: what the request would do in that state.
    case planned(ChangePlan, on: Reading)
    case done(Value)
}

/// One run of a use case under a client's terms.
final class ChangeContext: Sendable {
    let key: IdempotencyKey?
    let condition: Precondition?
    let overrides: Set<Blocker.Code>
    /// The state that a dry run plans on.
    let dryRun: Reading?
    /// The result of an earlier request with the same idempotency key.
    let receipt: Receipt?
    /// Whether a job has this idempotency key although no receipt does. In that case the request
    /// may only ask for the same job again.
    let repeatsJob: Bool
    /// Whether the log has the request's first entry.
    let hasCommitted = Mutex(false)

    init(
        key: IdempotencyKey? = nil, condition: Precondition? = nil,
        overrides: Set<Blocker.Code> = [], dryRun: Reading? = nil,
        receipt: Receipt? = nil, repeatsJob: Bool = false
    ) {
        self.key = key
        self.condition = condition
        self.overrides = overrides
        self.dryRun = dryRun
        self.receipt = receipt
        self.repeatsJob = repeatsJob
    }

    /// Whether the idempotency key and the condition still have to be attached to a log entry.
    var isOpen: Bool { receipt == nil && !hasCommitted.withLock { $0 } }

    /// - Throws: ``ClusterError/idempotencyKeyReused(_:)`` if a job has the key, and the command
    ///   does not ask for that job.
    func checkKey(for command: ClusterCommand) throws(ClusterError) {
        guard repeatsJob, isOpen, let key = key?.text else { return }
        guard case .createJob(let job) = command.action, job.idempotencyKey == key else {
            throw .idempotencyKeyReused(key)
        }
    }
}

extension ClusterService {
    /// Runs a use case under the client's terms, and plans or commits its change. For a retried
    /// request, the use case runs again with the ``receipt`` of the first attempt, and nothing is
    /// committed.
    ///
    /// - Parameter useCase: Gets the service for this request. The result of its change is the
    ///   adapter's reply, which may be a refusal too.
    /// - Throws: What the subject, the use case, its change or its reply throws.
    ///   ``ClusterError/preconditionFailed(expected:actual:)`` and
    ///   ``ClusterError/idempotencyKeyReused(_:)``, also in a dry run.
    package func perform<Reply>(
        on terms: ChangeTerms,
        _ useCase: (ClusterService) async throws -> PlannedChange<Result<Reply, any Error>>
    ) async throws -> RequestOutcome<Reply> {
        let subject = try subject(of: terms)
        try authorize(.operator)
        let context = try await context(for: terms, about: subject)
        let service = with(context)
        if let reading = context.dryRun {
            var plan = ChangePlan(revision: reading.view.state.revision)
            guard context.receipt == nil else { return .planned(plan, on: reading) }
            let change = try await useCase(service)
            if let show = change.plan {
                plan = try await show(reading.view).overriding(terms.overrides)
            } else {
                // There is nothing to commit, but the request may still be refused.
                _ = try await change.commit().get()
            }
            // The client sends this revision as its condition.
            if !subject.isInTopology {
                plan.revision = (try? reading.view.state.revision(of: subject)) ?? 0
            }
            return .planned(plan, on: reading)
        }
        let reply: Reply
        do { reply = try await useCase(service).commit().get() } catch {
            // The same request may have been committed through another node in the meantime.
            guard context.isOpen, let first = try view.state.repeatContext(for: terms.key)
            else { throw error }
            return .done(try await useCase(with(first)).commit().get())
        }
        if terms.key != nil, context.isOpen {
            // The request changed nothing. Store its key with an empty entry, so that a retry also
            // changes nothing, even if the state is different by then.
            do { try await service.commit(.audit([])) } catch {
                guard try view.state.repeatContext(for: terms.key) != nil else { throw error }
            }
        }
        return .done(reply)
    }

    private func subject(of terms: ChangeTerms) throws -> Precondition.Subject {
        guard terms.isDryRun || terms.revisions != nil else { return .topology }
        // A retry does not check the condition again, and its subject may no longer exist.
        if let key = terms.key, view.state.receipt(for: key.text) != nil { return .topology }
        return try terms.subject()
    }

    private func context(
        for terms: ChangeTerms, about subject: Precondition.Subject
    ) async throws(ClusterError) -> ChangeContext {
        try Self.check(terms.key?.text)
        guard terms.key != nil || terms.revisions != nil || !terms.needsLeader else {
            return ChangeContext(
                overrides: terms.overrides, dryRun: terms.isDryRun ? await dryRunReading() : nil)
        }
        let reading = try await reading(for: terms)
        let view = reading.view
        let dryRun = terms.isDryRun ? reading : nil
        if let first = try view.state.repeatContext(for: terms.key, dryRun: dryRun) { return first }
        // A job can outlive its receipt. The condition was checked when the job was created.
        if let key = terms.key, view.state.jobs.contains(where: { $0.idempotencyKey == key.text }) {
            return ChangeContext(key: key, dryRun: dryRun, repeatsJob: true)
        }
        return ChangeContext(
            key: terms.key, condition: try view.state.condition(on: subject, terms.revisions),
            overrides: terms.overrides, dryRun: dryRun)
    }

    /// The state against which the terms are checked. It is read linearizably, because a lagging
    /// node could accept an old revision or miss an idempotency key. A node that is joining another
    /// cluster accepts only the cancellation of that join, so such a request must not wait for the
    /// join to end.
    private func reading(for terms: ChangeTerms) async throws(ClusterError) -> Reading {
        guard terms.needsLeader else { return localReading }
        let isWithdrawal = view.state.seal != nil && terms.key == nil
        let view = isWithdrawal ? try await linearizableView() : try await planningView()
        return Reading(view: view, consistency: .linearizable)
    }

    // MARK: For use cases

    /// The result of an earlier request with the same idempotency key; nil unless this is a retry.
    package var receipt: Receipt? { context?.receipt }

    var isDryRun: Bool { context?.dryRun != nil }

    /// The same service without the client's terms, for steps that are safe to make again.
    var unconditional: ClusterService { with(nil) }

    /// The view of the dry run, or else ``planningView()``.
    func viewToPlanOn() async throws(ClusterError) -> ClusterView {
        if let reading = context?.dryRun { return reading.view }
        return try await planningView()
    }

    /// Commits a command for the caller and under its terms, and waits until this node has applied
    /// it.
    ///
    /// - Parameter summary: The text for the audit log; nil to derive it from the command.
    @discardableResult
    func commit(
        _ command: ClusterCommand, as summary: ChangeSummary? = nil
    ) async throws(ClusterError) -> ApplyOutcome {
        guard !isDryRun else {
            throw .internal(
                """
                the dry run of \(caller.action) tried to change the cluster and was stopped; \
                please report this bug
                """)
        }
        if let receipt { return receipt.outcome }
        try context?.checkKey(for: command)
        let state = await stableView().state
        try authorize(command.requiredRole)
        let open = context?.isOpen == true ? context : nil
        guard !caller.isNode || open != nil else { return try await propose(command, in: state.id) }
        let summary = summary ?? ChangeSummary(command, in: state.id)
        let origin = ChangeOrigin(
            record(.change, of: caller, summary), key: open?.key, condition: open?.condition)
        let outcome = try await propose(.requested(origin, command), in: state.id)
        open?.hasCommitted.withLock { $0 = true }
        return outcome
    }
}

extension ClusterState {
    /// The context of a request that repeats an earlier one; nil if the key has no receipt.
    ///
    /// - Throws: ``ClusterError/idempotencyKeyReused(_:)`` if another request had the key.
    fileprivate func repeatContext(
        for key: IdempotencyKey?, dryRun: Reading? = nil
    ) throws(ClusterError) -> ChangeContext? {
        guard let key, let receipt = receipt(for: key.text) else { return nil }
        guard receipt.key == key else { throw .idempotencyKeyReused(key.text) }
        return ChangeContext(key: key, dryRun: dryRun, receipt: receipt)
    }

    /// Checks the client's condition, and returns the one that the log must check again.
    fileprivate func condition(
        on subject: Precondition.Subject, _ expected: [Revision]?
    ) throws(ClusterError) -> Precondition? {
        guard let expected else { return nil }
        // A node that the planner has removed has no revision, but an operator can still remove it.
        if case .node(let node) = subject, tombstones[node]?.mayReturn == true {
            return try condition(on: .topology, expected)
        }
        let actual = try revision(of: subject)
        // Only what does not exist has the revision 0.
        if expected.isEmpty, actual > 0 { return nil }
        guard expected.contains(actual) else {
            if subject.isInTopology, expected.contains(revision) {
                return Precondition(cluster: id, subject: .topology, revisions: [revision])
            }
            throw .preconditionFailed(expected: expected.last ?? 0, actual: actual)
        }
        return Precondition(cluster: id, subject: subject, revisions: [actual])
    }
}
