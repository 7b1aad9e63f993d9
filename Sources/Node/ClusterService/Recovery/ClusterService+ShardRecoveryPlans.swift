// The request to recover lost shards, and its plan: what is lost, and where the slots go.

import ArchiveReplay
import ClusterEngine
package import EmberCluster
import GossipProtocol
import KeyArchive

/// A recovery of lost shards as a client asks for it.
package struct ShardRecoverySubmission: Sendable {
    package let shards: [ShardID]
    package var source = ShardRecoveryRequest.Source.archive
    /// The time to restore to, in Unix milliseconds; nil for the latest restorable time.
    package var time: Int64?
    /// The shards that should get the slots; empty to let the cluster choose.
    package var targets: [ShardID] = []
    /// Formats a time in Unix milliseconds for messages, in the client's notation.
    let timeText: @Sendable (Int64) -> String

    package init(of shards: [ShardID], timeText: @escaping @Sendable (Int64) -> String) {
        self.shards = shards
        self.timeText = timeText
    }

    /// Whether the given recovery already does everything that this submission asks for.
    fileprivate func isRepeat(of request: ShardRecoveryRequest) -> Bool {
        let parts = shards.compactMap(request.part)
        return parts.count == shards.count && source == request.source
            && parts.allSatisfy { $0.time == time ?? $0.time }
            && Set(targets).isSubset(of: request.receivers.map(\.shard))
    }
}

extension ChangePlan {
    /// What a recovery would bring back.
    package struct ShardRecoveryPreview: Hashable, Sendable {
        package var request: ShardRecoveryRequest
        /// The earliest time to which a slot of each shard is restored, in Unix milliseconds.
        package var times: [ShardID: Int64] = [:]
        /// The number of keys that would be restored, for the shards whose keys were all counted.
        package var keyCounts: [ShardID: Int] = [:]
    }
}

extension ClusterService {
    private typealias Part = ShardRecoveryRequest.Part
    private typealias Preview = ChangePlan.ShardRecoveryPreview

    /// The time limit for counting the archived keys of all lost shards. It is short, because their
    /// slots are not served meanwhile.
    private static let countingTime = Duration.seconds(3)

    func recoverShards(
        _ submission: ShardRecoverySubmission, createdBy author: String, idempotencyKey key: String?
    ) async throws(ClusterError) -> PlannedChange<Job> {
        try authorize(.admin)
        let view = try await viewToPlanOn()
        if let job = try view.state.recovery(standingFor: submission) {
            var plan = ChangePlan(revision: view.state.revision)
            if let request = job.recoveryRequest, job.status == .running {
                plan.addSteps(of: request)
                plan.shardRecovery = Preview(request: request)
                plan.warnings = [.waits("operation \(job.id) is already making this recovery")]
            }
            return PlannedChange(plan: { [plan] _ in plan }, commit: { job })
        }
        return PlannedChange { _ throws(ClusterError) in
            try await plan(submission, key, in: view)
        } commit: { () throws(ClusterError) in
            let plan = try await plan(submission, key, in: view)
            if let refusal = plan.overriding(context?.overrides ?? []).blockers.first {
                throw refusal
            }
            guard let request = plan.shardRecovery?.request else {
                preconditionFailure("a plan has neither blockers nor a request")
            }
            return try await start(.shardRecovery(request), createdBy: author, idempotencyKey: key)
        }
    }

    private func plan(
        _ submission: ShardRecoverySubmission, _ key: String?, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        let state = view.state
        var plan = ChangePlan(revision: state.revision)
        plan.blockers = submission.shards.compactMap(view.refusal(ofRecovering:))
        guard plan.blockers.isEmpty else { return plan }
        guard submission.source != .archive || archive != nil else {
            throw .unsupported("the cluster has no archive; \(Self.otherSourcesAdvice)")
        }
        var parts: [Part] = []
        for shard in submission.shards {
            parts.append(try state.part(of: shard, for: submission, at: wallMilliseconds()))
        }
        let present = state.nodes.map(\.id).filter { view.health(of: $0).isPresent }
        let memory = await self.memory(of: present, in: view)
        var preview = Preview(request: ShardRecoveryRequest(parts, from: submission.source))
        var choice = ReceiverChoice(for: submission, in: view, memory: memory)
        if submission.source == .archive {
            let counts = isDryRun || memory.values.contains { $0.limit.byteCount > 0 }
            choice.slotByteCounts = try await survey(
                &preview, for: submission, counting: counts, state, into: &plan)
        }
        try choice.choose(for: &preview.request.parts, into: &plan)
        plan.blockers += try Self.plan(.shardRecovery(preview.request), key, in: view).blockers
        plan.addSteps(of: preview.request)
        plan.addLosses(of: preview.request, in: state)
        plan.shardRecovery = preview
        return plan
    }

