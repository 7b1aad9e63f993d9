// The replies to `?dry_run=true`: what the service layer has planned, as JSON.

import APIDocuments
import ClusterService
import EmberCluster
import RDBFormat

extension DryRunDocument {
    init(_ change: ChangePlan) {
        let all =
            change.blockers.flatMap(BlockerDocument.items)
            + change.importBlockers.map(BlockerDocument.init)
        let listed = all.abridged(keepingEach: \.code)
        let omitted = all.count - listed.count
        self.init(
            steps: change.steps.flatMap { DryRunStepDocument.items(of: $0, zones: change.zones) },
            blockers: listed,
            warnings: change.warnings.map(\.message)
                + (omitted > 0 ? ["further blockers, not listed: \(omitted)"] : []),
            based_on_revision: change.revision)
        matches = change.matches.map {
            KeyOperationResultDocument(
                $0.found.result, slotsDone: $0.found.slots.count, of: $0.slotCount, in: $0.database)
        }
        restore = change.restore.map(RestorePreviewDocument.init)
        if !change.replacedKeys.isEmpty {
            replaced_keys = change.replacedKeys.map {
                KeyNameDocument($0, limit: KeyJobResult.sampleByteLimit)
            }
        }
        `import` = change.sourceAbilities.map(ImportPreviewDocument.init)
        export = change.export.map(ExportPreviewDocument.init)
        shard_recovery = change.shardRecovery.map(ShardRecoveryDocument.init)
        clients = change.clients.map(ClientsDocument.init)
        closed_connections = change.revoked.map {
            ClosedConnectionsDocument(
                connection_count: $0.count, unreported_node_ids: $0.unreported.map(\.description))
        }
        changed_fields = change.changedFields?.map {
            FieldChangeDocument(name: $0.name, old_value: $0.oldValue, new_value: $0.newValue)
        }
    }
}

extension BlockerDocument {
    /// At least one, because a plan without blockers would say that the change is safe.
    fileprivate static func items(of error: ClusterError) -> [BlockerDocument] {
        let blockers = Problem(error).blockers
        guard blockers.isEmpty else { return blockers }
        let code = BlockerCode.notReady.rawValue
        return [BlockerDocument(code: code, subject: "cluster:-", message: error.description)]
    }
}

extension DryRunStepDocument {
    fileprivate static func items(
        of step: ChangePlan.Step, zones: [JoinTarget: String]
    ) -> [DryRunStepDocument] {
        var item: DryRunStepDocument
        switch step {
        case .planned(let step): return items(of: step)
        case .addReplica(let target, let primary):
            item = Self(.replicate, "address:\(target.respAuthority)")
            item.primary_address = primary.respAuthority
            item.zone = zones[target]
        case .addNode(let target): item = Self(.addNode, "address:\(target.respAuthority)")
        case .removeNode(let id): item = Self(.removeNode, "node:\(id)")
        case .setVoting(let id): item = Self(.setVoting, "node:\(id)")
        case .raiseLevel(let cluster): item = Self(.setFeatureLevel, "cluster:\(cluster)")
        case .replicate(let id, _): item = Self(.replicate, "node:\(id)")
        case .failOver(let id): item = Self(.failOver, "shard:\(id)")
        case .describeNode(let id): item = Self(.describeNode, "node:\(id)")
        case .automate(let cluster): item = Self(.automate, "cluster:\(cluster)")
        case .configure(let cluster): item = Self(.configure, "cluster:\(cluster)")
        case .assignSlots(let slots, to: .shard(let id)):
            item = Self(.assignSlots, "shard:\(id)", slots)
        case .assignSlots(let slots, to: .node(at: let target)):
            item = Self(.assignSlots, "address:\(target.respAuthority)", slots)
            item.zone = zones[target]
        case .change(let change):
            item = Self(action: change.name, subject: change.subject, slots: [])
        case .importKeys(let source): item = Self(.importKeys, "address:\(source)")
        case .exportKeys(let target): item = Self(.exportKeys, "address:\(target)")
        case .closeToWrites(let cluster):
            item = Self(.closeToWrites, "cluster:\(cluster)", SlotSet.all.ranges)
        case .receiveKeys(let slots, at: let id): item = Self(.importKeys, "shard:\(id)", slots)
        case .closeToClients(let slots, let cluster):
            item = Self(.closeToClients, "cluster:\(cluster)", slots)
        case .reopenSlots(let slots, of: let id):
            item = Self(.reopenSlots, "operation:\(id)", slots)
        case .visitKeys(let slots, at: let id): item = Self(.visitKeys, "shard:\(id)", slots)
        case .moveSlots(let slots, to: let id): item = Self(.moveSlots, "shard:\(id)", slots)
        case .unassignSlots(let slots, from: let id):
            item = Self(.unassignSlots, "shard:\(id)", slots)
        }
        return [item]
    }

