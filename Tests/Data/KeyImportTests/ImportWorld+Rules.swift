// The rules that every run must keep. The first one is the promise of a cutover: after a success,
// no write that the source has acknowledged and kept is missing.

import EmberCluster

@testable import KeyImport

extension ImportWorld {
    /// The keys of the target that the copy is responsible for.
    private func copiedPart(of keys: [String: String]) -> [String: String] {
        keys.filter { name, value in
            value != ModelValue.module && (name != "{0}other" || !setup.merges)
                && ModelCluster.parts(of: name).database < commonDatabaseCount ?? 1
        }
    }

    private func requireEqual(_ found: [String: String], _ wanted: [String: String], _ name: String)
    {
        let differences = Set(found.keys).union(wanted.keys).filter { found[$0] != wanted[$0] }
            .sorted().map { "\($0) is \(found[$0] ?? "missing"), not \(wanted[$0] ?? "missing")" }
        require(differences.isEmpty, "\(name): \(differences.prefix(4))")
    }

    /// The log has changed the job.
    func checkJob(since former: Job) {
        let isClosed = state.closures[node.id]?.slots == .all
        switch job.status {
        case .succeeded: checkSuccess()
        case .running:
            guard former.phase != job.phase, job.copyPhase != .cancelling else { return }
            if setup.isExport {
                require(isClosed == (job.copyPhase == .finishing), "closed in \(job.phase)")
            }
            guard former.copyPhase == .finishing else { return }
            node.mayHaveSucceeded = false
            if let start = node.longPauseAt.take(), start + 600_000 > time {
                requireUnpauseAdvice()
            }
        default:
            node.mayHaveSucceeded = false
            if node.hasPausedLong { requireUnpauseAdvice() }
            if setup.isExport || setup.merges {
                require(state.closures.isEmpty, "slots stay closed")
            } else if cluster.values.contains(where: { $0 != "early" }) {
                require(isClosed, "slots with a part of the keys are open")
            }
        }
    }

    private func requireUnpauseAdvice() {
        require(blocker.contains("CLIENT UNPAUSE"), "the job does not mention its long pause")
    }

    private func checkSuccess() {
        requireEqual(copiedPart(of: target.keys), source.keys, "the target after the success")
        require(lostKeys == nil, "success after a shard has restarted empty")
        if setup.isExport {
            require(state.closures[node.id]?.isInForce == true, "clients can write after an export")
            for shard in model.shards where !shard.slots.isEmpty {
                require(shard.contents.library == library, "the target lacks the library")
            }
        } else {
            require(state.closures.isEmpty, "slots are closed after an import")
            checkLibrary()
            for shard in own.shards {
                requireEqual(shard.replicated?.keys ?? shard.keys, shard.keys, "a replica")
            }
            if !state.copyRecord(of: node.id).cutover.areWritersStopped { checkLongPause() }
        }
        // Clients switch at once, and write every key.
        for shard in target.shards {
            shard.resumeReplicating()
            for name in copiedPart(of: shard.keys).keys { shard.keys[name] = "switched" }
        }
        keysAfterSuccess = target.keys
    }

    /// A shard without slots may count or not. An import deletes only what it has loaded itself.
    private func checkLibrary() {
        let serving = model.shards.filter { !$0.slots.isEmpty }
        let mayLack = serving.allSatisfy(\.contents.library.isEmpty)
        let isOfSource = model.shards.contains { $0.contents.library == library }
        require(
            library.isEmpty ? mayLack : isOfSource || mayLack && nodes.count > 1,
            "the cluster has the library '\(library)'")
    }

    /// Clients that have not switched yet must be held back, also after a failover of the source.
    private func checkLongPause() {
        for shard in model.shards where !shard.slots.isEmpty {
            let isReplicaKnown =
                shard.replica.port != model.silentPort
                && shard.replica.startedAt + 3_000 < node.longPauseAt ?? .max
            for server in [shard.primary] + (isReplicaKnown ? [shard.replica] : []) {
                require(server.pausedUntil > time + 300_000, "\(server.port) is not paused")
            }
        }
    }

    /// A copy is about to write this key.
    func checkWrite(of name: String, isDeletion: Bool) {
        require(keysAfterSuccess == nil, "\(name) is written after the success")
        guard setup.isExport else {
            let isClosed = !state.closures.isEmpty && state.closures.allSatisfy { $0.slots == .all }
            require(setup.merges ? name != "{0}other" : isClosed, "\(name) may be a client's key")
            return
        }
        let (key, database) = ModelCluster.parts(of: name)
        require(database < commonDatabaseCount ?? 1, "\(name) is in a database of the target's own")
        require(
            model.shard(of: key).keys[name] != ModelValue.module, "\(name) has a foreign type")
        if isDeletion, lostKeys?.contains(name) == true, !own.removedKeys.contains(name) {
            require(false, "\(name) is deleted after its shard has restarted empty")
        }
    }

    /// A server has just been paused for so many milliseconds.
    func check(pauseOf duration: Int64, by node: ModelNode) {
        guard duration < ImportRequest.finalPause.wholeMilliseconds else {
            let record = state.copyRecord(of: node.id)
            return require(record.mayHavePaused, "the log does not know of a long pause")
        }
        // A node that thaws may still send the pause that it had decided on.
        guard let stoppedAt = node.stoppedAt, node.frozenUntil < stoppedAt else { return }
        require(time + duration <= stoppedAt + 15_000, "writers wait for more than 15 s")
    }

    /// The run is over.
    func checkEnd() {
        let requests = model.unexpected + own.unexpected
        require(requests.isEmpty, "a server has received \(requests)")
        if let keysAfterSuccess { requireEqual(target.keys, keysAfterSuccess, "a client's write") }
    }
}
