import EmberCluster
import GossipProtocol
import WireCodec

extension ClusterEngine {
    /// So many members beside its own keep the access of an import.
    private static let accessHolderCount = 4
    /// Tells the operator what to do when an import may have left its source paused.
    package static let unpauseAdvice =
        """
        writes may still be paused on the source, so run CLIENT UNPAUSE there, unless an earlier \
        import from the same Redis has succeeded
        """

    /// An import runs in one process, which ends the job itself. When that process is gone, the
    /// leader takes the job over, or ends it.
    mutating func watchImport(_ job: Job, _ request: ImportRequest, at now: Instant) {
        guard let reason = endOfProcess(of: request) else { return }
        let time = clock.wallTime(at: now)
        if job.phase == ImportRequest.cancelPhase {
            return proposeInternally(.endJob(job.id, .cancelled, at: time), at: now)
        }
        // A new process empties the cluster first, and has none of the former one's files.
        if request.source.isServer, !request.merges, job.hasBegun {
            let step = ImportStep.move(to: local.id, local.boot)
            return proposeInternally(
                .steerImport(job.id, runner: request.node, request.boot, step), at: now)
        }
        let advice = job.phase == ImportRequest.cutOverPhase ? "; \(Self.unpauseAdvice)" : ""
        let error = ClusterError.notReady(
            """
            the import was running on node \(request.node), which \(reason); start the import \
            again\(advice)
            """)
        proposeInternally(.endJob(job.id, .failed(error), at: time), at: now)
    }

    /// Nil while the process may be there.
    private func endOfProcess(of request: ImportRequest) -> String? {
        guard state.nodes[request.node] != nil else { return "has left the cluster" }
        let newest =
            request.node == local.id ? local.boot : newestBoot(of: request.node) ?? request.boot
        if newest != request.boot, newest.epoch >= request.boot.epoch { return "has restarted" }
        let health = request.node == local.id ? .alive : gossip.health(of: request.node)
        return health?.isPresent == false ? "is down" : nil
    }
}

// MARK: The password of the source

extension ClusterEngine {
    mutating func shareImport(_ access: ImportAccess, for caller: CallID) {
        keep(access)
        for address in accessHolders(Self.accessHolderCount) {
            outbox.ask(.shareImport(access), as: local.nextRequestID(), to: address)
        }
        outbox.answer(caller, .success(.importAccess(access)))
    }

    /// Answers at once. If this node has no access yet, a later call may find it.
    mutating func findImport(_ job: JobID, for caller: CallID) {
        let access = importAccess?.job == job ? importAccess : nil
        // The former process did not count itself.
        for address in access == nil ? accessHolders(Self.accessHolderCount + 1) : [] {
            outbox.ask(.findImport(job), as: local.nextRequestID(), to: address)
        }
        outbox.answer(caller, .success(.importAccess(access)))
    }

    /// Only the process that runs the job gets its password.
    mutating func accessAsked(of job: JobID, by peer: PeerIdentity) {
        guard let access = importAccess, access.job == job,
            case .keyImport(let request)? = state.jobs[job]?.kind, request.node == peer.node,
            request.boot == peer.boot, state.nodes[peer.node]?.address == peer.address
        else { return }
        outbox.ask(.shareImport(access), as: local.nextRequestID(), to: peer.address)
    }

    mutating func keep(_ access: ImportAccess) {
        if state.jobs[access.job]?.status == .running { importAccess = access }
    }

    /// The first other members that are there.
    private func accessHolders(_ count: Int) -> [NodeAddress] {
        let others = state.nodes.filter {
            $0.id != local.id && gossip.health(of: $0.id)?.isPresent != false
        }
        return others.prefix(count).map(\.address)
    }
}
