/// The keys of a Redis or Valkey server, or of an RDB file, that a job takes over.
///
/// The password of the server is not part of it, because it must not get into the log.
public struct ImportRequest: Hashable, Sendable {
    /// Where the keys come from.
    public enum Source: Hashable, Sendable {
        /// A server, or any node of a cluster. All primaries of the cluster are sources then.
        case server(host: String, port: UInt16)
        /// A file in the data directory of the node that runs the job.
        case file(String)
        /// Files that a client sends to the node that runs the job.
        case upload(ImportUpload)
        /// The server that these Redis Sentinels currently report as the primary.
        case sentinels(ImportSentinels)

        /// Whether the keys are those of running servers, whose changes are followed.
        public var isServer: Bool {
            switch self {
            case .server, .sentinels: true
            case .file, .upload: false
            }
        }
    }

    /// Where the keys come from.
    public let source: Source
    /// The node that runs the job.
    public let node: NodeID
    /// Identifies the process of ``node`` that runs the job. The job fails if that process stops.
    public let boot: Boot
    /// Whether the cluster may have keys already. Otherwise it must be empty, and is closed to
    /// clients' writes until the job has succeeded.
    public let merges: Bool
    /// Whether to skip data that this cluster does not support. Otherwise such data makes the job
    /// fail.
    public let isPartial: Bool
    /// Whether the source is reached with TLS.
    public let usesTLS: Bool
    /// Whether clients are refused in the slots of an upload until it has succeeded (see
    /// "An operation can close slots to clients" in DataPath/DESIGN.md).
    package var closesSlots = false
    /// Whether the slots have been open since an unfinished attempt at the same restore. Keys in
    /// them then count as those of clients.
    package var startsOver = false

    /// The upload, if a client sends the keys; otherwise nil.
    public var upload: ImportUpload? {
        if case .upload(let upload) = source { upload } else { nil }
    }

    /// The sentinels, if they name the source; otherwise nil.
    public var sentinels: ImportSentinels? {
        if case .sentinels(let sentinels) = source { sentinels } else { nil }
    }

    /// How long a cutover pauses writes on the source in the end. Clients need this time to switch
    /// to the cluster.
    package static let finalPause = Duration.seconds(600)
    /// Advice for the operator when a cutover fails after it has paused the source for
    /// ``finalPause``.
    package static let unpauseAdvice = """
        the cutover has paused writes on the source for ten minutes; to resume them sooner, send \
        CLIENT UNPAUSE to each of its servers, unless another import from there has succeeded
        """

    /// Creates the request for ``Job/Kind/keyImport(_:)``. By default the cluster must be empty,
    /// and every key must be of a supported type.
    public init(
        from source: Source, by node: NodeID, boot: Boot, merges: Bool = false,
        isPartial: Bool = false, usesTLS: Bool = false
    ) {
        self.source = source
        self.node = node
        self.boot = boot
        self.merges = merges
        self.isPartial = isPartial
        self.usesTLS = usesTLS
    }
}

/// RDB files that a client sends one after the other, such as those of a backup.
///
/// Its job never removes a key. If keys may have been lost, it writes all of them again.
public struct ImportUpload: Hashable, Sendable {
    /// The backup that the files belong to, as the client describes it.
    public struct Origin: Hashable, Sendable {
        /// The cluster whose keys the backup has.
        public let cluster: ClusterID
        /// When the backup was finished, in Unix milliseconds.
        public let time: Int64
        /// The slots of which the files have all keys.
        public let completeSlots: SlotSet

        /// Creates the description of a backup, without validating it.
        public init(cluster: ClusterID, time: Int64, completeSlots: SlotSet) {
            self.cluster = cluster
            self.time = time
            self.completeSlots = completeSlots
        }
    }

    /// The name that the client has chosen. Equal uploads must have the same bytes.
    public let name: String
    /// The size in bytes of all files together.
    public let byteCount: Int
    /// The number of keys in all files together, including expired keys and those of other slots.
    public let keyCount: Int
    /// Only the keys of these slots are taken.
    public let slots: SlotSet
    /// Whether a key that the cluster has already stays as it is. Otherwise it is overwritten.
    public let keepsExisting: Bool
    /// The backup that the files come from; nil if the client has not named one.
    public let origin: Origin?

    /// The maximum length of ``name`` in bytes.
    public static let nameByteLimit = 128
    /// The highest count of bytes or keys. Sums of such counts cannot overflow.
    public static let countLimit = 1 << 50

    /// Creates an upload without validating it. The job fails if the files do not match the counts.
    public init(
        name: String, byteCount: Int, keyCount: Int, slots: SlotSet = .all,
        keepsExisting: Bool = false, origin: Origin? = nil
    ) {
        self.name = name
        self.byteCount = byteCount
        self.keyCount = keyCount
        self.slots = slots
        self.keepsExisting = keepsExisting
        self.origin = origin
    }
}

