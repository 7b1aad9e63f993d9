// What operators ask of a cluster with a spec, and the steps that its planner takes.

import ClusterEngine
import ClusterService
import EmberCluster

/// An operator's request to a cluster with a spec. It comes with a number. Schedules use the raw
/// values.
package enum OperatorRequest: String, Hashable, Sendable {
    /// The counts of the spec.
    case replicas, shards
    /// The preferred zones, as a bit mask.
    case zones
    /// The failure domain and the modes, by their raw values.
    case domain, shape, primaries
    /// Marks the node with this number as leaving, or takes that back.
    case leaving, staying
    /// Pauses the autopilot for so many milliseconds.
    case pause
    /// Ends the pause, or applies the plan. The number means nothing.
    case resume, apply
}

extension World {
    /// The ``Job/createdBy`` of operators. The planner leaves alone only what clients have moved.
    var operatorName: String { plan.autopilot == nil ? "simulator" : "rest:simulator" }

    /// Sends the request to any member that runs.
    func give(_ request: OperatorRequest, _ value: Int) {
        let contacts = members.filter { !$0.isPaused }
        guard !contacts.isEmpty else { return }
        let contact = faultRandom.pick(contacts)
        if let command = command(for: request, value, at: contact) { propose(command, at: contact) }
    }

    private func command(
        for request: OperatorRequest, _ value: Int, at contact: SimNode
    ) -> ClusterCommand? {
        guard let automation = contact.process?.engine.state.automation,
            var spec = automation.spec ?? plan.autopilot?.spec
        else { return nil }
        let raw = UInt8(clamping: value)
        switch request {
        case .replicas: spec.replicasPerShard = value
        case .shards: spec.shardCount = value
        case .zones:
            spec.preferredZones = AutopilotPlan.zoneNames.enumerated()
                .filter { value >> $0.offset & 1 == 1 }.map(\.element)
        case .domain: spec.failureDomain = .init(rawValue: raw) ?? .zone
        case .shape: spec.shapeMode = .init(rawValue: raw) ?? .auto
        case .primaries: spec.primariesMode = .init(rawValue: raw) ?? .auto
        case .leaving, .staying:
            var description = NodeDescription()
            description.isLeaving = request == .leaving
            return nodes[value].identity.map { .describeNode($0.node, description) }
        case .pause:
            let now = contact.clock.wallMilliseconds(at: time)
            let pause = AutomationPause(
                .autopilot, reason: "a test", createdBy: operatorName, createdAt: now,
                expiresAt: now + Int64(value))
            return .automate(.pause(pause))
        case .resume: return .automate(.resume(.autopilot))
        case .apply:
            let planRequest = PlanRequest(specRevision: automation.specRevision)
            return .createJob(makeJob(.plan(planRequest), at: contact, using: &jobRandom))
        }
        return .automate(.specify(spec))
    }

    // MARK: The planner

    /// The task ends when the process closes its published state.
    func startAutopilot(at node: SimNode) {
        guard plan.autopilot != nil, plan.lasting != .baseline else { return }
        spawn(on: node) { api in await Autopilot(api.service).run() }
    }

    /// Traces the call if it is a step of the planner, and shows it to the checkers.
    func noteStep(in call: EngineCall, by node: SimNode) {
        guard case .propose(let command) = call, let job = command.step else { return }
        counters.plannerSteps += 1
        trace(.client, node, job.id.low) { "autopilot: \(describe(step: job))" }
        for checker in checkers { checker.planned(job, by: node, in: self) }
    }

    /// Such as "add n5 (1a2b3c4d) in shard 5e6f7a8b, for copies: node 9c0d1e2f is lost".
    func describe(step job: Job) -> String {
        let action: String
        switch job.kind {
        case .membership(let change):
            action = "\(change.action) \(describe(change.node)) in shard \(change.shard.short)"
        case .failover(let request):
            let successor = request.successor.map { describe($0) } ?? "anybody"
            action = "hand shard \(request.shard.short) to \(successor), \(request.mode)"
        case .migration(let migration):
            action = migration.moves.map {
                "move \($0.slots.count) slots from shard \($0.source.short) to \($0.target.short)"
            }.joined(separator: ", ")
        default: action = "\(job.kind)"
        }
        guard case .step(let goal, let reason)? = job.purpose else { return action }
        return "\(action), for \(goal): \(reason)"
    }

    /// Schedules name a node by its number, and the planner by its id.
    func describe(_ id: NodeID) -> String {
        nodes.first { $0.identity?.node == id }.map { "n\($0.index) (\(id.short))" } ?? id.short
    }
}

extension ClusterCommand {
    /// The job of a step of the planner; nil for any other entry.
    var step: Job? {
        guard case .createJob(let job) = action, job.isCreated(by: .autopilot) else { return nil }
        return job
    }
}
