package import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus

extension ClusterService {
    /// Returns the findings of the whole cluster, each with the time when it began.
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
        // Check the id in each answer, because a different node may now be running at a member's
        // address.
        let answers = zip(others, await reports(of: others.map(\.address))).compactMap {
            $1?.node == $0.id ? $1 : nil
        }
        let tracker = FindingTracker(self, release: release)
        var rules = tracker.rules(for: view)
        rules.latencies = await latencies
        rules.reader = caller.isNode ? nil : caller.principal
        var own = tracker.ownReport()
        own.wallTime = rules.wallTime
        rules.answers = answers + [ReportAnswer(node: view.selfID, report: own, clockOffset: 0...0)]
        return published.findings.date(rules.all, hasReports: true, at: rules.wallTime)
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
}
