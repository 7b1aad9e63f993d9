/// A kind of operation.
public enum OperationKind: String, Hashable, Sendable, CaseIterable {
    case bootstrap
    case join
    case failover
    case migration
    case rebalance
    case drain
    case keyImport = "import"
    case keyExport = "export"
    case keyOperation = "key_operation"
    case membership
    case plan
    case maintenance
    case backup
    case quorumRecovery = "quorum_recovery"
    case verification
    case restore
    case shardRecovery = "shard_recovery"
}

/// Whether an operation runs, and how it ended.
public enum OperationState: String, Hashable, Sendable, CaseIterable {
    case running
    case succeeded
    case failed
    case cancelled
}

extension OperationDocument {
    /// The member of its kind; nil if it has none.
    package var details: (any OperationDetails)? {
        let members: [(any OperationDetails)?] = [
            migration, `import`, export, key_operation, maintenance, archive, failover,
            shard_recovery,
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
        let filled = Int(min(max(0, percent), 100) / 100 * Double(width))
        return "[" + String(repeating: "#", count: filled)
            + String(repeating: ".", count: width - filled) + "] \(percent) %"
    }
}

extension DryRunStepDocument {
    /// The kinds of step that this version knows.
    public enum Action: String, Sendable, CaseIterable {
        case addNode = "add_node"
        case removeNode = "remove_node"
        case assignSlots = "assign_slots"
        case unassignSlots = "unassign_slots"
        case setVoting = "set_voting"
        case setFeatureLevel = "set_feature_level"
        case replicate
        case failOver = "fail_over"
        case configure
        case describeNode = "update_node"
        case automate
        case moveSlots = "move_slots"
        case importKeys = "import_keys"
        case exportKeys = "export_keys"
        case visitKeys = "visit_keys"
        case updateOperation = "update_operation"
        case cancelOperation = "cancel_operation"
        case cutOver = "cut_over"
        case closeSlot = "close_slot"
        case closeToClients = "close_to_clients"
        case closeToWrites = "close_to_writes"
        case reopenSlots = "reopen_slots"
        case acknowledgeFailover = "acknowledge_failover"
        case dismissFinding = "dismiss_finding"
        case transferLeadership = "transfer_leadership"
        case cancelJoin = "cancel_join"
        case deleteSetAside = "delete_set_aside"
        case setUser = "set_user"
        case deleteUser = "delete_user"
        case createToken = "create_token"
        case deleteToken = "delete_token"
        case restoreUsers = "restore_users"
        case setLibrary = "set_library"
        case deleteLibrary = "delete_library"
        case setSpec = "set_spec"
        case deleteSpec = "delete_spec"
        case addReplica = "add_replica"
        case releaseReplica = "release_replica"
        case handOver = "hand_over"
        case endMaintenanceWindow = "end_maintenance_window"
        case backUp = "back_up"
        case verifyBackup = "verify_backup"
        case deleteBackup = "delete_backup"
        case setBackupSchedule = "set_backup_schedule"
        case deleteBackupSchedule = "delete_backup_schedule"
        case createRestorePoint = "create_restore_point"
        case deleteRestorePoint = "delete_restore_point"
        case recoverShard = "recover_shard"
        case resetArchive = "reset_archive"
        case recoverQuorum = "recover_quorum"
    }
}

extension OperationErrorDocument {
    package init(_ code: ProblemCode, detail: String, isRetryable: Bool) {
        self.init(
            type: code.type, title: code.summary.title, status: code.summary.status, detail: detail,
            code: code.rawValue, retryable: isRetryable)
    }
}
