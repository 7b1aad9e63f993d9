// The one way by which a client's terms reach the log (DESIGN D9). A use case knows nothing of
// them: it calls `commit`, which ends a dry run, skips a repeat, and adds the key and the condition
// to the first entry.

import ClusterEngine
package import EmberCluster
import RaftConsensus
import Synchronization

/// What a client may demand of any change.
package struct ChangeTerms: Sendable {
    /// The object that is changed. A condition is about its revision.
    package var subject: Precondition.Subject
    /// Plan the change, and do not make it.
    package var isDryRun = false
    /// Make the change only if the subject has one of these revisions; empty if any will do. For a
    /// node or a shard, the revision of the whole topology counts too.
    package var revisions: [Revision]?
    /// Make the change once, however often it is asked for. 1 to 64 printable characters.
    package var key: IdempotencyKey?
    /// The harm that the client accepts: some of ``Blocker/Code/overrides``.
    package var overrides: Set<Blocker.Code> = []

    package init(of subject: Precondition.Subject) { self.subject = subject }
}

/// The answer to a request that may be a dry run.
package enum RequestOutcome<Result: Sendable>: Sendable {
    /// A dry run: what the request would do in that state.
    case planned(ChangePlan, on: Reading)
    case done(Result)
}

/// One run of a use case under a client's terms.
final class ChangeContext: Sendable {
    let key: IdempotencyKey?
    let condition: Precondition?
    let overrides: Set<Blocker.Code>
    /// The state that a dry run plans on.
    let dryRun: Reading?
    /// What the same request has made before.
    let receipt: Receipt?
    /// A job has the key, and there is no receipt. The request may only ask for that job again.
    let repeatsJob: Bool
    /// Whether the log has the request's first entry, and the result of a dry run.
    let progress = Mutex<(hasCommitted: Bool, plan: ChangePlan?)>((false, nil))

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

    /// Whether the terms still wait for an entry to carry them.
    var isOpen: Bool { dryRun == nil && receipt == nil && !progress.withLock { $0.hasCommitted } }
}

extension ClusterService {
    /// Runs a use case under the terms. A repeated request runs it again with the ``receipt`` of
    /// the first, and commits nothing.
    ///
    /// - Returns: The plan of a dry run, or else the result of the use case.
    /// - Throws: ``ClusterError/preconditionFailed(expected:actual:)`` and
    ///   ``ClusterError/idempotencyKeyReused(_:)``, also in a dry run.
    package func change<Value: Sendable, Failure: Error>(
        on terms: ChangeTerms, _ useCase: (ClusterService) async -> Result<Value, Failure>
    ) async throws(ClusterError) -> RequestOutcome<Result<Value, Failure>> {
        try authorize(.operator)
        let context = try await context(for: terms)
        if let reading = context.dryRun, context.receipt != nil {
            return .planned(ChangePlan(revision: reading.view.state.revision), on: reading)
        }
        let service = with(context)
        let result = await useCase(service)
        if let reading = context.dryRun {
            let found = context.progress.withLock { $0.plan }
            if found == nil, case .failure = result { return .done(result) }
            var plan =
                found?.overriding(terms.overrides)
                ?? ChangePlan(revision: reading.view.state.revision)
            // The client sends this revision as its condition.
            if !terms.subject.isInTopology {
                plan.revision = (try? reading.view.state.revision(of: terms.subject)) ?? 0
            }
            return .planned(plan, on: reading)
        }
        guard let key = terms.key, context.isOpen else { return .done(result) }
        if case .success = result {
            // There was nothing to do. A repeat must do nothing either, whatever the state is then.
            do { try await service.commit(.audit([])) } catch {
                guard try view.state.receipt(repeating: key) != nil else { throw error }
            }
            return .done(result)
        }
        // The same request at another node may have come first.
        guard let receipt = try view.state.receipt(repeating: key) else { return .done(result) }
        return .done(await useCase(with(ChangeContext(key: key, receipt: receipt))))
    }

