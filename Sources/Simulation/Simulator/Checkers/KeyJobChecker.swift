import ClusterEngine
import ClusterService
import EmberCluster
import ShardReplication

/// Watches the jobs on ``JobKeys`` (see "Key jobs" in NodeDriver/DESIGN.md).
///
/// When a job has succeeded, no primary has a key that it should have deleted or expired. A count
/// has each key once. Failovers may lose keys, so it has at least those that are left. A job
/// changes no key of another database. A later failover may lose changes as it loses other writes,
/// so the checks end with it.
final class KeyJobChecker: Checker {
    private struct Check: Hashable {
        let job: JobID
        let node: Int
    }

    private var checked: Set<Check> = []
    /// The counted keys that the primaries had after each count.
    private var present: [JobID: Set<[UInt8]>] = [:]

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.clients.hasKeyJobs, let process = node.process else { return }
        let state = process.published.view.state
        guard let shard = state.shards.first(where: { $0.primary == process.replicator.node }),
            process.replicator.assignment?.since == shard.primarySince,
            process.replicator.assignment?.isPrimary == true
        else { return }
        for record in state.jobRecords.keyJobs {
            guard let job = state.jobs[record.id], job.status == .succeeded,
                state.shards.allSatisfy({ $0.primarySince < job.revision }),
                let keys = JobKeys.allCases.first(where: {
                    $0.request.pattern == job.kind.keyJobRequest?.pattern
                }), checked.insert(Check(job: job.id, node: node.index)).inserted
            else { continue }
            let names = keys.names(in: world.plan).filter {
                state.slots.owner(of: keySlot($0, in: job.kind.keyJobRequest?.database)) == shard.id
            }
            checkSpared(names, record, at: node, in: world)
            check(keys, names, record, at: node, in: world)
        }
    }

    private func checkSpared(
        _ names: [[UInt8]], _ record: KeyJobRecord, at node: SimNode, in world: World
    ) {
        guard let spared = JobKeys.databases(in: world.plan).spared else { return }
        func isKept(_ key: [UInt8]) -> Bool {
            world.execute("PTTL", key, in: spared, at: node) == ":-1"
        }
        // A flush or a failover that has taken any of these keys has taken the last one too.
        guard JobKeys.counted.names(in: world.plan).last.map(isKept) == true,
            !names.allSatisfy(isKept)
        else { return }
        world.fail(
            .keyJobChangesOtherDatabase, "job \(record.id) has changed keys of database \(spared)")
    }

    private func check(
        _ keys: JobKeys, _ names: [[UInt8]], _ record: KeyJobRecord, at node: SimNode,
        in world: World
    ) {
        let visited = JobKeys.databases(in: world.plan).visited
        let persistent = names.filter { world.execute("PTTL", $0, in: visited, at: node) == ":-1" }
        guard keys == .counted else {
            guard let name = persistent.first else { return }
            let text = String(decoding: name, as: UTF8.self)
            return world.fail(
                .keyJobIncomplete, "job \(record.id) has succeeded, and n\(node.index) has \(text)")
        }
        present[record.id, default: []].formUnion(persistent)
        let least = present[record.id]?.count ?? 0
        let most = keys.names(in: world.plan).count
        let count = Int(record.result.matchedCount)
        guard count < least || count > most else { return }
        world.fail(
            .keyJobMiscounts, "job \(record.id) has counted \(count) of \(least) to \(most) keys")
    }

    func finished(in world: World) {
        for job in world.reference?.state.jobs.filter({ $0.kind.keyJobRequest != nil }) ?? []
        where job.status != .succeeded {
            world.fail(.keyJobIncomplete, "job \(job.id) has ended as \(job.status)")
        }
    }
}
