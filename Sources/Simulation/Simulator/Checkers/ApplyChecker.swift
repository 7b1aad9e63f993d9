import ClusterEngine
import EmberCluster
import RaftConsensus
import WireCodec

/// An entry in the log of one cluster.
struct LogID: Hashable {
    let cluster: ClusterID
    let index: LogIndex
}

/// What is applied at an index is the same everywhere and for ever, and so is the state it leads
/// to. Commit and applied never go back within a process.
final class ApplyChecker: Checker {
    /// How far a process has come.
    private struct Progress {
        /// Of the log; a node that moves to another cluster, or is let in anew, begins again.
        var generation: UInt64
        var applied: LogIndex
        var commit: LogIndex
    }

    private var entries: [LogID: UInt64] = [:]
    private var states: [LogID: UInt64] = [:]
    private var progress: [Int: Progress] = [:]

    func ended(_ node: SimNode, in world: World) { progress[node.index] = nil }

    func stepped(_ node: SimNode, in world: World) {
        guard let summary = node.process?.summary else { return }
        let generation = summary.identity.generation
        var last =
            progress[node.index]
            ?? Progress(generation: generation, applied: summary.applied, commit: .zero)
        if last.generation != generation {
            last = Progress(generation: generation, applied: .zero, commit: .zero)
        }
        if summary.applied < last.applied || summary.commitIndex < last.commit {
            world.fail(
                .logProgressGoesBack,
                "n\(node.index) went back from applied \(last.applied), commit \(last.commit) to "
                    + "\(summary.applied), \(summary.commitIndex)")
        }
        if summary.applied > last.applied {
            checkEntries(of: node, after: last.applied, in: world)
            checkState(of: node, in: world)
        }
        progress[node.index] = Progress(
            generation: generation, applied: summary.applied, commit: summary.commitIndex)
    }

    private func checkEntries(of node: SimNode, after previous: LogIndex, in world: World) {
        guard let engine = node.process?.engine else { return }
        for entry in engine.logEntries(from: previous.next, through: engine.applied) {
            let logID = LogID(cluster: engine.identity.cluster, index: entry.index)
            let hash = entry.traceHash
            if let other = entries[logID], other != hash {
                world.fail(
                    .appliedEntriesDiffer, "n\(node.index) applies another entry at \(entry.index)")
            }
            entries[logID] = hash
        }
    }

    private func checkState(of node: SimNode, in world: World) {
        guard let engine = node.process?.engine, !node.isMisled else { return }
        let logID = LogID(cluster: engine.identity.cluster, index: engine.applied)
        var hash = TraceHash()
        hash.add(engine.state.wireBytes)
        if let other = states[logID], other != hash.value {
            world.fail(
                .appliedStatesDiffer, "n\(node.index) has another state at \(engine.applied)")
        }
        states[logID] = hash.value
    }
}

extension RaftEntry<ClusterCommand> {
    var traceHash: UInt64 {
        var hash = TraceHash()
        hash.add(index.rawValue)
        hash.add(term.rawValue)
        switch payload {
        case .noOp: hash.add(1)
        case .configuration(let configuration): hash.add(Array("\(configuration)".utf8))
        case .command(let command): hash.add(command.wireBytes)
        }
        return hash.value
    }
}
