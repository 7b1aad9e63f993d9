/// A kind of operation.
public enum OperationKind: String, Hashable, Sendable, CaseIterable {
    case bootstrap
    case join
    case failover
    case migration
    case rebalance
    case drain
    case keyImport = "import"
    case keyOperation = "key_operation"
    case membership
    case plan
    case maintenance
    case backup
    case verification
    case keyRestore = "key_restore"
}

/// Whether an operation runs, and how it ended.
public enum OperationState: String, Hashable, Sendable, CaseIterable {
    case running
    case succeeded
    case failed
    case cancelled
}

/// A long action. It is on record in the log, so it survives the node that began it.
public struct OperationDocument: Codable, Hashable, Sendable {
    /// A UUID. Ids sort by the time of creation.
    public var id: String
    /// An ``OperationKind``.
    public var kind: String
    /// An ``OperationState``.
    public var state: String
    /// The present step, or the last one.
    public var phase: String
    /// The object of the operation, as `kind:id`.
    public var subject: String
    /// What was asked for. Null if the cluster began it by itself, or the log does not have it.
    @Nullable public var request: OperationRequestDocument?
    /// `rest:` or `resp:` and the client's address; `cluster` for an automatic failover, and
    /// `autopilot` for a step toward the spec.
    public var created_by: String
    /// The goal of the spec that a step of the autopilot serves. Missing in other operations.
    public var goal: String?
    /// Why the autopilot takes this step, as a clause. Missing in other operations.
    public var reason: String?
    /// As the node that took the request read its clock.
    public var created_at: String
    /// Null while it runs.
    @Nullable public var ended_at: String?
    /// Of the last change to this record.
    public var revision: UInt64
    /// Why it failed; null unless it did.
    @Nullable public var error: OperationErrorDocument?
    /// What it waits for while it runs, or what it has failed on.
    public var blockers: [BlockerDocument]
    /// True until it has ended.
    public var is_cancellable: Bool
    /// Null unless it moves slots.
    @Nullable public var migration: MigrationDocument?
    /// Null unless it is an import.
    @Nullable public var `import`: ImportDocument?
    /// Missing unless it is a key operation.
    public var key_operation: KeyOperationDocument?
    /// Missing unless it is a maintenance.
    public var maintenance: MaintenanceDocument?
    /// Missing unless it is a backup, a verification or a restore of keys.
    public var archive: ArchiveOperationDocument?
    /// Null until a failover is decided or skipped.
    @Nullable public var failover: FailoverDocument?

    package init(
        id: String, kind: String, state: String, phase: String, subject: String,
        request: OperationRequestDocument?, created_by: String, created_at: String,
        ended_at: String?,
        revision: UInt64, error: OperationErrorDocument?, blockers: [BlockerDocument],
        is_cancellable: Bool
    ) {
        self.id = id
        self.kind = kind
        self.state = state
        self.phase = phase
        self.subject = subject
        self.request = request
        self.created_by = created_by
        self.created_at = created_at
        self.ended_at = ended_at
        self.revision = revision
        self.error = error
        self.blockers = blockers
        self.is_cancellable = is_cancellable
    }

    /// The member of its kind; nil if it has none.
    package var details: (any OperationDetails)? {
        let members: [(any OperationDetails)?] = [
            migration, `import`, key_operation, maintenance, archive, failover,
        ]
        return members.lazy.compactMap(\.self).first
    }

    package var isRunning: Bool { state == OperationState.running.rawValue }
    package var isPaused: Bool { isRunning && details?.is_paused == true }
}

/// The member of an operation that only one kind has.
package protocol OperationDetails {
    /// By default false.
    var is_paused: Bool { get }
    /// Estimated time until the end; by default nil.
    var eta_ms: Int64? { get }
    /// Its lines in a reply of `text/plain`; by default none.
    var picture: [String] { get }
}

extension OperationDetails {
    package var is_paused: Bool { false }
    package var eta_ms: Int64? { nil }
    package var picture: [String] { [] }

    /// A bar for people, as in `[####....] 50.0 %`.
    static func bar(_ percent: Double) -> String {
        let width = 40
        let filled = Int(percent / 100 * Double(width))
        return "[" + String(repeating: "#", count: filled)
            + String(repeating: ".", count: width - filled) + "] \(percent) %"
    }
}

/// The request that made an operation, under the name of its kind. It has no secrets.
public struct OperationRequestDocument: Codable, Hashable, Sendable {
    /// The body of `POST /v1/cluster/bootstrap`.
    public var bootstrap: ClusterManifestDocument?
    /// The body of `POST /v1/nodes`.
    public var join: NodeAdditionDocument?
    /// The body of `POST /v1/failovers`.
    public var failover: FailoverRequestDocument?
    /// The body of `POST /v1/migrations`.
    public var migration: MigrationRequestDocument?
    /// The body of `POST /v1/imports`, without credentials.
    public var `import`: ImportRequestDocument?
    /// The body of `POST /v1/rebalances`.
    public var rebalance: RebalanceRequestDocument?
    /// The body of `POST /v1/drains`.
    public var drain: DrainRequestDocument?
    /// The body of `POST /v1/key_operations`.
    public var key_operation: KeyOperationRequestDocument?
    /// The autopilot's requests.
    public var membership: MembershipDocument?
    /// The spec that `POST /v1/cluster/plan` was about.
    public var plan: PlanOrderDocument?
    /// The body of `POST /v1/maintenances`.
    public var maintenance: MaintenanceRequestDocument?
    /// The body of `POST /v1/backups`.
    public var backup: BackupRequestDocument?
    /// The body of `POST /v1/restores`. A restore point and `latest` stand as their time.
    public var key_restore: KeyRestoreRequestDocument?