    private func context(for terms: ChangeTerms) async throws(ClusterError) -> ChangeContext {
        try Self.check(terms.key?.text)
        guard terms.key != nil || terms.revisions != nil else {
            return ChangeContext(
                overrides: terms.overrides, dryRun: terms.isDryRun ? await dryRunReading() : nil)
        }
        // A node that lags could accept an old revision, or miss a key. One that joins another
        // cluster takes only the withdrawal of that join, which must not wait for its end.
        let isWithdrawal = view.state.seal != nil && terms.key == nil
        let view = isWithdrawal ? try await linearizableView() : try await planningView()
        let dryRun = terms.isDryRun ? Reading(view: view, consistency: .linearizable) : nil
        if let key = terms.key {
            if let receipt = try view.state.receipt(repeating: key) {
                return ChangeContext(key: key, dryRun: dryRun, receipt: receipt)
            }
            // A job can outlive its receipt. The condition held when it was made.
            if view.state.jobs.contains(where: { $0.idempotencyKey == key.text }) {
                return ChangeContext(key: key, dryRun: dryRun, repeatsJob: true)
            }
        }
        return ChangeContext(
            key: terms.key, condition: try view.state.condition(for: terms),
            overrides: terms.overrides, dryRun: dryRun)
    }

    // MARK: For use cases

    /// What the same request has made before; nil unless this is a repeat.
    package var receipt: Receipt? { context?.receipt }

    /// The view to plan on; nil unless this is a dry run.
    var dryRunView: ClusterView? { context?.dryRun?.view }

    /// The same service without the client's terms, for steps that are safe to make again.
    var unconditional: ClusterService { with(nil) }

    /// Makes the plan the result of the dry run.
    ///
    /// - Returns: An error to end the use case with. No client sees it.
    func endDryRun(with plan: ChangePlan) -> ClusterError {
        context?.progress.withLock { $0.plan = plan }
        return .internal("the dry run has ended")
    }

    /// Ends a dry run of a change that is no entry of the log. Does nothing otherwise.
    func endDryRun(before summary: ChangeSummary) throws(ClusterError) {
        guard let view = dryRunView else { return }
        throw endDryRun(with: ChangePlan(steps: [.change(summary)], revision: view.state.revision))
    }

    /// Commits a change for the caller and on its terms, and waits for it here.
    ///
    /// - Parameter summary: What the audit says, if the command does not say it.
    @discardableResult
    func commit(
        _ command: ClusterCommand, as summary: ChangeSummary? = nil
    ) async throws(ClusterError) -> ApplyOutcome {
        if let receipt { return receipt.outcome }
        if let context, context.repeatsJob, context.isOpen || context.dryRun != nil,
            let key = context.key?.text
        {
            guard case .createJob(let job) = command.action, job.idempotencyKey == key else {
                throw .idempotencyKeyReused(key)
            }
        }
        if let view = dryRunView {
            let step = ChangePlan.Step.change(summary ?? ChangeSummary(command, in: view.state.id))
            throw endDryRun(with: try Self.plan(command, as: step, in: view))
        }
        let state = await stableView().state
        try authorize(command.requiredRole)
        let open = context?.isOpen == true ? context : nil
        guard !caller.isNode || open != nil else { return try await propose(command, in: state.id) }
        let summary = summary ?? ChangeSummary(command, in: state.id)
        let origin = ChangeOrigin(
            record(.change, of: caller, summary), key: open?.key, condition: open?.condition)
        let outcome = try await propose(.requested(origin, command), in: state.id)
        open?.progress.withLock { $0.hasCommitted = true }
        return outcome
    }
}

extension ClusterState {
    /// - Throws: ``ClusterError/idempotencyKeyReused(_:)`` if another request had the key.
    fileprivate func receipt(repeating key: IdempotencyKey) throws(ClusterError) -> Receipt? {
        guard let receipt = receipt(for: key.text) else { return nil }
        guard receipt.key == key else { throw .idempotencyKeyReused(key.text) }
        return receipt
    }

    /// Checks the client's condition, and returns the one that the log must check again.
    fileprivate func condition(for terms: ChangeTerms) throws(ClusterError) -> Precondition? {
        guard let expected = terms.revisions else { return nil }
        let (subject, actual) = (terms.subject, try revision(of: terms.subject))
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