    private init(_ action: Action, _ subject: String, _ slots: [SlotRange] = []) {
        self.init(
            action: action.rawValue, subject: subject, slots: slots.map(SlotRangeDocument.init))
    }
}

extension ChangePlan.Warning {
    fileprivate var message: String {
        switch self {
        case .targetsSilent(let first, let count):
            """
            no response on the cluster bus from \(first.respAuthority)\
            \(count > 1 ? " and \(count - 1) more" : ""); the operation will wait, and may time out
            """
        case .zonesUnknown(let first, let count):
            """
            no zone has been reported by \(first.respAuthority)\
            \(count > 1 ? " and \(count - 1) more" : ""); the actual placement may differ from \
            this plan
            """
        case .sharesZones(let count):
            """
            \(count) of the shards will have two members in the same zone, because a zone has \
            more nodes than there are shards
            """
        case .isMember(let target): "\(target.respAuthority) is already a member"
        case .survivesNoFailure:
            """
            a cluster of fewer than three nodes cannot tolerate a node failure; use at least three \
            nodes for high availability
            """
        case .inheritsAsync:
            """
            the cluster would have async durability like the node that serves this request, so a \
            failure could lose acknowledged writes; to prevent that, ask for the durability 'sync'
            """
        case .everySlotIsAssigned: "all slots are already assigned; nothing would change"
        case .removesThisNode: "the node to be removed is the one serving this request"
        case .nodeIsAbsent:
            "the node to be removed is down; it will be notified of its removal when it comes back"
        case .ownsSlotsAlready(let shard): "shard \(shard.short) already owns the requested slots"
        case .ownsNoneOfThem:
            "there are no matching slot assignments to remove; nothing would change"
        case .risk(let clause), .uneven(let clause): clause
        case .memoryUnknown, .roomUnknown, .movesInPart: memoryMessage
        case .leavesKeys(let left):
            "\(left.clause); these keys are not served until the shard owns the slots again"
        case .leavesOut, .keysAreSampled, .sourceHasModules, .importIsReplica, .continuesUpload,
            .repeatsRestore,
            .overwritesKeys, .lacksMemory, .replaces:
            importMessage
        case .keepsDefaultUser, .opensAllDatabases, .userCannotFindNodes, .userErasesAllKeys,
            .userIsOpen, .keepsToken:
            accessMessage
        case .closesConnections(let revoked): revoked.message
        case .losesLatestWrites: "writes that the new primary has not received will be lost"
        case .takesIncompleteData:
            "no replica has complete data; any data missing on the new primary will be lost"
        case .waitsForReplica: "no replica is in sync yet; the operation will wait until one is"
        case .leavesSetAsideData:
            """
            the node has keys saved in set-aside files, which may be their only copy; check GET \
            /v1/set_aside before you remove the node, because the cluster will stop reporting \
            these files
            """
        case .keepsOneReplica:
            """
            replicas_per_shard is 0, but each shard keeps one replica, because sync durability \
            requires a replica to accept writes
            """
        case .waits(let reason): reason
        }
    }

