// A change that is proposed more than once is applied once, and the caller gets the result of that
// entry. That also holds for each change of an entry that several share. The checker reads stamps
// from the log, and results from the state.

import ClusterEngine
import EmberCluster
import RaftConsensus

final class ExactlyOnceChecker: Checker {
    private struct Proposal: Hashable {
        let cluster: ClusterID
        let client: ProposalClient
        let sequence: UInt64
    }

    private struct Applied {
        var cluster: ClusterID
        var index: LogIndex
    }

    /// The entry that was to make each change. A log that has lost it makes the change anew.
    private var makers: [Proposal: [(index: LogIndex, timeline: Timeline)]] = [:]
    /// The changes that those entries make, with their stamps.
    private var changes: [LogID: [(proposal: Proposal, stamped: ClusterCommand)]] = [:]
    /// Entries that only repeat changes which have their entries.
    private var copies: [LogID: LogIndex] = [:]
    private var collected: [LogName: LogIndex] = [:]
    private var applied: [Int: Applied] = [:]
    private var acknowledged: Set<Proposal> = []

    /// The entries that have gone into each forced snapshot without being applied before.
    private var folded: [Timeline: (after: LogIndex, through: LogIndex)] = [:]

    func forced(_ force: Force, by node: SimNode, in world: World) {
        folded[force.timeline] = (applied[node.index]?.index ?? .zero, force.lastKept)
    }

    func ended(_ node: SimNode, in world: World) { applied[node.index] = nil }

    func stepped(_ node: SimNode, in world: World) {
        guard let process = node.process else { return }
        let index = process.summary.applied
        let before = applied[node.index]
        guard before?.index != index else { return }
        let cluster = process.summary.identity.cluster
        applied[node.index] = Applied(cluster: cluster, index: index)
        collect(from: process, through: index, in: world)
        // Entries that an earlier process has applied are not checked again.
        guard let before, before.cluster == cluster, before.index < index else { return }
        var repeated: [(index: LogIndex, maker: LogIndex)] = []
        for (logID, maker) in copies where logID.cluster == cluster {
            guard before.index < logID.index, logID.index <= index,
                process.engine.state.names(logID.index.rawValue)
            else { continue }
            repeated.append((logID.index, maker))
        }
        guard let (position, maker) = repeated.min(by: { $0.index < $1.index }) else { return }
        world.fail(
            .proposalNotExactlyOnce,
            "\(world.describe(node)) makes the change of \(maker) once more at \(position)")
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard case .answer(let id, .success(.applied(let outcome, let revision))) = action,
            let process = node.process,
            let call = process.calls[id]?.call
        else { return }
        let identity = process.identity
        collect(from: process, through: process.engine.applied, in: world)
        let logID = LogID(cluster: identity.cluster, index: LogIndex(revision))
        guard logID.index <= collected[process.summary.log] ?? .zero else { return }
        let isFolded = folded.contains { timeline, entries in
            process.summary.timeline.includes(timeline) && entries.after < logID.index
                && logID.index <= entries.through
        }
        if isFolded { return }
        let own = (changes[logID] ?? []).filter {
            $0.stamped.change == call.command && $0.proposal.client == process.engine.proposalClient
        }
        guard !own.isEmpty else {
            return world.fail(
                .proposalNotExactlyOnce,
                "\(world.describe(node)) answers call \(id.rawValue) with \(logID.index), which is "
                    + "not the entry that made its change")
        }
        guard let made = own.first(where: { !acknowledged.contains($0.proposal) }) else {
            return world.fail(
                .proposalNotExactlyOnce,
                "\(world.describe(node)) answers for the change of \(logID.index) twice")
        }
        acknowledged.insert(made.proposal)
        // Equal changes in one entry cannot be told apart.
        guard own.count == 1, !node.isMisled, changes[logID]?.count != 1,
            let record = made.stamped.stamp.flatMap(process.engine.state.proposals.record),
            record.outcome != outcome
        else { return }
        world.fail(
            .proposalNotExactlyOnce,
            "\(world.describe(node)) answers with the outcome of another part of \(logID.index)")
    }

    /// Reads the log from where it was last read. The first node that applies an entry is checked
    /// before it can compact that entry.
    private func collect(from process: SimProcess, through last: LogIndex, in world: World) {
        let log = process.summary.log
        let cluster = log.cluster
        let known = collected[log] ?? .zero
        guard last > known else { return }
        collected[log] = last
        for entry in process.engine.logEntries(from: known.next, through: last) {
            guard case .command(let command) = entry.payload else { continue }
            let logID = LogID(cluster: cluster, index: entry.index)
            var made: [(proposal: Proposal, stamped: ClusterCommand)] = []
            var repeated: LogIndex?
            for part in command.parts {
                guard let stamp = part.stamp else { continue }
                let proposal = Proposal(
                    cluster: cluster, client: stamp.client, sequence: stamp.sequence)
                let maker = makers[proposal]?.first {
                    world.recovery.keeps($0.index, of: $0.timeline, in: log.timeline)
                }
                guard let maker else {
                    makers[proposal, default: []].append((entry.index, log.timeline))
                    made.append((proposal, part))
                    continue
                }
                repeated = maker.index
                // Other parts may have changed the state, so only its record shows a second making.
                let record = process.engine.state.proposals.record(of: stamp)
                if command != part, maker.index < entry.index, record?.index == entry.index.rawValue
                {
                    world.fail(
                        .proposalNotExactlyOnce,
                        "the change of \(maker.index) is made once more at \(entry.index)")
                }
            }
            if !made.isEmpty {
                changes[logID] = made
            } else if let repeated {
                copies[logID] = repeated
            }
        }
    }
}

extension ClusterState {
    /// Whether anything in the state goes back to the entry at `index`.
    fileprivate func names(_ index: Revision) -> Bool {
        revision == index || shards.contains { $0.configEpoch == index || $0.revision == index }
            || quarantine.contains { $0.revision == index }
            || tombstones.contains { $0.revision == index }
            || nodes.contains { $0.raftID == index }
    }
}

extension EngineCall {
    /// The change that the log is asked for.
    fileprivate var command: ClusterCommand? {
        switch self {
        case .propose(let command): command
        case .setReport, .collectReports: nil
        case .readIndex, .meet, .transferLeadership, .withdrawJoin, .surveyLevels, .query,
            .awaitApplied, .forward, .recover:
            nil
        }
    }
}