    /// Determines the times to restore to. An archive that is unreadable at the moment does not
    /// block the request, because the job waits for it.
    ///
    /// - Returns: The memory that the keys of an average slot need, for each counted shard.
    private func survey(
        _ preview: inout Preview, for submission: ShardRecoverySubmission, counting: Bool,
        _ state: ClusterState, into plan: inout ChangePlan
    ) async throws(ClusterError) -> [ShardID: Int] {
        var byteCounts: [ShardID: Int] = [:]
        let parts = preview.request.parts
        do throws(ClusterError) {
            for (index, part) in parts.enumerated() {
                let (readings, loss) = try await readings(of: part, in: state)
                if let loss {
                    plan.add(loss.risk(of: "shard:\(part.shard)", timeText: submission.timeText))
                    // Pin the restore time. A client that overrides this risk accepts the loss back
                    // to this time, but not a greater loss from later damage.
                    preview.request.parts[index].time = readings.map(\.reading.time).max()
                    preview.request.parts[index].replacesKeys =
                        !state.unrecoveredSlots(of: part.shard).isEmpty
                }
                preview.times[part.shard] = readings.map(\.reading.time).min()
                guard counting else { continue }
                let (slots, counts) = try await count(
                    readings, for: Self.countingTime / parts.count)
                if slots == part.slots { preview.keyCounts[part.shard] = counts.keyCount }
                guard !slots.isEmpty else { continue }
                byteCounts[part.shard] = counts.memoryByteCount(of: counts.keyCount) / slots.count
            }
        } catch {
            if case .blocked(let blockers) = error {
                plan.blockers += blockers.map {
                    let message = """
                        \($0.message); repair the archive, or repeat the request shortly to see \
                        the latest time that can be restored
                        """
                    return .blocked(by: $0.code, of: $0.subject, message: message)
                }
                return byteCounts
            }
            guard error.isRetryable else { throw error }
            let message = """
                the archive cannot be read now, so the recovery will wait for it: \(error.clause)
                """
            plan.warnings.append(.waits(message))
        }
        return byteCounts
    }

    /// Counts the keys of as many slots as can be read in this time.
    private func count(
        _ readings: [SlotReading], for duration: Duration
    ) async throws(ClusterError) -> (slots: SlotSet, counts: ArchiveCounts) {
        let end = deadline(duration)
        return try await withArchive { archive throws(ArchiveError) in
            try await withTaskExecutorPreference(archive.executor) {
                await count(readings, in: archive, until: end)
            }.get()
        }
    }

    private func count(
        _ readings: [SlotReading], in archive: NodeArchive, until end: Instant
    ) async -> Result<(slots: SlotSet, counts: ArchiveCounts), ArchiveError> {
        var slots = SlotSet()
        var counts = ArchiveCounts()
        do throws(ArchiveError) {
            for found in readings {
                let reader = try await reader(of: found.reading, in: archive)
                reader.checkpoint = { () throws(ArchiveError) in
                    if end <= now() { throw .interrupted("timed out reading the archive") }
                }
                try await reader.read(found.slots, matching: nil) { batch in
                    counts.keyCount += batch.keyCount
                    counts.byteCount += batch.byteCount
                    slots = slots.union(batch.finished)
                    return true
                }
            }
        } catch {
            guard case .interrupted = error else { return .failure(error) }
        }
        return .success((slots, counts))
    }
}

extension ClusterState {
    /// Returns the running or finished operation that already does what the submission asks for, if
    /// there is one.
    ///
    /// - Throws: ``ClusterError/conflictingJob(_:)`` if one of the shards is being recovered in
    ///   another way.
    fileprivate func recovery(
        standingFor submission: ShardRecoverySubmission
    ) throws(ClusterError) -> Job? {
        let earlier = submission.shards.compactMap(lastRecovery)
        if let job = earlier.first(where: { $0.status == .running }) {
            guard job.recoveryRequest.map(submission.isRepeat) == true else {
                throw .conflictingJob(job.id)
            }
            return job
        }
        let isDone = submission.shards.allSatisfy { shards[$0] == nil }
        return earlier.first {
            isDone && $0.status == .succeeded && $0.recoveryRequest.map(submission.isRepeat) == true
        }
    }

