// The rules for a cluster with a spec (see "Planner and impact" in ClusterEngine/DESIGN.md). A
// deviation from the spec is not a finding while the autopilot is correcting it. It becomes one
// when it needs an operator: the plan has a blocker, or steps that are only advised.
//
// Each node plans on its own view. Only the leader knows memory use and load, so it sends the
// blockers and steps that depend on them as failures in its report.

import ClusterEngine
import EmberCluster

extension FindingRules {
    private typealias PlanBlocker = ClusterPlan.Blocker

    /// The findings about blockers that keep the cluster from reaching its spec. There is one for
    /// each kind of blocker, because one cause can block all shards.
    var specBlocked: [Finding] {
        guard let plan else { return [] }
        return PlanBlocker.Code.allCases.compactMap { code -> Finding? in
            let own = plan.blockers.filter { $0.code == code }
            let reported = leaderFailure(code.check)
            guard var evidence = own.map(\.message).abridged ?? reported?.message,
                let (remedy, commands) = remedy(for: code)
            else { return nil }
            let host = code == .tooFewDomains ? onlyHost : nil
            if let host {
                evidence = "all nodes are on host \(host), so a shard's copies would fail together"
            }
            var finding = Finding(
                .specBlocked, of: cluster, since: own.isEmpty ? reported?.since : nil, evidence,
                remedy: remedy, commands)
            finding.id = Finding.id(of: .specBlocked, blocker(code).subject)
            let isIntended = code == .paused && own.allSatisfy { $0.goal > .shards }
            return finding.lowered(to: .info, if: isIntended || host != nil)
                .part(
                    of: zone(explaining: own) + causes(of: code, own),
                    adding: code == .needsNodes ? evidence : nil)
        }
    }

    private var hasZones: Bool { state.nodes.contains { !$0.zone.isEmpty } }

    /// The host name if all nodes run on one machine, as in a local cluster; otherwise nil. Such a
    /// cluster still counts as matching its spec.
    private var onlyHost: String? {
        let hosts = Set(state.nodes.filter { $0.address != .none }.map(\.host))
        return hosts.count == 1 && !hasZones ? hosts.first : nil
    }

    /// The findings that explain all these blockers, which have the same code.
    private func causes(of code: PlanBlocker.Code, _ blockers: [PlanBlocker]) -> [Finding.Whole] {
        if code == .needsNodes { return [blocker(.tooManyDown)] }
        let onOneHost = Set(summary.shardsOnOneHost.map { "shard:\($0)" })
        guard code == .tooFewDomains, blockers.allSatisfy({ onOneHost.contains($0.subject) })
        else { return [] }
        return blockers.prefix(1).map { (.copiesOnOneHost, $0.subject) }
    }

    var stepsAdvised: [Finding] {
        guard let plan else { return [] }
        let steps = plan.advisedSteps(in: state)
        let reported = ClusterPlan.Goal.allCases.compactMap { leaderFailure($0.check) }
        guard let reasons = (steps.map(\.reason) + reported.map(\.message)).abridged
        else { return [] }
        let concernsShape =
            steps.contains { $0.goal <= .shards }
            || leaderFailure(ClusterPlan.Goal.copies.check) != nil
        return [
            Finding(
                .stepsAdvised, of: cluster, since: steps.isEmpty ? reported.first?.since : nil,
                "the autopilot's plan has steps that an operator must apply: \(reasons)",
                remedy: "review and apply the plan, or set mode to auto in the spec",
                .steps([.showPlan, .applyPlan])
            ).lowered(to: .info, if: !concernsShape)
        ]
    }

