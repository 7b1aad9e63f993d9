import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Starts a job that adds one node to the cluster. If the same join is running, or a job has
    /// the same idempotency key, that job is returned.
    ///
    /// - Parameters:
    ///   - createdBy: The name of the requester, which is stored in the job.
    ///   - idempotencyKey: 1–64 printable characters, or nil.
    package func startJoin(
        _ target: JoinTarget, createdBy: String, idempotencyKey: String?
    ) async throws(ClusterError) -> Job {
        try await start(.join(target), createdBy: createdBy, idempotencyKey: idempotencyKey)
    }

    /// Prepares a join that a client has requested. Its risks are checked only if it adds a
    /// replica, because no other join can be risky or contradict the spec.
    func join(
        _ target: JoinTarget, createdBy author: String, idempotencyKey key: String?
    ) -> PlannedChange<Job> {
        PlannedChange { view throws(ClusterError) in
            let isSilent = await isSilent(target, in: view)
            return try Self.planJoin(target, isSilent: isSilent, idempotencyKey: key, in: view)
        } commit: { () throws(ClusterError) in
            let conflict = Self.busConflict(of: target, idempotencyKey: key, in: view.state)
            if receipt == nil, let conflict { throw conflict }
            if target.replicaOf != nil {
                try await review { view throws(ClusterError) in
                    try Self.planJoin(target, idempotencyKey: key, in: view)
                }
            }
            return try await startJoin(target, createdBy: author, idempotencyKey: key)
        }
    }

    /// Refuses a new node whose bus address belongs to a member. The join would reach that member,
    /// and mistake it for the new node.
    ///
    /// This check compares text. The engine detects a host alias when the member answers.
    static func busConflict(
        of target: JoinTarget, idempotencyKey key: String?, in state: ClusterState
    ) -> ClusterError? {
        // Do not refuse a retry: the member at that address may be the node that the first request
        // added.
        if let key, state.jobs.contains(where: { $0.idempotencyKey == key }) { return nil }
        guard !target.takesOverAddress, state.member(at: target) == nil,
            let holder = state.nodes.first(where: { $0.address.bus == target.bus })
        else { return nil }
        return .joinRefused(.addressTaken(by: holder.id, address: target.bus))
    }

    /// Starts the job that forms a cluster from the manifest's nodes. Repeating the same manifest
    /// returns the same job.
    ///
    /// - Throws: ``ClusterError/conflictingJob(_:)`` for another manifest than before.
    package func startBootstrap(
        _ manifest: BootstrapManifest, createdBy: String, idempotencyKey: String?
    ) async throws(ClusterError) -> Job {
        try Self.check(manifestNodes: manifest.nodes)
        return try await start(
            .bootstrap(manifest), createdBy: createdBy, idempotencyKey: idempotencyKey)
    }

    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` for no node, too many, or the
    ///   same one twice.
    package static func check(manifestNodes nodes: [JoinTarget]) throws(ClusterError) {
        guard (1...BootstrapManifest.nodeLimit).contains(nodes.count) else {
            throw .invalidArgument(
                pointer: "/addresses",
                message: "must list 1 to \(BootstrapManifest.nodeLimit) nodes")
        }
        guard Set(nodes.map(\.resp)).count == nodes.count,
            Set(nodes.map(\.bus)).count == nodes.count
        else {
            throw .invalidArgument(pointer: "/addresses", message: "the same node is listed twice")
        }
    }

    /// Builds the bootstrap manifest (the description of a new cluster) that groups these nodes
    /// into shards and splits the slots evenly.
    ///
    /// - Parameter replicasPerShard: If nil, two, or as many as the nodes allow.
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` unless the nodes fill one
    ///   shard.
    package static func manifest(
        of nodes: [JoinTarget], replicasPerShard: Int?, writesSpec: Bool,
        keyspace: KeyspaceKind = .slots, durability: ClusterSettings.Durability? = nil
    ) throws(ClusterError) -> BootstrapManifest {
        let replicas =
            replicasPerShard ?? BootstrapManifest.defaultReplicaCount(nodeCount: nodes.count)
        guard (0...Shard.replicaLimit).contains(replicas) else {
            throw .invalidArgument(
                pointer: "/replicas_per_shard", message: "must be 0 to \(Shard.replicaLimit)")
        }
        guard nodes.count > replicas else {
            let size = replicas + 1
            throw .invalidArgument(
                pointer: "/addresses",
                message: """
                    each shard needs \(size) nodes, so the number of nodes must be at least \(size)
                    """)
        }
        return BootstrapManifest(
            nodes: nodes, replicasPerShard: replicas, writesSpec: writesSpec, keyspace: keyspace,
            durability: durability)
    }

    /// Whether the node that should join is unreachable: it is not a member yet, and does not
    /// answer a probe.
    func isSilent(_ target: JoinTarget, in view: ClusterView) async -> Bool {
        guard view.state.member(at: target) == nil else { return false }
        return await reports(of: [target.address]).contains(nil)
    }

    /// The zones of the manifest's nodes. A node that does not answer is left out.
    func zones(of manifest: BootstrapManifest, in view: ClusterView) async -> [JoinTarget: String] {
        var zones: [JoinTarget: String] = [:]
        for target in manifest.nodes { zones[target] = view.state.member(at: target)?.zone }
        let others = manifest.nodes.filter { zones[$0] == nil }
        for (target, answer) in zip(others, await reports(of: others.map(\.address))) {
            zones[target] = answer?.report.zone
        }
        return zones
    }

    /// - Throws: ``ClusterError/unknownJob(_:)``, also for a text that is no UUID.
    package func job(_ text: String) throws(ClusterError) -> Job {
        guard let job = JobID(text).flatMap(view.state.operation) else { throw .unknownJob(text) }
        return job
    }

    /// Cancels a job. Completed steps stay: a node that has joined can be removed separately. A
    /// key-by-key migration (`CLUSTER SETSLOT`) goes on until its keys are back at the source.
    ///
    /// - Throws: ``ClusterError/jobEnded(_:)`` when the job has already ended in another way.
    package func cancelJob(_ text: String) async throws(ClusterError) -> PlannedChange<Job> {
        // A cancellation can take two log entries, and the first attempt may have stopped between
        // them. So a retry runs again.
        if receipt != nil { return try await unconditional.cancelJob(text) }
        // The job may have been made through another node a moment ago.
        if let id = JobID(text), view.state.jobs[id] == nil { _ = try await planningView() }
        let job = try job(text)
        try authorize(job.kind.served.cancellingRole)
        guard !job.status.isEnded else { return .unchanged(try await cancelled(job.id)) }
        func end() -> ClusterCommand { .endJob(job.id, .cancelled, at: wallMilliseconds()) }
        let first = job.kind.served.stoppingPhase.map { .advanceJob(job.id, phase: $0) } ?? end()
        return PlannedChange(plan: entry(first).plan) { () throws(ClusterError) in
            try await job.kind.served.stop(job.id, by: self)
            if try !self.job(text).status.isEnded { try await commit(end()) }
            return try await cancelled(job.id)
        }
    }

    private func cancelled(_ id: JobID) async throws(ClusterError) -> Job {
        await waitForReturn(by: id)
        let job = try job(id.description)
        guard job.status == .cancelled || job.status == .running else { throw .jobEnded(id) }
        return job
    }

    /// Prepares a change that commits `command` and then returns the updated job.
    func entry(_ command: ClusterCommand, about id: JobID) -> PlannedChange<Job> {
        entry(command).then { _ throws(ClusterError) in try job(id.description) }
    }

    /// Waits for the job to end and returns it. After the timeout, it returns the job as it is
    /// then.
    ///
    /// Several nodes may be asked at the same time to form the same cluster. One of them wins, and
    /// the others join its cluster and lose their own jobs. Such a lost job is started again in the
    /// new cluster.
    package func waitForEnd(
        of job: Job, within timeout: Duration
    ) async throws(ClusterError) -> Job {
        let end = deadline(timeout)
        var job = job
        while true {
            if let found = await ended(job, by: end) { return found }
            guard job.kind.request.outlivesCluster, view.state.nodes.count > 1, control.now() < end
            else {
                throw .unknownJob(job.id.description)
            }
            job = try await start(
                job.kind, createdBy: job.createdBy, idempotencyKey: job.idempotencyKey)
        }
    }

    /// Waits until the job ends or the deadline passes. Returns nil if the cluster does not know
    /// the job.
    private func ended(_ job: Job, by end: Instant) async -> Job? {
        let view = await control.published.view(by: end) { view in
            view.isStable && view.state.job(standingFor: job)?.status.isEnded ?? true
        }
        return view.state.job(standingFor: job) ?? (view.isStable ? nil : job)
    }

    func start(
        _ kind: Job.Kind, for purpose: Job.Purpose? = nil, createdBy: String,
        idempotencyKey: String?,
        expecting condition: Precondition? = nil
    ) async throws(ClusterError) -> Job {
        try Self.check(idempotencyKey)
        var job = makeJob(kind, createdBy: createdBy, idempotencyKey: idempotencyKey)
        job.purpose = purpose
        let command = ClusterCommand.createJob(job).expecting(condition)
        let cluster = view.state.id
        let outcome: ApplyOutcome
        do {
            outcome = try await commit(command)
        } catch {
            // Another node got the same request first, and is adding this node to its cluster.
            // Retry in that cluster.
            guard case .joining = error, kind.request.outlivesCluster, await leaves(cluster) else {
                throw error
            }
            outcome = try await commit(command)
        }
        guard case .job(let id) = outcome else {
            throw .internal(
                """
                the request to start an operation returned no operation ID; please report this \
                bug
                """)
        }
        // This node may have been taken into another cluster in the meantime.
        return view.state.jobs[id] ?? job
    }

    func makeJob(_ kind: Job.Kind, createdBy: String, idempotencyKey: String? = nil) -> Job {
        var generator = SplitMix64(seed: control.randomNumber())
        let time = control.wallMilliseconds()
        return Job(
            id: JobID(at: time, using: &generator), kind: kind, createdAt: time,
            createdBy: createdBy, idempotencyKey: idempotencyKey)
    }

    static func check(_ idempotencyKey: String?) throws(ClusterError) {
        guard let key = idempotencyKey else { return }
        guard (1...64).contains(key.utf8.count),
            key.utf8.allSatisfy({ (0x20...0x7E).contains($0) })
        else {
            throw .invalidArgument(
                pointer: "Idempotency-Key", message: "must be 1 to 64 printable ASCII characters")
        }
    }
}

extension ClusterState {
    /// Finds this job in the state. If it is a bootstrap and is missing, finds another bootstrap of
    /// the same nodes, in any order.
    fileprivate func job(standingFor job: Job) -> Job? {
        if let same = jobs[job.id] { return same }
        guard case .bootstrap(let manifest) = job.kind else { return nil }
        return jobs.first { other in
            guard case .bootstrap(let found) = other.kind else { return false }
            return Set(found.nodes) == Set(manifest.nodes) && found.keyspace == manifest.keyspace
                && found.durability == manifest.durability
        }
    }
}
