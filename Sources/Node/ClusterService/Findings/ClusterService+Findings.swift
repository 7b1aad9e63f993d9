package import ClusterEngine
package import EmberCluster
import GossipProtocol
import RaftConsensus

extension ClusterService {
    /// The findings of the whole cluster. Each has its ``Finding/since``.
    ///
    /// The members that are alive are asked for their reports. That takes at most a second, and
    /// needs no leader. A member that does not answer is a finding itself.
    ///
    /// - Parameter release: The version of this program.
    package func findings(in view: ClusterView, release: String) async -> [Finding] {
        let others = view.state.nodes.filter {
            $0.id != view.selfID && $0.address != .none && view.health(of: $0.id) == .alive
        }
        async let latencies = latency(of: view.state.nodes(with: .slow), in: view)
        // Another node may have taken the address of a member.
        let answers = zip(others, await reports(of: others.map(\.address))).compactMap {
            $1?.node == $0.id ? $1 : nil
        }
        var rules = rules(for: view)
        rules.latencies = await latencies
        rules.reader = caller.isNode ? nil : caller.principal
        var own = ownReport(release: release)
        own.wallTime = rules.wallTime
        rules.answers = answers + [ReportAnswer(node: view.selfID, report: own, clockOffset: 0...0)]
        return published.findings.date(rules.all, hasReports: true, at: rules.wallTime)
    }

    /// Notes when findings begin, and keeps this node's report for the others current. It sends
    /// nothing. To be called about once a second.
    ///
    /// - Parameters:
    ///   - release: The version of this program.
    ///   - former: The result of the call before.
    package func trackFindings(release: String, after former: NodeReport?) async -> NodeReport? {
        let view = view.lastKnown
        if published.findings.isNew(view) || published.plans.awaitsMember {
            let rules = rules(for: view)
            published.findings.date(rules.all, hasReports: false, at: rules.wallTime)
        }
        let report = ownReport(release: release)
        guard report != former else { return former }
        return (try? await control.call(.setReport(report))) == nil ? nil : report
    }

    /// Asks the nodes at these addresses for their reports. The result has one element per address,
    /// or is empty if the engine cannot ask now.
    func reports(of addresses: [NodeAddress]) async -> [ReportAnswer?] {
        guard !addresses.isEmpty,
            case .reports(let answers)? = try? await control.call(.collectReports(addresses))
        else { return [] }
        return answers
    }

    /// Whether the member reports data that it has set aside. False if it does not answer.
    func hasSetAsideData(_ id: NodeID, in view: ClusterView) async -> Bool {
        if id == view.selfID { return persistence?.knownSetAside.isEmpty == false }
        guard let address = view.state.nodes[id]?.address, address != .none,
            view.health(of: id) == .alive,
            case let answer?? = await reports(of: [address]).first, answer.node == id
        else { return false }
        return answer.report.failures.contains {
            $0.check.hasPrefix(FindingRules.setAsideCheckPrefix)
        }
    }

    private func rules(for view: ClusterView) -> FindingRules {
        var rules = FindingRules(
            view, ClusterSummary(view), wallTime: wallMilliseconds(), instant: now())
        rules.windowMissingSince = published.findings.windowMissingSince(
            in: view.state, at: rules.wallTime)
        // Skip the plan without a leader: no step is taken then, and the missing leader is already
        // a finding.
        if view.raft.leader != nil { rules.plan = published.plans.localPlan(in: view, at: now()) }
        return rules
    }

    private func ownReport(release: String) -> NodeReport {
        var failing = readiness.filter { !$0.ok }.map { (name: $0.name, message: $0.message) }
        if published.access.table.anonymous != nil, !published.isLoopbackOnly {
            failing.append(
                (
                    FindingRules.credentialsCheck, "clients can connect without authentication"
                ))
        }
        if let conflict = view.condition.timingConflict { failing.append(conflict.failure) }
        if view.condition.needsLongerLease { failing.append(FindingRules.stalling) }
        if let plan = published.plans.leaderPlan(in: view, at: now()) {
            failing += FindingRules.failures(of: plan, in: view.state)
        }
        failing += FindingRules.failures(of: persistence?.knownSetAside ?? [])
        if persistence?.hasUnsavedOrphans == true { failing.append(FindingRules.unsavedOrphans) }
        var report = published.findings.report(failing, release: release, at: wallMilliseconds())
        report.leaseRisk = view.condition.leaseRisk
        return report
    }
}