    /// The remedy for a kind of blocker; nil if the blocker clears by itself, or if the findings
    /// about slots or zones report it.
    private func remedy(for code: PlanBlocker.Code) -> (String, Finding.Commands)? {
        switch code {
        case .waiting, .noPrimary, .slotsUnassigned, .zoneDown: return nil
        case .primaryLostKeys: return ("see the finding about that replica", .only(.showPlan))
        case .needsNodes:
            let remedy = "add nodes, start the nodes that are down, or change the spec"
            return (remedy, .only(.addNode))
        case .tooFewDomains:
            let isByHost = state.automation.spec?.failureDomain == .host || !hasZones
            let remedy =
                isByHost
                ? "add a node on another host, or correct the nodes' --host-label option"
                : "add a node in another zone, or correct the nodes' --zone option"
            return (remedy, .only(.addNode))
        case .noRoom:
            let remedy = """
                raise maxmemory, add larger nodes, or free up disk space; 'emberctl set-aside \
                list' (GET /v1/set_aside) shows saved key files that you may no longer need
                """
            return (remedy, .only(.showPlan))
        case .noCandidate where !state.impairments.isEmpty:
            let remedy = "repair the impaired node, or give its shard a healthy replica"
            return (remedy, .only(.showPlan))
        case .noCandidate where wantsNoReplicas:
            let remedy = "raise replicas_per_shard in the spec, or change its preferred_zones"
            return (remedy, .only(.showSpec))
        case .noCandidate:
            let remedy = "change the promotion rule of a replica, or the spec's preferred_zones"
            return (remedy, .only(.showPlan))
        case .tooManyDown:
            return (
                "start or add nodes; automatic repair resumes when two thirds of the nodes are up",
                .only(.addNode)
            )
        case .paused where state.pause(of: .autopilot, at: wallTime) != nil:
            return (
                "resume the autopilot when you no longer need the pause", .only(.resumeAutopilot)
            )
        case .paused:
            let remedy = """
                wait until the autopilot may move manually placed primaries and slots again, or \
                shorten that delay with hold_ms in the spec
                """
            return (remedy, .only(.showSpec))
        case .stepFailed:
            return ("fix the error that made the autopilot's step fail", .only(.showPlan))
        case .risky:
            let remedy = """
                see the autopilot's plan for why its next step would stop writes or lose keys, \
                and fix the cause or change the spec; to accept losing keys, set the spec again \
                with the override loses_keys
                """
            return (remedy, .only(.showPlan))
        case .impairmentPersists:
            let remedy = """
                check whether the affected shard is too large or too busy for its nodes, and \
                check the network of its primary
                """
            return (remedy, .only(.showPlan))
        case .linkCut: return ("repair the network between these nodes", .only(.showPlan))
        case .hotSlot:
            let remedy = "use different hash tags to spread the hot slot's keys over more slots"
            return (remedy, .only(.showPlan))
        case .needsShards:
            return (
                "add nodes, and increase the number of shards in the spec",
                .steps([.addNode, .showSpec])
            )
        }
    }

    private func blocker(_ code: PlanBlocker.Code) -> Finding.Whole {
        (.specBlocked, "\(cluster):\(code.rawValue)")
    }

    // MARK: For other rules

    /// Whether the spec asks for no replicas, and the settings require none.
    var wantsNoReplicas: Bool {
        state.shapingSpec?.replicasPerShard == 0 && !state.settings.requiresReplicas
    }

    /// Whether the autopilot's plan has concluded that replacing this impaired node would not help,
    /// because its replacement would have the same problem.
    func hasPersistentFault(_ node: NodeID) -> Bool {
        guard let plan, let shard = state.nodes[node]?.shard else { return false }
        let goal: ClusterPlan.Goal = state.role(of: node) == .replica ? .copies : .primaries
        return plan.blockers.contains {
            $0.code == .impairmentPersists && $0.goal == goal && $0.subject == "shard:\(shard)"
        }
    }

    /// The findings that may say why the autopilot does not repair the shard.
    func repairBlockers(of shard: ShardID) -> [Finding.Whole] {
        guard plan != nil, let spec = state.shapingSpec else { return [] }
        let own = ["shard:\(shard)", cluster].flatMap { blockersBySubject[$0] ?? [] }
            .filter { $0.goal == .copies }
        let advice: [Finding.Whole] =
            state.isAutomatic(.copies, by: spec) ? [] : [(.stepsAdvised, cluster)]
        return (own.map(\.code) + [.noRoom]).map(blocker) + advice
    }

