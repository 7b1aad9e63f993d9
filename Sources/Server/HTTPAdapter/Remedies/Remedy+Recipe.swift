// The table of remedies. `RemedyFormTests` runs the commands of each row, and compares the requests
// that they send.

import APIDocuments
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension Remedy {
    /// Stands for the address of a node that is still to be added.
    private static let newNode = "HOST:PORT"
    /// Makes `curl` wait for the result of an operation, as `emberctl` does.
    private static let wait = "?wait=60s"

    var recipe: RemedyRecipe {
        switch self {
        case .addNode: Self.addition
        case .removeNode(let node):
            .change("DELETE", "/v1/nodes/\(node)", emberctl: ["node", "remove", node.short])
        case .replicate(let node, let primary): Self.replication(of: primary, by: node)
        case .drain(let node): Self.draining(of: node)
        case .markLeaving(let node): Self.update(of: node, .init(is_leaving: true), "--leaving")
        case .allowPromotion(let node):
            Self.update(of: node, .init(promotion_rule: "neutral"), "--promotion-rule", "neutral")
        case .failOver(let shard, let mode, let target): Self.failover(of: shard, mode, to: target)
        case .acknowledgeFailover(let id): Self.steering(of: id, in: "failovers", "acknowledge")
        case .cancelOperation(let id): Self.steering(of: id, in: "operations", "cancel")
        case .bootstrap(let addresses): Self.formation(of: addresses)
        case .assignSlots(let slots, let shard): Self.assignment(of: slots, to: shard)
        case .moveSlot(let slot, let shard): Self.migration(of: slot, to: shard)
        case .rebalanceByMemory: Self.rebalance(by: "memory")
        case .applyPlan: .change("POST", "/v1/cluster/plan", emberctl: ["spec", "apply"])
        case .enableFailover: Self.setting("automatic_failover", to: true)
        case .writeWithoutReplicas: Self.setting("sync_without_replicas", to: "degrade")
        case .setLease(let length, let isMaximum):
            Self.setting(isMaximum ? "max_lease_ms" : "lease_ms", to: length.wholeMilliseconds)
        case .resumeFailover: Self.resumption(of: "failover")
        case .resumeAutopilot: Self.resumption(of: "autopilot")
        case .backUp: Self.backup(isDryRun: false)
        case .testArchive: Self.backup(isDryRun: true)
        case .resetArchive: .change("POST", "/v1/archive/reset", emberctl: ["archive", "reset"])
        case .restore(let time, let database): Self.restoration(to: time, of: database)
        case .recoverShard(let shard): Self.recovery(of: shard)
        case .dismiss(let finding): Self.dismissal(of: finding)
        case .cancelJoin(let node): Self.withdrawal(of: node)
        case .deleteSetAside(let id, let node): Self.deletion(ofSetAside: id, on: node)
        case .showStatus: .read("/v1/cluster", emberctl: "status")
        case .showTopology: .read("/v1/topology", emberctl: "status")
        case .showUsage: .read("/v1/nodes/stats", emberctl: "status")
        case .showLatency: .read("/v1/latency", emberctl: "top")
        case .showConfig: .read("/v1/cluster/config", emberctl: "config", "show")
        case .showRaft: .read("/v1/raft", emberctl: "raft", "status")
        case .showFeatureLevel: .read("/v1/cluster/feature_level", emberctl: "upgrade", "status")
        case .showSpec: .read("/v1/cluster/spec", emberctl: "spec", "show")
        case .showPlan: .read("/v1/cluster/plan", emberctl: "spec", "plan")
        case .showArchive: .read("/v1/archive", emberctl: "archive", "status")
        case .showOperation(let id):
            .read("/v1/operations/\(id)", emberctl: "operation", "show", "\(id)")
        case .showMaintenance(let id):
            .read("/v1/maintenance_windows/\(id)", emberctl: "maintenance", "show", "\(id)")
        case .showReplication(let shard):
            .read("/v1/shards/\(shard)/replication", emberctl: "shard", "show", shard.short)
        case .showCandidates(let shard): Self.candidates(of: shard)
        case .showChecks(let node):
            .read("/readyz?verbose", from: node, emberctl: "node", "checks", node.short)
        case .listNodes: .read("/v1/nodes", emberctl: "node", "list")
        case .listBackups: .read("/v1/backups", emberctl: "backup", "list")
        case .listSchedules: .read("/v1/backup_schedules", emberctl: "backup", "schedule", "list")
        case .listFlushes: Self.flushes
        case .listClients(let node): Self.clients(of: node)
        case .listUnformed(let node): Self.findings(.notFormed, seenBy: node)
        case .synchronizeClock: .shell("timedatectl set-ntp true")
        case .replaceCertificate:
            .shell("cp NEW_KEY KEY_FILE && cp NEW_CERTIFICATE CERTIFICATE_FILE")
        case .requireCredentials:
            .shell("ember-node --cluster-secret-file FILE --bootstrap-token-file FILE OPTIONS")
        case .exportSetAside(let id): Self.export(ofSetAside: id)
        }
    }

    // MARK: Nodes

    private static var addition: RemedyRecipe {
        .change(
            "POST", "/v1/nodes" + wait, NodeAdditionRequestDocument(address: newNode),
            emberctl: ["node", "add", newNode])
    }

    private static func replication(of primary: NodeID, by node: NodeID?) -> RemedyRecipe {
        .change(
            "PUT", "/v1/nodes/\(node?.description ?? newNode)/replication",
            ReplicationRequestDocument(primary_id: "\(primary)"),
            emberctl: ["node", "replicate", node?.short ?? newNode, primary.short])
    }

    private static func draining(of node: NodeID) -> RemedyRecipe {
        .change(
            "POST", "/v1/drains" + wait, DrainRequestDocument(node_id: "\(node)"),
            emberctl: ["node", "drain", node.short])
    }

    private static func update(
        of node: NodeID, _ body: NodeChangeDocument, _ options: String...
    ) -> RemedyRecipe {
        .change(
            "PATCH", "/v1/nodes/\(node)", body, emberctl: ["node", "set", node.short] + options)
    }

    private static func formation(of addresses: [String]) -> RemedyRecipe {
        .change(
            "POST", "/v1/cluster/bootstrap" + wait, BootstrapRequestDocument(addresses: addresses),
            emberctl: ["cluster", "create"] + addresses)
    }

    private static func withdrawal(of node: NodeID) -> RemedyRecipe {
        .call(
            .init(
                method: "DELETE", path: "/v1/cluster/join", node: node,
                arguments: ["node", "cancel-join"], namesEndpoint: true))
    }

    // MARK: Shards and slots

    private static func failover(
        of shard: ShardID, _ mode: FailoverAccount.Mode, to target: NodeID?
    ) -> RemedyRecipe {
        let body = FailoverRequestDocument(
            shard_id: "\(shard)", mode: "\(mode)", target_node_id: target?.description)
        let choice = target.map { ["--to", $0.short] } ?? []
        return .change(
            "POST", "/v1/failovers" + wait, body,
            emberctl: ["failover", shard.short, "--mode", "\(mode)"] + choice)
    }

    private static func candidates(of shard: ShardID) -> RemedyRecipe {
        .read("/v1/shards/\(shard)/failover_preview", emberctl: "shard", "candidates", shard.short)
    }

    private static func assignment(of slots: SlotSet, to shard: ShardID) -> RemedyRecipe {
        let assignment = SlotAssignmentDocument(
            shard_id: "\(shard)", slots: slots.ranges.map { SlotRangeInput($0) })
        let ranges = slots.ranges.map(\.description).joined(separator: ",")
        return .change(
            "PUT", "/v1/slots/assignments", SlotAssignmentsDocument(assignments: [assignment]),
            emberctl: ["slots", "assign", ranges, "--to", shard.short])
    }

    private static func migration(of slot: HashSlot, to shard: ShardID) -> RemedyRecipe {
        let body = MigrationRequestDocument(
            slots: [SlotRangeInput(SlotRange(slot))], target_shard_id: "\(shard)")
        return .change(
            "POST", "/v1/migrations" + wait, body,
            emberctl: ["slots", "move", "\(slot.rawValue)", "--to", shard.short])
    }

    private static func rebalance(by strategy: String) -> RemedyRecipe {
        .change(
            "POST", "/v1/rebalances", RebalanceRequestDocument(strategy: strategy),
            emberctl: ["rebalance", "--by", strategy])
    }

    // MARK: The cluster

    private static func steering(of id: JobID, in list: String, _ verb: String) -> RemedyRecipe {
        .change("POST", "/v1/\(list)/\(id)/\(verb)", emberctl: ["operation", verb, "\(id)"])
    }

    private static func setting(_ name: String, to value: some Encodable) -> RemedyRecipe {
        .change(
            "PATCH", "/v1/cluster/config", [name: value],
            emberctl: ["config", "set", "\(name)=\(value)"])
    }

    private static func resumption(of scope: String) -> RemedyRecipe {
        .change("DELETE", "/v1/cluster/pauses/\(scope)", emberctl: ["pause", "end", scope])
    }

    private static func clients(of node: NodeID) -> RemedyRecipe {
        .read(
            "/v1/clients?node_id=\(node)&group_by=host,name&order_by=connections",
            emberctl: "clients", "--node", node.short, "--group", "host,name", "--sort",
            "connections")
    }

    private static func findings(_ code: Finding.Code, seenBy node: NodeID) -> RemedyRecipe {
        .read(
            "/v1/cluster/findings?code=\(code.rawValue)", from: node,
            emberctl: "findings", "--code", code.rawValue)
    }

    private static func dismissal(of finding: String) -> RemedyRecipe {
        let segment = finding.split(separator: ":", omittingEmptySubsequences: false)
            .map { PercentCoding.encode($0) }.joined(separator: ":")
        return .change(
            "DELETE", "/v1/cluster/findings/\(segment)", emberctl: ["findings", "dismiss", finding])
    }

    // MARK: Saved keys

    private static func backup(isDryRun: Bool) -> RemedyRecipe {
        .change(
            "POST", "/v1/backups" + (isDryRun ? "?dry_run=true" : ""), BackupRequestDocument(),
            emberctl: ["backup", "create"] + (isDryRun ? ["--dry-run"] : []))
    }

    private static func restoration(to time: Int64, of database: Database?) -> RemedyRecipe {
        let moment = RFC3339.string(milliseconds: time)
        let body = RestoreRequestDocument(
            at: moment, database: database?.index, on_conflict: "keep")
        let filter = database.map { ["--database", "\($0.index)"] } ?? []
        return .change(
            "POST", "/v1/restores", body,
            emberctl: ["restore", "--at", moment, "--on-conflict", "keep"] + filter)
    }

    private static func recovery(of shard: ShardID) -> RemedyRecipe {
        .change(
            "POST", "/v1/shard_recoveries" + wait,
            ShardRecoveryRequestDocument(shard_ids: ["\(shard)"]),
            emberctl: ["recover", "shard", "\(shard)"])
    }

    private static var flushes: RemedyRecipe {
        .read(
            "/v1/audit?kind=change&action=flush",
            emberctl: "audit", "--kind", "change", "--action", "flush")
    }

    private static func deletion(ofSetAside id: String, on node: NodeID) -> RemedyRecipe {
        .change(
            "DELETE", "/v1/set_aside/\(PercentCoding.encode(id))?node_id=\(node)",
            emberctl: ["set-aside", "delete", node.short, id])
    }

    private static func export(ofSetAside id: String) -> RemedyRecipe {
        .shell(
            "ember-node --data-dir DIRECTORY --export-set-aside \(id.asShellWord) "
                + "| redis-cli -h HOST -p PORT --pipe")
    }
}
