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
        /// The server that sentinels name as the primary, at any time.
        case sentinels(ImportSentinels)

        /// Whether the keys are those of running servers, whose changes are followed.
        public var isServer: Bool {
            switch self {
            case .server, .sentinels: true
            case .file, .upload: false
            }
        }
    }

    /// Stays the same when the job moves to another process.
    public let source: Source
    /// Runs the job.
    public let node: NodeID
    /// The process of the node. When it stops, the job goes to another one, or fails.
    public let boot: Boot
    /// The cluster may have keys already. Otherwise it must be empty, and is emptied again if the
    /// copy has to begin anew.
    public let merges: Bool
    /// Whether to leave out what this cluster does not store. Otherwise the job fails when it meets
    /// something like that.
    public let isPartial: Bool
    /// Whether the source is reached with TLS.
    public let usesTLS: Bool

    /// Nil unless a client sends the keys.
    public var upload: ImportUpload? {
        if case .upload(let upload) = source { upload } else { nil }
    }

    /// Nil unless sentinels name the source.
    public var sentinels: ImportSentinels? {
        if case .sentinels(let sentinels) = source { sentinels } else { nil }
    }

    /// The phase in which the job takes the last changes from a server. An operator sets it.
    public static let cutOverPhase = "cutting over"
    /// An operator has cancelled the job. It ends when the last key has been written.
    public static let cancelPhase = "cancelling"
    /// The phase in which the job comes to another process.
    package static let resumePhase = "resuming"
    /// The same, when the former process may have held the writers of the source back.
    package static let resumeAfterCutOverPhase = "resuming after a cut-over"
    /// How long writes on the source stay paused after a successful job has ended. Clients need
    /// this time to switch to the cluster.
    package static let pauseAfterSuccess = Duration.seconds(600)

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

        /// Checks nothing.
        public init(cluster: ClusterID, time: Int64, completeSlots: SlotSet) {
            self.cluster = cluster
            self.time = time
            self.completeSlots = completeSlots
        }
    }

    /// Chosen by the client. Equal uploads must have the same bytes.
    public let name: String
    /// Of all files together.
    public let byteCount: Int
    /// Of all files together, with the keys that have expired and those of other slots.
    public let keyCount: Int
    /// Only the keys of these slots are taken.
    public let slots: SlotSet
    /// Whether a key that the cluster has already stays as it is. Otherwise it is overwritten.
    public let keepsExisting: Bool
    /// Nil if the client has not said where the files come from.
    public let origin: Origin?

    /// Bytes in a name.
    public static let nameByteLimit = 128
    /// The highest count of bytes or keys. Sums of such counts cannot overflow.
    public static let countLimit = 1 << 50

    /// Checks nothing. The job fails if the files do not match the counts.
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

        /// Checks nothing.
        public init(host: String, port: UInt16) {
            self.host = host
            self.port = port
        }
    }

    /// Under which they watch the primary.
    public let name: String
    /// 1 to ``addressLimit``.
    public let addresses: [Address]
    /// Whether the sentinels are reached with TLS. ``ImportRequest/usesTLS`` is for the primary.
    public let usesTLS: Bool

    /// Each of them is asked once a second.
    public static let addressLimit = 16
    /// Bytes in a name.
    public static let nameByteLimit = 128

    /// Checks nothing. The job fails if no sentinel knows the name.
    public init(name: String, addresses: [Address], usesTLS: Bool = false) {
        self.name = name
        self.addresses = addresses
        self.usesTLS = usesTLS
    }
}

/// A change of an import that holds only while a certain process runs it.
public enum ImportStep: Hashable, Sendable {
    /// The job enters this phase.
    case advance(String)
    /// The job ends, at these Unix milliseconds.
    case end(Job.Status, at: Int64)
    /// The process has stopped, and this one goes on.
    case move(to: NodeID, Boot)
}

/// What a process needs to go on with an import. Some members keep it in memory until the job
/// ends. It is never part of the log, and its description has no password.
package struct ImportAccess: Hashable, Sendable, CustomStringConvertible {
    package let job: JobID
    package let username: String?
    package let password: String?
    /// Nodes of the source, primaries first. The one that the request names may be gone.
    package let nodes: [ImportRequest.Source]
    /// The replication ID of a stand-alone source. It shows which replica has taken its place.
    package let history: String?
    /// For the login at the sentinels. The user counts only with a password.
    package var sentinelUsername: String?
    package var sentinelPassword: String?

    /// One node that answers is enough to find the others.
    package static let nodeLimit = 16

    package init(
        of job: JobID, username: String?, password: String?, nodes: [ImportRequest.Source],
        history: String? = nil
    ) {
        self.job = job
        self.username = username
        self.password = password
        self.nodes = nodes
        self.history = history
    }

    package var description: String { "access for import \(job)" }
}