    /// The findings that may say why the autopilot does not replace a node that is down. Empty
    /// while the autopilot still waits for the node to come back.
    func repairBlockers(ofAbsent node: ClusterNode) -> [Finding.Whole] {
        hasBlocker(.waiting, on: "node:\(node.id)") ? [] : repairBlockers(of: node.shard)
    }

    func hasBlocker(_ code: ClusterPlan.Blocker.Code, on subject: String) -> Bool {
        blockersBySubject[subject]?.contains { $0.code == code } == true
    }

    /// The advice on how to give a shard another replica in a cluster whose spec decides on the
    /// members.
    func replicaOffer(
        by spec: ClusterSpec, hasSpare: Bool
    ) -> (remedy: String, commands: Finding.Commands) {
        switch (state.isAutomatic(.copies, by: spec), hasSpare) {
        case (true, true):
            return (
                "wait for the autopilot to assign a spare to the shard", .only(.showPlan)
            )
        case (true, false):
            return (
                "add a node, which the autopilot will assign to the shard", .only(.addNode)
            )
        case (false, true):
            return (
                "apply the autopilot's plan to assign a spare to the shard", .only(.applyPlan)
            )
        case (false, false):
            return (
                "add a node and apply the autopilot's plan", .steps([.addNode, .applyPlan])
            )
        }
    }

    // MARK: The leader's report

    /// The blockers and advised steps that depend on memory use or load, as failures for the
    /// leader's ``NodeReport``. The other nodes lack the measurements to find them.
    static func failures(
        of plan: ClusterPlan, in state: ClusterState
    ) -> [(name: String, message: String)] {
        let blockers = plan.lastingBlockers.filter {
            $0.goal == .load || [.noRoom, .needsShards, .risky].contains($0.code)
        }
        var failures = PlanBlocker.Code.allCases.compactMap { code in
            blockers.filter { $0.code == code }.map(\.message).abridged
                .map { (name: code.check, message: $0) }
        }
        let steps = plan.advisedSteps(in: state)
        for goal in plan.goalsShortOfMemory.union([.load]).sorted() {
            let reasons = steps.filter { $0.goal == goal }.map(\.reason).abridged
            if let reasons { failures.append((goal.check, reasons)) }
        }
        return failures
    }

    /// Whether this entry of a node's report is about the autopilot's plan, and thus comes from
    /// ``failures(of:in:)``.
    static func isOfPlan(_ check: String) -> Bool {
        [Finding.Code.specBlocked, .stepsAdvised].contains { check.hasPrefix($0.rawValue) }
    }

    private func leaderFailure(_ check: String) -> (message: String, since: Int64)? {
        let leader = view.leader?.id
        return answers?.first { $0.node == leader }?.report.failures.first { $0.check == check }
            .map { (message: $0.message, since: max(0, min($0.since, wallTime))) }
    }
}

extension ClusterPlan {
    /// The steps that wait for an operator. Empty unless one of them could start now.
    fileprivate func advisedSteps(in state: ClusterState) -> [Step] {
        guard let spec = state.automation.spec else { return [] }
        let goals = Goal.allCases.filter { !state.isAutomatic($0, by: spec) }
        let advised = steps.filter { goals.contains($0.goal) }
        return advised.contains(where: \.isReady) ? advised : []
    }
}

extension ClusterPlan.Blocker.Code {
    /// The name under which the leader lists this kind of blocker in its status report.
    fileprivate var check: String { "\(Finding.Code.specBlocked.rawValue):\(rawValue)" }
}

extension ClusterSpec.Goal {
    /// The name under which the leader lists advised steps of this kind in its status report.
    fileprivate var check: String { "\(Finding.Code.stepsAdvised.rawValue):\(name)" }
}

extension [String] {
    /// Joins the first three distinct texts, and adds how many more there are; nil if there are
    /// none.
    fileprivate var abridged: String? {
        var seen = Set<String>()
        let clauses = filter { seen.insert($0).inserted }
        guard !clauses.isEmpty else { return nil }
        let rest = clauses.count > 3 ? " (and \(clauses.count - 3) more)" : ""
        return clauses.prefix(3).joined(separator: "; ") + rest
    }
}