    /// Builds the recovery request for one lost shard, without yet choosing the shards that receive
    /// its slots. It continues the shard's last recovery if that has left slots unrecovered.
    fileprivate func part(
        of shard: ShardID, for submission: ShardRecoverySubmission, at time: Int64
    ) throws(ClusterError) -> ShardRecoveryRequest.Part {
        var part = ShardRecoveryRequest.Part(of: shard, after: revision, at: time)
        let last = lastRecovery(of: shard)
        guard shards[shard] != nil || last != nil else { throw .unknownShard(shard) }
        part.nodes = members(of: shard)
        part.slots = lostSlots(of: shard)
        part.time = submission.time
        guard heldSlots(of: shard).isEmpty else { return part }
        if let request = last?.recoveryRequest, let earlier = request.part(of: shard),
            !part.slots.isEmpty || !part.nodes.isEmpty
        {
            part.revision = earlier.revision
            part.requestedAt = earlier.requestedAt
            if submission.source == .archive { part.time = submission.time ?? earlier.time }
            part.replacesKeys =
                earlier.replacesKeys || earlier.time != part.time || request.source == .upload
        } else if part.slots.isEmpty {
            throw .unsupported(
                """
                shard \(shard.short) has no slots, so there is nothing to recover; if a new node \
                has taken the address of a lost node, name the lost shard by its ID
                """)
        }
        return part
    }
}

extension ClusterView {
    /// Whether the shard has no member that runs, as far as this node knows.
    func isLost(_ shard: ShardID) -> Bool {
        !state.members(of: shard).contains { health(of: $0).isPresent }
    }

    /// The refusal to recover a shard that still has a running member; nil if the shard is lost. It
    /// is also nil once the shard's slots have gone to their receivers, because a node that returns
    /// after that cannot help any more. And it is nil for a shard without keys, which gets a
    /// different error, because stopping its node would not help.
    fileprivate func refusal(ofRecovering shard: ShardID) -> ClusterError? {
        let hasKeys = state.lastRecovery(of: shard) == nil && !state.lostSlots(of: shard).isEmpty
        guard let node = state.members(of: shard).first(where: { health(of: $0).isPresent }),
            !state.heldSlots(of: shard).isEmpty || hasKeys
        else { return nil }
        let name = "node \(node.short)" + (state.address(of: node).map { " at \($0)" } ?? "")
        let advice =
            state.shards[shard]?.primary == node
            ? "if it cannot serve the shard, stop it first"
            : """
            fail over to it, or stop it first if it has no keys; see 'emberctl shard candidates \
            \(shard.short)' (GET /v1/shards/\(shard)/failover_preview)
            """
        return .blocked(
            by: .nodeRunning, of: "node:\(node)",
            message: "shard \(shard.short) is not lost, because \(name) is running; \(advice)")
    }
}

extension ChangePlan {
    fileprivate mutating func addSteps(of request: ShardRecoveryRequest) {
        for part in request.parts {
            steps.append(.change(ChangeSummary("recover_shard", of: "shard:\(part.shard)")))
            for receiver in part.receivers {
                steps += receiver.replicas.map { .replicate($0, receiver.shard) }
                steps.append(.assignSlots(receiver.slots.ranges, to: .shard(receiver.shard)))
            }
            steps += part.nodes.map { .removeNode($0) }
        }
    }

    fileprivate mutating func addLosses(of request: ShardRecoveryRequest, in state: ClusterState) {
        for part in request.parts {
            let shard = "shard \(part.shard.short)"
            let loss =
                switch request.source {
                case .archive: "writes to \(shard) after the restored time will be lost"
                case .upload: "writes to \(shard) after the backup will be lost"
                case .empty: "all keys of \(shard) will be lost"
                }
            var clauses = [loss]
            let isContinued = !state.unrecoveredSlots(of: part.shard).isEmpty
            if isContinued, part.replacesKeys || request.source != .archive {
                clauses.append("keys that an earlier recovery of \(shard) has written may remain")
            }
            for job in state.jobs where job.status == .running {
                guard case .migration(let plan) = job.kind, plan.involves(part.shard) else {
                    continue
                }
                clauses.append("migration \(job.id) involves \(shard), and will fail")
            }
            for receiver in part.receivers
            where receiver.replicas.isEmpty && state.shards[receiver.shard]?.floor == .rising {
                let name = "shard \(receiver.shard.short)"
                clauses.append("\(name) will accept writes on only one node until it has a replica")
            }
            warnings += clauses.map { .risk($0) }
        }
        for closure in state.closures(of: request.movingSlots.subtracting(request.slots)) {
            warnings.append(.waits("operation \(closure.id) must restore the slots that it closed"))
        }
    }
}
