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
    /// Returns the object that the request changes. A precondition checks that object's revision.
    let subject: @Sendable () throws -> Precondition.Subject
    /// Plan the change, and do not make it.
    package var isDryRun = false
    /// Make the change only if the subject has one of these revisions; empty if any will do. For a
    /// node or a shard, the revision of the whole topology counts too.
    package var revisions: [Revision]?
    /// The idempotency key, of 1 to 64 printable characters. The change is made only once, however
    /// often it is requested with this key.
    package var key: IdempotencyKey?
    /// Whether the key is stored in the Raft log. If false, only its form is checked, and a retry
    /// runs like a new request.
    package var storesKey = true
    /// The kinds of risk that the client accepts, so that they do not block the change. A subset of
    /// ``Blocker/Code/overrides``.
    package var overrides: Set<Blocker.Code> = []
    /// Whether the request needs a Raft leader. If false, the idempotency key and the condition are
    /// checked against the last state that this node knows.
    package var needsLeader = true

    /// - Parameter subject: The object that the request changes. It is evaluated only for a dry run
    ///   or a precondition, and not for a retried request.
    package init(of subject: @autoclosure @escaping @Sendable () throws -> Precondition.Subject) {
        self.subject = subject
    }
}

/// The answer to a request that may be a dry run.
package enum RequestOutcome<Value> {
    /// The result of a dry run: what the request would do, and the cluster state it was planned on.
    case planned(ChangePlan, on: Reading)
    case done(Value)
}

/// The state of one client request while it runs: its idempotency key, its precondition, and
/// whether it is a dry run or a retry.
final class ChangeContext: Sendable {
    let key: IdempotencyKey?
    let condition: Precondition?
    let overrides: Set<Blocker.Code>
    /// The state that a dry run plans on.
    let dryRun: Reading?
    /// The result of an earlier request with the same idempotency key.
    let receipt: Receipt?
    /// Whether an existing job has this idempotency key, although the stored result (the receipt)
    /// of the request that created it is gone. The request may then only ask for the same job
    /// again.
    let repeatsJob: Bool
    /// Whether the request's first Raft log entry has been committed.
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
    /// Runs a request with the client's options (dry run, precondition, idempotency key), and
    /// either plans or commits its change. For a retried request, `useCase` runs again with the
    /// ``receipt`` of the first attempt, and nothing is committed.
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
        try Self.check(terms.key?.text)
        var terms = terms
        if !terms.storesKey { terms.key = nil }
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
            // Report the object's revision, so that the client can send it as the precondition of
            // the real request.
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
        if terms.key != nil, context.isOpen, try view.state.repeatContext(for: terms.key) == nil {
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
        guard terms.key != nil || terms.revisions != nil || !terms.needsLeader else {
            return ChangeContext(
                overrides: terms.overrides, dryRun: terms.isDryRun ? await dryRunReading() : nil)
        }
        let reading = try await reading(for: terms)
        let view = reading.view
        let dryRun = terms.isDryRun ? reading : nil
        if let first = try view.state.repeatContext(for: terms.key, dryRun: dryRun) { return first }
        // A job can be kept longer than the stored result (receipt) of its request, so this is
        // still a retry. The precondition was checked when the job was created.
        if let key = terms.key, view.state.jobs.contains(where: { $0.idempotencyKey == key.text }) {
            return ChangeContext(key: key, dryRun: dryRun, repeatsJob: true)
        }
        return ChangeContext(
            key: terms.key, condition: try view.state.condition(on: subject, terms.revisions),
            overrides: terms.overrides, dryRun: dryRun)
    }

    /// Returns the state against which the precondition and the idempotency key are checked. It is
    /// read linearizably, because a lagging node could accept an old revision or miss a key. A node
    /// that is joining another cluster accepts only the cancellation of that join, so such a
    /// request must not wait for the join to end.
    private func reading(for terms: ChangeTerms) async throws(ClusterError) -> Reading {
        guard terms.needsLeader else { return localReading }
        let isWithdrawal = view.state.seal != nil && terms.key == nil
        let view = isWithdrawal ? try await linearizableView() : try await planningView()
        return Reading(view: view, consistency: .linearizable)
    }

    // MARK: For use cases

    /// The result of an earlier request with the same idempotency key; nil unless this is a retry.
    package var receipt: Receipt? { context?.receipt }

    /// For a retry, a change that does nothing; nil for a first request.
    ///
    /// - Parameter awaitsMembers: Whether to wait until the members have applied the first request.
    ///   The result has those that have not.
    package func repetition(awaitsMembers: Bool = false) async -> PlannedChange<[NodeID]>? {
        guard let receipt else { return nil }
        return .unchanged(awaitsMembers ? await pendingNodes(of: receipt.id) : [])
    }

    var isDryRun: Bool { context?.dryRun != nil }

    /// A copy of the service that ignores the request's idempotency key, precondition and other
    /// options. Use it for steps that are safe to repeat.
    var unconditional: ClusterService { with(nil) }

    /// Returns the cluster state to plan a change on: the one that a dry run has already read, or
    /// else ``planningView()``.
    func viewToPlanOn() async throws(ClusterError) -> ClusterView {
        if let reading = context?.dryRun { return reading.view }
        return try await planningView()
    }

    /// Commits a command on behalf of the caller, with the request's idempotency key and
    /// precondition, and waits until this node has applied it.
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
    /// Returns the context for a retry of an earlier request; nil if no result is stored under the
    /// idempotency key.
    ///
    /// - Throws: ``ClusterError/idempotencyKeyReused(_:)`` if another request had the key.
    fileprivate func repeatContext(
        for key: IdempotencyKey?, dryRun: Reading? = nil
    ) throws(ClusterError) -> ChangeContext? {
        guard let key, let receipt = receipt(for: key.text) else { return nil }
        guard receipt.key == key else { throw .idempotencyKeyReused(key.text) }
        return ChangeContext(key: key, dryRun: dryRun, receipt: receipt)
    }

    /// Checks that the subject has one of the `expected` revisions. Returns the precondition to
    /// attach to the Raft log entry, which is checked again when the entry is applied.
    fileprivate func condition(
        on subject: Precondition.Subject, _ expected: [Revision]?
    ) throws(ClusterError) -> Precondition? {
        guard let expected else { return nil }
        // A node that the autopilot has removed has no revision of its own, but an operator can
        // still remove it for good. Check the topology's revision instead.
        if case .node(let node) = subject, tombstones[node]?.mayReturn == true {
            return try condition(on: .topology, expected)
        }
        let actual = try revision(of: subject)
        // An empty list accepts any revision, provided that the object exists (revision above 0).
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
