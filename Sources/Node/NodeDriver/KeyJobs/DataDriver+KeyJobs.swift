// Runs key jobs, which count, analyze, delete or expire the keys that match a pattern, and their
// dry runs. They work in batches on the data thread, between its other tasks. So no batch overlaps
// the pause of a failover or the end of a migration.

import ClusterEngine
import EmberCluster
import ShardReplication

/// The bulk operations on keys that match a pattern (key jobs) that this node is running, and their
/// dry runs.
struct KeyJobWork {
    /// A dry run: a count of matching keys that a caller waits for. It is not recorded in the log.
    struct Preview {
        var walk: SlotWalk
        let deadline: Instant
        let origin: QueryOrigin
    }

    var workers: [KeyJobWorker] = []
    var previews: [Preview] = []

    /// A dry run answers with its result so far after this time. Its caller waits for 3 s.
    static let previewTimeout = Duration.seconds(2)
    /// The most dry runs at a time. It is low because they have no rate limit. Further ones get an
    /// empty result.
    static let previewLimit = 4

    var isEmpty: Bool { workers.isEmpty && previews.isEmpty }

    var deadline: Instant? {
        (workers.compactMap(\.deadline) + previews.map { min($0.walk.due, $0.deadline) }).min()
    }
}

extension DataDriver {
    func followKeyJobs(_ assignment: KeyJobAssignment?, at now: Instant) {
        var kept: [KeyJobWorker] = []
        for var worker in keyJobs.workers {
            if worker.follow(assignment) {
                kept.append(worker)
            } else if let last = worker.finish() {
                ports.propose(last)
            }
        }
        keyJobs.workers = kept
        guard let assignment else { return }
        for part in assignment.parts where !kept.contains(where: { $0.part.job == part.job }) {
            keyJobs.workers.append(KeyJobWorker(part, of: assignment, at: now))
        }
    }

    func preview(
        _ request: KeyJobRequest, of slots: SlotSet, for origin: QueryOrigin, at now: Instant
    ) {
        guard keyJobs.previews.count < KeyJobWork.previewLimit else {
            return ports.report(.answer(.preview(KeyJobPreview()), for: origin))
        }
        let count = KeyJobRequest(
            .count, matching: request.pattern, type: request.type, in: request.database)
        keyJobs.previews.append(
            KeyJobWork.Preview(
                walk: SlotWalk(count, over: slots.intersection(request.slots)),
                deadline: now.advanced(by: KeyJobWork.previewTimeout), origin: origin))
    }

    /// Lets each key job and dry run process its next batch of keys, if that is due.
    func runKeyJobs(at now: Instant) {
        guard !keyJobs.isEmpty, !store.areKeysBusy, let gate = ports.refreshedGate() else { return }
        let store = store
        let wallTime = ports.wallMilliseconds
        for index in keyJobs.workers.indices {
            let awaitsReplicas = keyJobs.workers[index].run(
                in: store.keyspace, gate: gate, wallTime: wallTime, offset: { store.offset })
            if awaitsReplicas { replicator.askReplicas() }
        }
        for index in keyJobs.previews.indices {
            keyJobs.previews[index].walk.run(in: store.keyspace, gate: gate, wallTime: wallTime)
        }
        answerPreviews(at: now)
        if let deadline = keyJobs.deadline { timers.set(.keyJobs, to: deadline) }
    }

    /// Proposes the progress reports of key jobs to the Raft log, once the changed keys are on disk
    /// and on every replica that may be promoted. Otherwise a failover could lose changes that the
    /// log counts as done.
    func reportKeyJobs() {
        for index in keyJobs.workers.indices {
            if let disk = ports.disk, let offset = keyJobs.workers[index].awaitedOffset {
                advanceFlush(to: offset, on: disk)
            }
            let safeOffset = safeOffset
            let proposal = keyJobs.workers[index].takeProposal(
                safeOffset: safeOffset, wallTime: ports.wallMilliseconds)
            if let proposal { ports.propose(proposal) }
        }
    }

    private func answerPreviews(at now: Instant) {
        for var preview in keyJobs.previews where preview.isOver(at: now) {
            ports.report(.answer(.preview(preview.walk.takeProgress()), for: preview.origin))
        }
        keyJobs.previews.removeAll { $0.isOver(at: now) }
    }
}

extension KeyJobWork.Preview {
    fileprivate func isOver(at now: Instant) -> Bool {
        walk.slots.isEmpty || walk.isExhausted || deadline <= now
    }
}
