// Runs that start without a cluster. Many single nodes are asked to meet each other at the same
// time, in different patterns, while faults occur. After the faults, each node must be a serving
// member of one cluster (see "Joining" in ClusterEngine/DESIGN.md).

import ClusterEngine
import ClusterService
import EmberCluster

/// Two nodes that received the answer that they are in one cluster.
struct Meeting: Sendable {
    let first: Int
    let second: Int
}

extension World {
    func runMeetings() {
        enter("alone")
        for node in nodes { start(node) }
        run(for: 2_000_000_000) { [self] in
            nodes.allSatisfy { $0.process?.engine.state.nodes.isEmpty == false }
        }
        let slots = plan.spreadsSlots ? spreadSlots() : []
        enter("meetings")
        runSchedule()
        beginHealing()
        for node in nodes { heal(node) }
        isWorkloadOver = true
        // This is longer than any job or call can take.
        let isDone = run(for: 90_000_000_000) { [self] in differences(slots).isEmpty }
        if !isDone {
            fail(.meetingNotConverged, "not converged within 90 s: \(differences(slots))")
        }
        enter("resting in \(Set(nodes.compactMap(\.identity?.cluster)).count) clusters")
        // Checks again later, because late messages must not change the result.
        run(for: 5_000_000_000)
        let rest = differences(slots)
        if !rest.isEmpty, violation == nil {
            fail(.meetingNotConverged, "converged, and then: \(rest)")
        }
        expectNoSearch()
        if violation == nil { for checker in checkers { checker.finished(in: self) } }
        close()
    }

    /// Assigns a few separate slots to each node.
    private func spreadSlots() -> [SlotSet] {
        let slots = nodes.indices.map { SlotSet([SlotRange(start: $0 * 10, end: $0 * 10 + 4)!]) }
        for node in nodes {
            let own = slots[node.index]
            spawn(on: node) { api in try? await api.service.addSlotsHere(own) }
        }
        run(for: 5_000_000_000) { [self] in
            nodes.allSatisfy { node in
                guard let engine = node.process?.engine else { return false }
                return engine.state.slots(servedBy: engine.identity.node) == slots[node.index]
            }
        }
        return slots
    }

    /// Lists the differences from the expected end state; empty when there are none. Each node must
    /// be a serving member, each cluster must list exactly its members, and each node must keep the
    /// slots that it brought.
    private func differences(_ slots: [SlotSet]) -> String {
        var found: [String] = []
        let homes = nodes.compactMap { node in
            node.process.map { ($0.identity.node, $0.identity.cluster) }
        }
        for node in nodes {
            guard let process = node.process else {
                found.append("n\(node.index) is down")
                continue
            }
            let state = process.engine.state
            let own = process.identity.node
            if let seal = state.seal { found.append("n\(node.index) is sealed for \(seal.target)") }
            if state.nodes[own] == nil { found.append("n\(node.index) is not listed") }
            if process.summary.leaseDeadline <= node.clock.now(at: time) {
                found.append("n\(node.index) does not serve")
            }
            for listed in state.nodes where !homes.contains(where: { $0 == (listed.id, state.id) })
            {
                found.append("n\(node.index) lists \(listed.address.resp), which is elsewhere")
            }
            if !state.arrivals.isEmpty { found.append("n\(node.index) waits for arrivals") }
            if !slots.isEmpty, state.slots(servedBy: own) != slots[node.index] {
                found.append("n\(node.index) has lost its slots")
            }
            if !process.calls.isEmpty { found.append("n\(node.index) owes answers") }
        }
        for meeting in memberRequests.meetings
        where nodes[meeting.first].identity?.cluster != nodes[meeting.second].identity?.cluster {
            found.append("n\(meeting.first) and n\(meeting.second) have met and are apart")
        }
        return found.joined(separator: ", ")
    }

    // MARK: Operators

    /// `CLUSTER MEET`
    func letMeet(_ first: SimNode, _ second: SimNode) {
        let target = JoinTarget(second.address)
        let left = first.index
        let right = second.index
        spawn(on: first) { [self] api in
            guard case .met? = try? await api.control.call(.meet(target, .meet)) else { return }
            memberRequests.meetings.append(Meeting(first: left, second: right))
        }
    }

    /// Asks the node to bootstrap a cluster. The node is first in the list of nodes.
    func letGather(_ node: SimNode) {
        let order = nodes[node.index...] + nodes[..<node.index]
        let manifest = BootstrapManifest(nodes: order.map { JoinTarget($0.address) })
        propose(.createJob(makeJob(.bootstrap(manifest), at: node, using: &faultRandom)), at: node)
    }
}

extension Plan {
    /// Makes nodes meet at nearly the same time. Each meets the next one, the previous one, the
    /// first one, or a random one.
    mutating func addMeetings(_ random: inout SplitMix64) {
        let shape = random.below(6)
        for node in 0..<nodeCount {
            let at = Int64(random.below(random.chance(700) ? 20_000 : 400_000)) * 1_000
            let other = (node + 1 + random.below(nodeCount - 1)) % nodeCount
            switch shape {
            case 0 where node > 0: schedule.add(Fault(at: at, .meet(node, node - 1)))
            case 1: schedule.add(Fault(at: at, .meet(node, (node + 1) % nodeCount)))
            case 2 where node > 0: schedule.add(Fault(at: at, .meet(0, node)))
            case 3: schedule.add(Fault(at: at, .gather(node)))
            case 4:
                schedule.add(
                    Fault(at: at, random.chance(300) ? .gather(node) : .meet(node, other)))
            case 5: schedule.add(Fault(at: at, .meet(node, other)))
            default: break
            }
        }
    }
}
