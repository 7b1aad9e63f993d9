import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import ShardReplication

/// Watches the jobs of the archive, and restores of the ``SavedKeys`` into the live cluster.
///
/// When a restore has succeeded, each primary has the keys of its moment that match the pattern.
/// Keys that were to be kept, and those that do not match, are untouched, and nothing else is left
/// behind. That holds for a slot until a replica takes it over that was not in sync. No job fails,
/// unless an operator, retention or a fault has taken what it reads.
///
/// A restore that expects empty slots never begins to write while a primary has a key in them,
/// because it would keep a client's value in place of the stored one. It fails instead.
final class RestoreChecker: Checker {
    private struct Check: Hashable {
        let history: EmberCluster.History
        let slot: HashSlot
    }

    private var log = LogReplay()
    /// The restore that has succeeded; nil before.
    private var restored: (request: RestoreRequest, revision: Revision)?
    /// The slots whose restored keys a failover may have lost since.
    private var lostSlots: Set<HashSlot> = []
    private var checked: Set<Check> = []
    private let comparison = KeyComparison()
    /// The saved keys of each watched slot, before and after the mistake.
    private var versions: [(saved: [DumpedKey], mistaken: [DumpedKey])] = []

    /// The operator is about to make the mistake, or has made it.
    func noteSavedKeys(in world: World) {
        let state = world.reference?.state
        let names = SavedKeys.allCases.flatMap { $0.names(in: world.plan.keyspace) }
        let keys = world.plan.keyspace.watchedSlots.map { slot in
            // A gate is as old as its node's last command.
            let primary = state?.slots.owner(of: slot).flatMap { state?.shards[$0]?.primary }
            let owner = world.nodes.compactMap(\.process).first { $0.identity.node == primary }
            return (owner?.keyspace.dump(slot) ?? []).filter { names.contains($0.key) }
        }
        versions = keys.indices.map { (versions.isEmpty ? keys[$0] : versions[$0].saved, keys[$0]) }
    }

    func stepped(_ node: SimNode, in world: World) {
        guard world.storage.archive != nil, let process = node.process,
            process.summary.identity.cluster == world.cluster
        else { return }
        for entry in log.advance(to: process) ?? [] { note(entry, in: world) }
        let state = process.published.view.state
        guard let (request, revision) = restored, state.revision >= revision,
            process.replicator.assignment?.isPrimary == true,
            let history = process.replicator.store.histories?.current,
            state.shards[history.shard]?.primarySince == history.since,
            log.state?.shards[history.shard]?.primarySince == history.since
        else { return }
        for (index, slot) in world.plan.keyspace.watchedSlots.enumerated()
        where state.slots.owner(of: slot) == history.shard && state.openSlots[slot] == nil
            && log.state?.revision == state.revision && !lostSlots.contains(slot)
            && checked.insert(Check(history: history, slot: slot)).inserted
        {
            check(process.keyspace.dump(slot), of: index, after: request, at: node, in: world)
        }
    }

    private func note(_ entry: LogReplay.Entry, in world: World) {
        if case .failOver(let failover) = entry.command.action, entry.outcome == .changed,
            entry.before.shards[failover.shard]?.isInSync(anyOf: [failover.successor.id]) != true
        {
            for slot in world.plan.keyspace.watchedSlots
            where entry.before.slots.owner(of: slot) == failover.shard
                || entry.before.openSlots[slot]?.target == failover.shard
            {
                lostSlots.insert(slot)
            }
        }
        for former in entry.before.archiveJobs {
            if former.request.restore?.onConflict == .refuse, !former.record.isWriting,
                entry.after.archiveJob(former.id)?.record.isWriting == true
            {
                checkEmptySlots(for: former.id, in: entry.after, world)
            }
            if entry.after.jobs[former.id]?.hasFoundClientKeys == true { continue }
            switch entry.after.jobs[former.id]?.status {
            case .succeeded?:
                // The ``KeyChecker`` follows the keys of a lost shard.
                guard let request = former.request.restore, !former.job.isStepOfRecovery else {
                    continue
                }
                restored = (request, entry.after.revision)
                lostSlots = []
            case .failed(let error)?:
                // The manual: a backup stays until "you delete it", or until neither its schedule
                // nor the window needs it. That may happen just after the operator has chosen it.
                // A recovery meets that only if the window was turned off after the loss.
                let isTurnedOff =
                    former.job.isStepOfRecovery && !entry.after.settings.archivesContinuously
                if let reading = former.request.reading,
                    former.request.restore == nil || isTurnedOff,
                    world.checker(WindowChecker.self)?.droppedBackups.contains(reading.backup)
                        == true,
                    case .unsupported(let message) = error, message.contains("\(reading.backup)")
                {
                    continue
                }
                // The manual: a restore "stops with the name of any unreadable object".
                if let name = error.damagedObject, world.storage.archive?.hasDamaged(name) == true {
                    continue
                }
                // The manual, about a takeover: "Backups that were running fail".
                if former.request.backup != nil, entry.before.archive.awaitsTakeover { continue }
                world.fail(.archiveJobFails, "job \(former.id) has failed: \(error)")
            default: continue
            }
        }
    }

    private func checkEmptySlots(for job: JobID, in state: ClusterState, _ world: World) {
        for slot in world.plan.keyspace.watchedSlots {
            let primary = state.slots.owner(of: slot).flatMap { state.shards[$0]?.primary }
            let owner = world.nodes.compactMap(\.process).first { $0.identity.node == primary }
            guard owner?.keyspace.dump(slot).isEmpty == false else { continue }
            return world.fail(
                .restoreIncomplete, "restore \(job) expects empty slots, but slot \(slot) has keys")
        }
    }

    private func check(
        _ keys: [DumpedKey], of index: Int, after request: RestoreRequest, at node: SimNode,
        in world: World
    ) {
        let (saved, mistaken) = versions[index]
        let keyspace = world.plan.keyspace
        let other = SavedKeys.other.names(in: keyspace)[index]
        let matching = saved.filter { request.pattern == nil || $0.key != other }
        let halves = request.onConflict == .replace ? [matching, mistaken] : [mistaken, matching]
        // Clients write only keys with their own tags.
        let tag = DataClient.key("", at: index, in: keyspace)
        let names = SavedKeys.allCases.map { $0.names(in: keyspace)[index] }
        let found = keys.filter { names.contains($0.key) || !$0.key.starts(with: tag) }
        guard let difference = comparison.difference(of: found, from: halves) else { return }
        world.fail(
            .restoreIncomplete, "a restore has succeeded, and at n\(node.index) \(difference)")
    }
}