/// The sentinels that watch the source of an import. Their password is not part of it.
public struct ImportSentinels: Hashable, Sendable {
    /// Where a sentinel listens.
    public struct Address: Hashable, Sendable {
        /// A name or a numeric address.
        public let host: String
        /// Its TCP port.
        public let port: UInt16

        /// Creates an address without validating it.
        public init(host: String, port: UInt16) {
            self.host = host
            self.port = port
        }
    }

    /// The name under which the sentinels monitor the primary.
    public let name: String
    /// The addresses of the sentinels: 1 to ``addressLimit`` of them.
    public let addresses: [Address]
    /// Whether the sentinels are reached with TLS. ``ImportRequest/usesTLS`` is for the primary.
    public let usesTLS: Bool

    /// The maximum number of sentinels. Each of them is queried once a second.
    public static let addressLimit = 16
    /// The maximum length of ``name`` in bytes.
    public static let nameByteLimit = 128

    /// Creates the value without validating it. The job fails if no sentinel knows the name.
    public init(name: String, addresses: [Address], usesTLS: Bool = false) {
        self.name = name
        self.addresses = addresses
        self.usesTLS = usesTLS
    }
}

extension Job {
    /// The job's request if it is an import; otherwise nil.
    package var importRequest: ImportRequest? {
        if case .keyImport(let request) = kind { request } else { nil }
    }
}

extension ImportRequest.Source: CustomStringConvertible {
    /// `host:port`, or the name of the file, the upload or the watched primary.
    public var description: String {
        switch self {
        case .server(let host, let port): NodeAddress.authority(host, port)
        case .file(let name): name
        case .upload(let upload): upload.name
        case .sentinels(let sentinels): sentinels.name
        }
    }
}

extension ImportRequest: CopyRequest {
    package var level: FeatureLevel { startsOver ? .eighth : .seventh }

    package func refusal(in state: ClusterState) -> ClusterError? {
        guard state.nodes[node] != nil else { return .unknownNode(node) }
        if let upload { return state.refusal(ofFilling: upload.slots, closes: closesSlots) }
        return takesOverSlots(in: state) ? nil : state.refusal(ofCopyBesideClosures: "import")
    }

    /// Whether this import continues one that has failed or was cancelled. It then compares the
    /// keys that the earlier import has left. No client can have changed them, because the slots
    /// stayed closed.
    package func takesOverSlots(in state: ClusterState) -> Bool {
        guard source.isServer, !merges, let closure = state.closures.first,
            closure.slots == .all, let former = state.jobs[closure.id], former.status.isEnded
        else { return false }
        return former.importRequest?.closesEmptyCluster == true
    }

    /// Whether the job closes all slots to writes before it copies. For an upload, ``closesSlots``
    /// decides that instead.
    package var closesEmptyCluster: Bool { !merges && upload == nil }

    package var auditFields: AuditFields { [("close_slots", closesSlots ? true : nil)] }

    package func hasWorkLeft(_ id: JobID, in state: ClusterState) -> Bool {
        state.isClosingSlots(id)
    }

    package func didStart(_ id: JobID, in state: inout ClusterState) {
        if closesSlots, let upload {
            state.closeSlots(upload.slots, by: id)
        } else if takesOverSlots(in: state) {
            state.closeSlots(.all, to: .writes, by: id)
        } else {
            return
        }
        state.updateCopy(id) { $0.mayHaveKeys = true }
    }

    package func didEnter(_ phase: CopyPhase, _ id: JobID, in state: inout ClusterState) {
        switch phase {
        case .closingSlots where closesEmptyCluster && state.closures.isEmpty:
            state.closeSlots(.all, to: .writes, by: id)
        case .copying: state.updateCopy(id) { $0.mayHaveKeys = true }
        case .finishing where !state.copyRecord(of: id).cutover.areWritersStopped:
            state.updateCopy(id) { $0.mayHavePaused = true }
        default: break
        }
    }

    /// Reopens the slots, unless the import has failed or was cancelled after it may have written
    /// keys. Clients would otherwise work on a partial copy.
    package func didEnd(_ id: JobID, in state: inout ClusterState) {
        let record = state.copyRecord(of: id)
        let hasSucceeded = state.jobs[id]?.status == .succeeded
        if hasSucceeded || !record.mayHaveKeys { state.reopenSlots(of: id) }
        guard !hasSucceeded, record.mayHavePaused else { return }
        state.jobs[id]?.blockers = [
            JobBlocker(address: "\(source)", reason: .notReady(Self.unpauseAdvice))
        ]
    }
}

extension ClusterState {
    /// Why an import or an export of all slots cannot start. Slots that a running import or export
    /// has closed are ignored here, because a later check refuses the new job as a conflict, or
    /// recognises it as a repeat.
    func refusal(ofCopyBesideClosures noun: String) -> ClusterError? {
        let closure = closures.first {
            jobs[$0.id]?.status != .running || jobs[$0.id]?.copyRequest == nil
        }
        guard let closure else { return nil }
        let message = """
            operation \(closure.id) has closed \(name(of: closure.slots)); start the \(noun) when \
            they are open again
            """
        return .slotsClosed(by: closure.id, message)
    }
}
