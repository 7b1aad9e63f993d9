// A healthy cluster notifies the nodes it has removed, finishes its own work, and detects deaths.
// This is checked when all members agree and no client asks for anything any more.

import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import RaftConsensus

extension World {
    // MARK: The removed

    /// Who was removed and is back learns of it, and goes on as a cluster of its own.
    func releaseTheRemoved() {
        let isDone = run(for: 10_000_000_000) { [self] in outcasts.isEmpty }
        guard !isDone, violation == nil else { return }
        let names = outcasts.map { "n\($0.index)" }.joined(separator: ", ")
        fail(
            .removedNodeNotNotified,
            "\(names) was removed, is back, and has not learned of it in 10 s")
    }

    /// Nodes that take themselves for members, and have a tombstone.
    private var outcasts: [SimNode] {
        guard let state = reference?.state else { return [] }
        return members.filter { node in
            guard let id = node.identity?.node else { return false }
            return state.nodes[id] == nil && state.tombstones[id] != nil
        }
    }

    // MARK: Rest

    private struct Pulse: Equatable {
        let node: Int
        let term: Term
        let leader: RaftID?
        let lastIndex: LogIndex
    }

    /// The leader's controllers finish their work, and then nobody is elected and nothing is
    /// written.
    func comeToRest() {
        var pulse = pulse
        var since = time
        let end = time + 30_000_000_000
        while violation == nil, time - since < 3_000_000_000 {
            guard time < end else {
                return fail(.neverIdle, "no rest within 30 s, though nobody asks for anything")
            }
            run(for: 100_000_000)
            if self.pulse != pulse {
                pulse = self.pulse
                since = time
            }
        }
        expectNoSearch()
    }

    /// A second passes in which no member of a cluster with a leader searches for it. Call this
    /// when all is healed and no client asks for anything.
    func expectNoSearch() {
        var since = time
        let end = time + 10_000_000_000
        while violation == nil, time - since < 1_000_000_000 {
            run(for: 50_000_000)
            guard let seeker else { continue }
            since = time
            if time >= end { fail(.endlessSearch, "n\(seeker.index) still searches after 10 s") }
        }
    }

    /// A node whose options make it expect heartbeats several times as often as its leader sends
    /// them does not count. It misses the leader between any two of them, as its operator has
    /// asked.
    private var seeker: SimNode? {
        nodes.first { node in
            guard let process = node.process,
                process.engine.isSeeking(at: node.clock.now(at: time))
            else { return false }
            let limit = process.engine.settings.raft.heartbeatInterval * 2
            return nodes.compactMap(\.process).contains {
                $0.summary.isLeader && $0.identity.cluster == process.identity.cluster
                    && $0.published.view.state.nodes[process.identity.node] != nil
                    && $0.engine.settings.raft.heartbeatInterval <= limit
            }
        }
    }

    private var pulse: [Pulse] {
        members.compactMap { node in
            guard let status = node.process?.engine.raftStatus else { return nil }
            return Pulse(
                node: node.index, term: status.term, leader: status.leader,
                lastIndex: status.lastIndex)
        }
    }

    // MARK: A death

    /// A node that dies is known to be dead by every other soon after: some rounds of probes, and
    /// the longest suspicion.
    func loseOne() {
        let present = members.filter { node in
            node.identity.map { reference?.state.nodes[$0.node] != nil } ?? false
        }
        guard present.count > 1, let victim = faultRandom.pick(present).identity?.node,
            let node = present.first(where: { $0.identity?.node == victim })
        else { return }
        let mourners = present.filter { $0 !== node }
        end(node, .killed)
        func knows(_ mourner: SimNode) -> Bool {
            guard let engine = mourner.process?.engine else { return false }
            // The planner removes the dead.
            return engine.health(of: victim) == .dead
                || engine.state.tombstones[victim]?.mayReturn == true
        }
        let limit = 8_000_000_000 * (timings.wasLeaseRaised ? timings.gossipSlowdown : 1)
        let isKnown = run(for: limit) { mourners.allSatisfy(knows) }
        guard !isKnown, violation == nil else { return }
        let unaware = mourners.filter { !knows($0) }
        fail(
            .deathNotDetected,
            "n\(node.index) has been dead for \(seconds(limit)) s, unknown to "
                + unaware.map { "n\($0.index)" }.joined(separator: ", "))
    }
}
