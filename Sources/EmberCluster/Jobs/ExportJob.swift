/// A job that copies this cluster to another server, and keeps that copy current until a cutover.
///
/// The password of the target is not part of it, because it must not get into the log.
public struct ExportRequest: Hashable, Sendable {
    /// The name or numeric address of the target, or of any of its nodes if it is a cluster.
    public let host: String
    /// Its TCP port.
    public let port: UInt16
    /// The node that runs the job.
    public let node: NodeID
    /// Identifies the process of ``node`` that runs the job. The job fails if that process stops.
    public let boot: Boot
    /// Whether the target may have keys. The export replaces or deletes them.
    public let overwrites: Bool
    /// Whether the target is reached with TLS.
    public let usesTLS: Bool

    /// Creates the request for ``Job/Kind/keyExport(_:)``. By default the target must be empty.
    public init(
        toHost host: String, port: UInt16, by node: NodeID, boot: Boot, overwrites: Bool = false,
        usesTLS: Bool = false
    ) {
        self.host = host
        self.port = port
        self.node = node
        self.boot = boot
        self.overwrites = overwrites
        self.usesTLS = usesTLS
    }

    /// The target as `host:port`.
    public var target: String { NodeAddress.authority(host, port) }
}

extension Job {
    /// The job's request if it is an export; otherwise nil.
    package var exportRequest: ExportRequest? {
        if case .keyExport(let request) = kind { request } else { nil }
    }

    /// Whether the job is an export that has stopped writing, and waits for an operator.
    package var isHalted: Bool { status == .running && phase == .halted }
}

extension ClusterState {
    /// Whether an export runs. Primaries then keep a replication backlog for it, even if they have
    /// no replicas.
    package var isExporting: Bool { runningExport != nil }

    package var runningExport: Job? {
        jobs.first { $0.status == .running && $0.exportRequest != nil }
    }

    /// Whether another server may have keys of this cluster, because of an import or an export.
    package var hasCopyElsewhere: Bool {
        jobs.contains { $0.exportRequest != nil || $0.importRequest?.source.isServer == true }
    }

    /// Whether the log says that the shard takes no writes, for lack of a working primary, of
    /// copies or of disk. A full memory does not count, because a cache recovers from it.
    package func hasWriteOutage(_ shard: Shard) -> Bool {
        lacksReplicas(shard) || outage(of: shard).map { $0.kind != .memoryFull } == true
    }

    /// The entry that halts or resumes an export. It is refused if the job has changed meanwhile,
    /// so it cannot undo a cancellation, or answer a later halt.
    package func changingPhase(of job: Job, to phase: Job.Phase) -> ClusterCommand {
        .guarded(
            Precondition(cluster: id, subject: .job(job.id), revisions: [job.revision]),
            .advanceJob(job.id, phase: phase))
    }
}

extension ExportRequest: CopyRequest {
    package var auditFields: AuditFields { [("target", target)] }

    /// Refuses an export while slots are closed. Those slots may lack keys, and the export would
    /// delete the missing keys from the target.
    package func refusal(in state: ClusterState) -> ClusterError? {
        guard state.nodes[node] != nil else { return .unknownNode(node) }
        return state.refusal(ofCopyBesideClosures: "export")
    }

    package func hasWorkLeft(_ id: JobID, in state: ClusterState) -> Bool {
        state.closures[id].map { !$0.isInForce || $0.slots != .all } ?? true
    }

    /// Closes all slots to writes in the phase `finishing`, and reopens them in any other phase. If
    /// another job has closed slots, nothing is closed, and the cutover cannot succeed.
    package func didEnter(_ phase: CopyPhase, _ id: JobID, in state: inout ClusterState) {
        if phase != .finishing {
            state.reopenSlots(of: id)
        } else if state.closures.isEmpty {
            state.closeSlots(.all, to: .writes, by: id)
        }
    }

    package func didEnd(_ id: JobID, in state: inout ClusterState) {
        if state.jobs[id]?.status != .succeeded { state.reopenSlots(of: id) }
    }
}