extension Job {
    /// Nil unless the job is an import.
    package var importRequest: ImportRequest? {
        if case .keyImport(let request) = kind { request } else { nil }
    }

    /// Whether the job has left its first phase. An import has checked by then that the cluster has
    /// no other keys.
    package var hasBegun: Bool { phase != "queued" }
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

extension ImportRequest: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .admin }

    package func refusal(in state: ClusterState) -> ClusterError? {
        state.nodes[node] == nil ? .unknownNode(node) : nil
    }

    package func isExcluded(by other: Job) -> Bool {
        other.status == .running && other.importRequest != nil
    }
}

/// A change of a running import.
public enum ImportUpdate: Hashable, Sendable {
    /// Sets the number of keys that it has brought so far.
    case count(Int)
    /// Does nothing unless this process still runs it.
    case step(ImportStep, runner: NodeID, Boot)
}

extension ImportUpdate: JobUpdate {
    package var name: String { if case .count = self { "count_keys" } else { "steer_import" } }
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { if case .count = self { .operator } else { .admin } }
    package var auditFields: AuditFields? { nil }

    package func apply(
        to id: JobID, in state: inout ClusterState, at index: Revision
    ) -> ApplyOutcome {
        switch self {
        case .count(let count): state.countKeys(count, of: id)
        case .step(let step, let node, let boot):
            state.steerImport(id, runner: node, boot, step, index)
        }
    }
}

extension ClusterCommand {
    /// Sets the number of keys that an import has brought so far.
    public static func countKeys(_ id: JobID, _ count: Int) -> Self {
        .updateJob(id, .keyImport(.count(count)))
    }

    /// Changes an import, if this process still runs it.
    public static func steerImport(
        _ id: JobID, runner: NodeID, _ boot: Boot, _ step: ImportStep
    ) -> Self {
        .updateJob(id, .keyImport(.step(step, runner: runner, boot)))
    }
}

extension ClusterState {
    /// Does nothing unless this process runs the import.
    fileprivate mutating func steerImport(
        _ id: JobID, runner: NodeID, _ boot: Boot, _ step: ImportStep, _ index: Revision
    ) -> ApplyOutcome {
        guard let job = jobs[id] else { return .refused(.unknownJob(id.description)) }
        guard case .keyImport(let request) = job.kind, !job.status.isEnded, request.node == runner,
            request.boot == boot
        else { return .unchanged }
        // A cancellation is not taken back.
        let isCancelling = job.phase == ImportRequest.cancelPhase
        switch step {
        case .advance(let phase):
            return isCancelling ? .unchanged : set(\.phase, of: id, to: phase, index)
        case .end(let status, let time): return end(id, status, time, index)
        case .move(let node, let newBoot):
            guard nodes[node] != nil else { return .refused(.unknownNode(node)) }
            guard !isCancelling, job.hasBegun, node != runner || newBoot != boot else {
                return .unchanged
            }
            let moved = ImportRequest(
                from: request.source, by: node, boot: newBoot, merges: request.merges,
                isPartial: request.isPartial, usesTLS: request.usesTLS)
            let isHolding = [ImportRequest.cutOverPhase, ImportRequest.resumeAfterCutOverPhase]
                .contains(job.phase)
            jobs[id] = Job(
                id: id, kind: .keyImport(moved),
                phase: isHolding
                    ? ImportRequest.resumeAfterCutOverPhase : ImportRequest.resumePhase,
                createdAt: job.createdAt, createdBy: job.createdBy,
                idempotencyKey: job.idempotencyKey, revision: index)
            return .changed
        }
    }

    /// The node that runs an import says how many keys it has brought so far.
    fileprivate mutating func countKeys(_ count: Int, of id: JobID) -> ApplyOutcome {
        guard let job = jobs[id] else { return .refused(.unknownJob(id.description)) }
        guard case .keyImport = job.kind, !job.status.isEnded,
            jobRecords.migrations[id]?.movedKeyCount != count
        else {
            return .unchanged
        }
        // The options of a migration mean nothing here.
        jobRecords.migrations[id] = MigrationRecord(
            of: id, MigrationOptions(), movedKeyCount: count)
        return .changed
    }
}
