// The replies to `?dry_run=true`: what the service layer has planned, as JSON.

import APIDocuments
import ClusterService
import EmberCluster
import RDBFormat

extension PlanDocument {
    init(_ change: ChangePlan) {
        self.init(
            plan: change.steps.flatMap { PlanStepDocument.items(of: $0, zones: change.zones) },
            blockers: change.blockers.flatMap(BlockerDocument.items)
                + change.importBlockers.map(BlockerDocument.init),
            warnings: change.warnings.map(\.message), based_on_revision: change.revision)
        matches = change.matches.map {
            KeyOperationResultDocument(
                $0.found.result, slotsDone: $0.found.slots.count, of: $0.slotCount, in: $0.database)
        }
        restore = change.restore.map(RestorePreviewDocument.init)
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

extension PlanStepDocument {
    fileprivate static func items(
        of step: ChangePlan.Step, zones: [JoinTarget: String]
    ) -> [PlanStepDocument] {
        var item: PlanStepDocument
        switch step {
        case .planned(let step): return items(of: step)
        case .addReplica(let target, let primary):
            item = Self(.replicate, "address:\(target.respAuthority)")
            item.primary_address = primary.respAuthority
            item.zone = zones[target]
        case .addNode(let target): item = Self(.addNode, "address:\(target.respAuthority)")
        case .removeNode(let id): item = Self(.removeNode, "node:\(id)")
        case .setVoting(let id): item = Self(.setVoting, "node:\(id)")
        case .raiseLevel(let cluster): item = Self(.raiseLevel, "cluster:\(cluster)")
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
        case .receiveKeys(let slots, at: let id): item = Self(.importKeys, "shard:\(id)", slots)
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
            "\(first.respAuthority)\(count > 1 ? " and \(count - 1) more have" : " has") not "
                + "answered on the bus; the operation waits for a while, and then fails"
        case .zonesUnknown(let first, let count):
            "\(count) nodes have not named their zone, such as \(first.respAuthority); the "
                + "operation may place the nodes differently"
        case .sharesZones(let count):
            "\(count) shards get two members in one zone, because a zone has more nodes than "
                + "there are shards"
        case .isMember(let target): "\(target.respAuthority) is a member already"
        case .survivesNoFailure: "fewer than three nodes survive no failure"
        case .everySlotIsAssigned: "every slot has an owner already; none would be assigned"
        case .removesThisNode: "this is the node that answers"
        case .nodeIsAbsent: "the node is not there to hear of it; it is told when it comes back"
        case .ownsSlotsAlready(let shard): "shard \(shard.short) owns its slots already"
        case .ownsNoneOfThem: "nobody owns any of these slots"
        case .harm(let clause), .uneven(let clause): clause
        case .memoryUnknown(let shards):
            "it is not known whether the keys of \(shards.names) fit: a primary has not answered, "
                + "or runs an older version"
        case .leavesKeys(let left): "\(left.clause), not served until the shard has them back"
        case .leavesOut(let thing, let isPartial):
            isPartial
                ? "the source has \(thing); they are left out\(thing.exampleNote)"
                : "the source has \(thing), which this cluster does not store: the import fails, "
                    + "unless it may leave them out (partial)\(thing.exampleNote)"
        case .keysAreSampled: "the source has many keys; only some were looked at"
        case .sourceHasModules:
            "the source has modules; if they keep data beside the keys, the import fails unless "
                + "it may leave that out (partial)"
        case .continuesUpload(let job): "operation \(job) has begun this upload, and goes on"
        case .repeatsRestore(let job, let count):
            "operation \(job) has not finished this restore, so it is repeated although \(count) "
                + "keys are there already; a cache that gets full may evict any of them"
        case .overwritesKeys(let count):
            "\(count) keys are there already; those of the same name are overwritten"
        case .lacksMemory(let shortage): "\(shortage)"
        case .replaces(let kind, let names):
            "these \(kind) of the cluster are replaced: \(names.prefix(10).joined(separator: ", "))"
                + (names.count > 10 ? " and \(names.count - 10) more" : "")
        case .keepsDefaultUser:
            "the user 'default' of the backup needs no password, and would open this cluster; it "
                + "is left out"
        case .opensAllDatabases:
            "the backup has the keyspace slots; here its users can use every database, also those "
                + "that were made with db=0"
        case .userCannotFindNodes:
            "client libraries cannot connect to a cluster without CLUSTER SLOTS and COMMAND; add "
                + "+@handshake as the last rule"
        case .userErasesAllKeys:
            "the user can erase all keys by FLUSHALL or FLUSHDB, whatever its key patterns are; "
                + "add -@dangerous before +@handshake"
        case .userIsOpen(let name, let role):
            "anybody who reaches a node can act as the user '\(name)' without a password, and gets "
                + (role.map { "its rules and the role \($0.name)" } ?? "its rules")
        case .keepsToken(let name):
            "you use the token '\(name)', so it stays; the backup's token of that name is left out"
        case .losesLatestWrites: "writes that the new primary has not received are lost"
        case .takesIncompleteData:
            "no replica has complete data; all that the new primary lacks is lost"
        case .waitsForReplica: "no replica is in sync yet; the operation waits for one"
        case .leavesSetAsideData:
            "the node has set aside data that no other node is known to hold, and the cluster will "
                + "no longer report it; check it first with GET /v1/set_aside"
        case .keepsOneReplica:
            "replicas_per_shard is 0, but with the durability sync a shard without a replica "
                + "refuses writes; each shard keeps one"
        case .waits(let reason): reason
        case .roomUnknown(let shard):
            "it is not known whether the keys fit into the memory of shard \(shard.short): a "
                + "primary has not answered"
        case .movesInPart(let shard):
            "the operation would fail when the memory of shard \(shard.short) is used up; the "
                + "slots that have moved until then stay there"
        }
    }
}
