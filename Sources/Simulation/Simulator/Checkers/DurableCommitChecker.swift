import ClusterEngine
import DurableLog
import EmberCluster
import NodeDriver
import RaftConsensus

/// When a leader counts an entry as committed, it is on the platters of a majority of every
/// configuration in force, not only in their caches. Read with the real recovery code.
final class DurableCommitChecker: Checker {
    /// The content of a platter, as of one number of disk operations.
    private struct Holding {
        let operationCount: Int
        let generation: UInt64
        let snapshotIndex: LogIndex
        let terms: [LogIndex: Term]
    }

    /// Recovering every log is the most expensive step of a run. It is done when a leader first
    /// commits in its term, and then for every so many entries.
    private static let interval: UInt64 = 4

    private struct Checked {
        var index = LogIndex.zero
        var term = Term.zero
    }

    private var checked: [LogName: Checked] = [:]
    private var holdings: [Int: Holding] = [:]
    /// Each node as its last step left it.
    private var summaries: [Int: EngineSummary] = [:]

    func ended(_ node: SimNode, in world: World) { summaries[node.index] = nil }

    func stepped(_ node: SimNode, in world: World) {
        guard let process = node.process else { return }
        let before = summaries.updateValue(process.summary, forKey: node.index)
        // A leader knew at its election which entries were committed. Others had committed them, by
        // the members of that time.
        guard process.summary.isLeader, let before, before.isLeader,
            before.term == process.summary.term,
            before.commitIndex < process.summary.commitIndex
        else { return }
        // One step may commit by the old members, and name the new ones after that.
        let configuration = process.summary.raftConfiguration
        let cluster = process.summary.identity.cluster
        let commit = process.summary.commitIndex
        let term = process.summary.term
        let last = checked[process.summary.log] ?? Checked()
        let isDue = term > last.term || commit.rawValue >= last.index.rawValue + Self.interval
        guard commit > last.index, isDue else { return }
        checked[process.summary.log] = Checked(index: commit, term: term)
        guard let entry = process.engine.logEntries(from: commit, through: commit).first else {
            return
        }
        let isDurable = [before.raftConfiguration, configuration].contains { configuration in
            [configuration.voters, configuration.outgoingVoters].allSatisfy { voters in
                var missing = voters.isEmpty ? 0 : voters.count / 2 + 1
                for voter in voters where missing > 0 {
                    if holds(entry.index, entry.term, voter, cluster, in: world) { missing -= 1 }
                }
                return missing == 0
            }
        }
        if !isDurable {
            world.fail(
                .commitNotDurable,
                "\(entry.index) of \(entry.term) is committed by n\(node.index), and too few of "
                    + "\(configuration) have it on disk")
        }
    }

    private func holds(
        _ index: LogIndex, _ term: Term, _ voter: RaftID, _ cluster: ClusterID, in world: World
    ) -> Bool {
        // A disk that was copied gives several nodes one identity.
        let nodes = world.nodes.filter {
            $0.identity?.cluster == cluster && $0.identity?.raftID == voter
        }
        // Its disk was replaced since, so its former content is unknown.
        if nodes.isEmpty { return world.nodes.contains(where: \.hasLostDisk) }
        return nodes.contains { node in
            if node.isRotten || node.hasForgotten { return true }
            guard let holding = holding(of: node) else { return false }
            return index <= holding.snapshotIndex || holding.terms[index] == term
        }
    }

    private func holding(of node: SimNode) -> Holding? {
        let generation = node.identity?.generation ?? 0
        if let known = holdings[node.index], known.generation == generation,
            known.operationCount == node.volume.operationCount
        {
            return known
        }
        let platter = node.volume.platter()
        guard let found = try? NodeStore.openLog(on: platter, generation: generation).recovered
        else { return nil }
        var terms: [LogIndex: Term] = [:]
        for entry in found.entries { terms[entry.index] = entry.term }
        let holding = Holding(
            operationCount: node.volume.operationCount, generation: generation,
            snapshotIndex: found.snapshot?.point.index ?? .zero, terms: terms)
        holdings[node.index] = holding
        return holding
    }
}