    private var memoryMessage: String {
        switch self {
        case .memoryUnknown(let shards):
            """
            cannot check whether the keys of \(shards.names) fit in memory: a primary did not \
            respond, or runs an older version
            """
        case .roomUnknown(let shard):
            """
            cannot check whether the keys fit in the memory of shard \(shard.short): a primary \
            did not respond
            """
        case .movesInPart(let shard):
            """
            the operation would fail when shard \(shard.short) runs out of memory; slots \
            migrated by then would stay on that shard
            """
        default: preconditionFailure("\(self) is not a warning about memory")
        }
    }

    private var importMessage: String {
        switch self {
        case .leavesOut(let thing, _) where thing.incompleteness != nil:
            "the import will lack \(thing)"
        case .leavesOut(let thing, let isPartial):
            isPartial
                ? "the source contains \(thing), which will be skipped\(thing.exampleNote)"
                : """
                the source contains \(thing), which this cluster does not support; the \
                import will fail unless you allow a partial import\(thing.exampleNote)
                """
        case .keysAreSampled:
            """
            only a sample of the source's keys was checked, so the import may still find \
            unsupported data
            """
        case .sourceHasModules:
            """
            the source has modules loaded, and data that they store outside of keys is not \
            imported; an import by replication fails on any such data, and one by tracking only \
            on search indexes, unless you allow a partial import
            """
        case .importIsReplica:
            """
            the source will list the import as a replica that never catches up, so a SHUTDOWN may \
            wait for it, and Valkey may refuse CLUSTER SETSLOT; the feed 'tracking' avoids that
            """
        case .continuesUpload(let job): "this upload resumes operation \(job)"
        case .repeatsRestore(let job, let count):
            """
            operation \(job) did not finish loading the same data, so the data will be loaded \
            again although \(count) keys already exist; if memory fills up and an eviction \
            policy is set, existing keys may be evicted
            """
        case .overwritesKeys(let count):
            """
            the target slots already contain \(count) keys; any that have the same name as an \
            incoming key will be overwritten
            """
        case .lacksMemory(let shortage): "\(shortage)"
        case .replaces(let kind, let names):
            """
            the following existing \(kind) will be replaced: \
            \(names.prefix(10).joined(separator: ", "))
            """
                + (names.count > 10 ? " and \(names.count - 10) more" : "")
        default: preconditionFailure("\(self) is not a warning about an import")
        }
    }

    private var accessMessage: String {
        switch self {
        case .keepsDefaultUser:
            """
            the backup's user 'default' is skipped, because it has no password and would allow \
            unauthenticated access
            """
        case .opensAllDatabases:
            """
            the backup comes from a sharded cluster (keyspace 'slots'), so its ACL users will be \
            able to access every database, even users created with db=0; review their rules after \
            the restore
            """
        case .userCannotFindNodes:
            """
            this user's rules deny CLUSTER SLOTS or COMMAND, which cluster client libraries need \
            to connect; add +@handshake as the last rule
            """
        case .userErasesAllKeys:
            """
            the user can delete all keys with FLUSHALL or FLUSHDB, regardless of its key patterns; \
            to prevent this, add the rule -@dangerous before +@handshake
            """
        case .userIsOpen(let name, let role?):
            """
            anyone who can reach a node can log in as '\(name)' without a password, run that \
            user's commands, and use the role \(role.name); set a password or disable the user
            """
        case .userIsOpen(let name, nil):
            """
            anyone who can reach a node can log in as '\(name)' without a password and run that \
            user's commands; set a password or disable the user
            """
        case .keepsToken(let name):
            """
            the backup's token '\(name)' is skipped, because you are using a token with the \
            same name
            """
        default: preconditionFailure("\(self) is not a warning about access")
        }
    }
}

extension RevokedConnections {
    fileprivate var message: String {
        let connections = count == 1 ? "1 client connection" : "\(count) client connections"
        guard !unreported.isEmpty else { return "this change closes \(connections)" }
        let more = unreported.count > 10 ? " and \(unreported.count - 10) more" : ""
        let names = unreported.prefix(10).map(\.short).joined(separator: ", ") + more
        return """
            this change closes \(connections) on the nodes that responded, and an unknown number \
            on these nodes, which did not respond or run an older version: \(names)
            """
    }
}