    package init() {}
}

/// Why an operation failed: the members of a problem that belong to no request.
public struct OperationErrorDocument: Codable, Hashable, Sendable {
    /// `urn:ember-cluster:problem:` and the code.
    public var type: String
    /// The same for every problem of that code.
    public var title: String
    /// The HTTP status that a request would get for it.
    public var status: Int
    /// This case, in one or two sentences.
    public var detail: String
    /// A ``ProblemCode``.
    public var code: String
    /// Whether the same request may succeed later.
    public var retryable: Bool
}

/// A page of operations, the newest first.
public struct OperationListDocument: Codable, Hashable, Sendable {
    /// At most `page_size`.
    public var operations: [OperationDocument]
    /// Null on the last page.
    @Nullable public var next_page_token: String?

    package init(operations: [OperationDocument], next_page_token: String?) {
        self.operations = operations
        self.next_page_token = next_page_token
    }
}

/// The reply to `?dry_run=true`: what a change would do. It would be accepted as long as there is
/// no blocker.
public struct PlanDocument: Codable, Hashable, Sendable {
    /// Empty if nothing would change.
    public var plan: [PlanStepDocument]
    /// The change would be refused, or fail, with these.
    public var blockers: [BlockerDocument]
    /// Clauses for people. They do not stop the change.
    public var warnings: [String]
    /// Repeat the request with `If-Match` set to this to insist on it.
    public var based_on_revision: UInt64
    /// For a key operation: the keys that match now.
    public var matches: KeyOperationResultDocument?
    /// For a restore of keys: the keys that it would write.
    public var restore: RestorePreviewDocument?
    /// For a change of the spec: the fields that get another value.
    public var changed_fields: [FieldChangeDocument]?

    package init(
        plan: [PlanStepDocument], blockers: [BlockerDocument], warnings: [String],
        based_on_revision: UInt64
    ) {
        self.plan = plan
        self.blockers = blockers
        self.warnings = warnings
        self.based_on_revision = based_on_revision
    }
}

/// One step of a planned change.
public struct PlanStepDocument: Codable, Hashable, Sendable {
    /// The kinds of step that this version knows.
    public enum Action: String, Sendable, CaseIterable {
        case addNode = "add_node"
        case removeNode = "remove_node"
        case assignSlots = "assign_slots"
        case unassignSlots = "unassign_slots"
        case setVoting = "set_voting"
        case raiseLevel = "raise_feature_level"
        case replicate
        case failOver = "fail_over"
        case configure
        case describeNode = "update_node"
        case automate
        case moveSlots = "move_slots"
        case importKeys = "import_keys"
        case visitKeys = "visit_keys"
        case updateOperation = "update_operation"
        case cancelOperation = "cancel_operation"
        case cutOver = "cut_over"
        case closeSlot = "close_slot"
        case acknowledgeFailover = "acknowledge_failover"
        case dismissProblem = "dismiss_problem"
        case transferLeadership = "transfer_leadership"
        case withdrawJoin = "withdraw_join"
        case removeSetAside = "remove_set_aside"
        case putUser = "put_user"
        case removeUser = "remove_user"
        case addToken = "add_token"
        case removeToken = "remove_token"
        case restoreUsers = "restore_users"
        case loadLibrary = "load_library"
        case deleteLibrary = "delete_library"
        case putSpec = "put_spec"
        case removeSpec = "remove_spec"
        case addReplica = "add_replica"
        case releaseReplica = "release_replica"
        case handOver = "hand_over"
        case endMaintenance = "end_maintenance"
        case backUp = "back_up"
        case verifyBackup = "verify_backup"
        case removeBackup = "remove_backup"
        case putBackupSchedule = "put_backup_schedule"
        case removeBackupSchedule = "remove_backup_schedule"
        case addRestorePoint = "add_restore_point"
        case removeRestorePoint = "remove_restore_point"
        case resetArchive = "reset_archive"
    }

    /// An ``Action``.
    public var action: String
    /// The changed object, as `address:`, `node:` or `shard:` and its id.
    public var subject: String
    /// Empty unless the action is about slots.
    public var slots: [SlotRangeDocument]
    /// In a bootstrap: the primary of a new replica, as `host:port`.
    public var primary_address: String?
    /// In a bootstrap with replicas: the zone of the subject, if it is known. Empty if it has none.
    public var zone: String?
    /// In a step toward the spec whose subject is a node: the shard that it is about.
    public var shard_id: String?
    /// In a step toward the spec: the goal that it serves.
    public var goal: String?
    /// In a step toward the spec: why it is taken, as a clause.
    public var reason: String?

    /// An item of `plan` in a rebalance.
    public init(action: String, subject: String, slots: [SlotRangeDocument]) {
        self.action = action
        self.subject = subject
        self.slots = slots
    }
}

extension OperationErrorDocument {
    package init(_ code: ProblemCode, detail: String, isRetryable: Bool) {
        self.init(
            type: code.type, title: code.summary.title, status: code.summary.status, detail: detail,
            code: code.rawValue, retryable: isRetryable)
    }
}
