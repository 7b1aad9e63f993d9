import ClusterEngine
package import EmberCluster
import GossipProtocol
import KeyImport
import RaftConsensus

/// Tracks the problems that this node can detect without querying other nodes: findings from its
/// view of the cluster, and failures of its own checks. ``FindingHistory`` stores when each began.
package struct FindingTracker: Sendable {
    private let service: ClusterService
    /// The version of this program.
    private let release: String
    private let executor: (any TaskExecutor)?

    /// - Parameter executor: Runs the rules, whose time grows with the cluster.
    package init(_ service: ClusterService, release: String, executor: (any TaskExecutor)? = nil) {
        self.executor = executor
        self.service = service
        self.release = release
    }

    /// Notes when findings begin, and keeps this node's report for the others current. It sends
    /// nothing. To be called about once a second.
    ///
    /// - Parameter former: The result of the call before.
    package func track(after former: NodeReport?) async -> NodeReport? {
        let published = service.published
        // A bootstrap changes the view all the time, and leaves none of its findings behind.
        if !service.view.state.jobs.contains(where: \.isRunningBootstrap),
            published.findings.isNew(published.content.generation) || published.plans.awaitsMember
        {
            await withTaskExecutorPreference(executor) {
                let found = mayAnswer ? rules(for: service.view.lastKnown).all : []
                published.findings.date(found, hasReports: false, at: service.wallMilliseconds())
            }
        }
        let report = ownReport()
        guard report != former else { return former }
        return (try? await service.control.call(.setReport(report))) == nil ? nil : report
    }

    /// Whether this node may be the one that reports the findings. In a large cluster that is the
    /// leader. If all nodes ran the rules there, each failure would cost each a pass over all.
    private var mayAnswer: Bool {
        let view = service.view
        return !view.state.isLarge || view.raft.role != .observer
    }

    /// Sets up the rules that produce findings from this view, without status reports from other
    /// nodes.
    func rules(for view: ClusterView) -> FindingRules {
        var rules = FindingRules(
            view, ClusterSummary(view), wallTime: service.wallMilliseconds(),
            instant: service.now())
        rules.windowMissingSince = service.published.findings.windowMissingSince(
            in: view.state, at: rules.wallTime)
        // Skip the plan without a leader: no step is taken then, and the missing leader is already
        // a finding.
        if view.raft.leader != nil {
            rules.plan = service.published.plans.localPlan(in: view, at: service.now())
        }
        return rules
    }

    /// Builds the status report that this node sends to other nodes, which lists its failing
    /// checks.
    func ownReport() -> NodeReport {
        var failing = service.readiness.filter { !$0.ok }.map {
            (name: $0.name, message: $0.message)
        }
        if service.published.access.table.anonymous != nil, !service.published.isLoopbackOnly {
            failing.append(
                (
                    FindingRules.credentialsCheck, "clients can connect without authentication"
                ))
        }
        if let conflict = service.view.condition.timingConflict { failing.append(conflict.failure) }
        if service.view.condition.needsLongerLease { failing.append(FindingRules.stalling) }
        if let plan = service.published.plans.leaderPlan(in: service.view, at: service.now()) {
            failing += FindingRules.failures(of: plan, in: service.view.state)
        }
        failing += FindingRules.failures(of: service.persistence?.knownSetAside ?? [])
        if service.persistence?.hasUnsavedOrphans == true {
            failing.append(FindingRules.unsavedOrphans)
        }
        if let export = service.view.lastKnown.state.runningExport,
            let stall = service.imports.progress(of: export.id)?.stall
        {
            failing.append((FindingRules.exportCheck, stall))
        }
        var report = service.published.findings.report(
            failing, release: release, at: service.wallMilliseconds())
        report.leaseRisk = service.view.condition.leaseRisk
        if case .shortLease(_, _, let minimum) = service.view.condition.timingConflict {
            report.leaseLengthMin = minimum
        }
        report.syncPersistence = service.persistence?.syncPersistence ?? .off
        return report
    }
}
