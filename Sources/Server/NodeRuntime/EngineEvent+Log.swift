import ClusterEngine
import EmberCluster
import GossipProtocol
import Logging
import RaftConsensus

/// Writes events as log lines with searchable fields. A member has its id and its RESP address.
/// Numbers stay numbers.
struct EventLog {
    let log: Logger
    /// The address of a member; nil when it is not listed any more.
    let address: (NodeID) -> NodeAddress?

    func write(_ event: EngineEvent) {
        switch event {
        case .becameLeader(let term):
            log.info("became leader", metadata: ["term": .number(term)])
        case .lostLeadership(let term):
            log.notice("lost leadership", metadata: ["term": .number(term)])
        case .leaderChanged(let node, let term):
            guard let node else {
                return log.debug("no leader is known", metadata: ["term": .number(term)])
            }
            log.info("leader changed", metadata: member(node, ["term": .number(term)]))
        case .memberHealth(let node, let old, let new):
            log.notice(
                "member health changed",
                metadata: member(node, ["from": "\(old)", "to": "\(new)"]))
        case .memberRestarted(let node, let boot):
            log.notice("member restarted", metadata: member(node, ["boot_epoch": "\(boot)"]))
        case .addressDiffers(let node, let listed, let heard):
            log.notice(
                "member announces an address that differs from its address in the cluster topology",
                metadata: ["node_id": "\(node)", "listed": "\(listed)", "heard": "\(heard)"])
        case .datagramsLost: break  // The bus logs it, with the addresses.
        case .topologyDiffers(let node, let hint): report(node, differingAt: hint.revision)
        case .topologyRepaired(let revision):
            log.error(
                "this node's topology was inconsistent and was replaced with the leader's",
                metadata: ["revision": .number(revision)])
        case .bootSuperseded(let boot): report(ownLaterBoot: boot)
        case .logMissing:
            log.error(
                """
                parts of the Raft log are missing from the data directory; this node is asking the \
                cluster to readmit it as a new member
                """)
        case .snapshotRefused(let node):
            log.error(
                "cannot read a member's Raft snapshot; check whether it runs a different version",
                metadata: member(node))
        case .outdatedPeer(let node, let boot, let known): report(node, boot: boot, known: known)
        case .cloneFound(let boot, let address): report(clone: boot, at: address)
        case .cloneRefused(let boot, let address): report(refused: boot, at: address)
        case .levelUnknown(let level): log.critical("\(level.refusal)")
        case .handingOver(let node):
            log.notice("transferring leadership", metadata: member(node))
        case .leaveFinished: log.debug("leave announced")
        case .replayed: break
        case .audited(let record): log.audit(record)
        case .applied(let command, let outcome, let index):
            var fields: Logger.Metadata = ["index": .number(index.rawValue)]
            fields["command"] = .string(command.name)
            fields["outcome"] = .string(outcome.name)
            log.log(level: command.isPeriodic ? .debug : .info, "applied", metadata: fields)
        case .configurationChange(let voters, let learners, let leaving):
            var fields: Logger.Metadata = ["voters": members(voters)]
            if !learners.isEmpty { fields["learners"] = members(learners) }
            if !leaving.isEmpty { fields["leaving"] = members(leaving) }
            log.info("raft members changed", metadata: fields)
        case .joined, .removed, .joinTakenBack, .hostsMixed, .notFormed, .routeChanged,
            .recoveryPromised, .timelineChanged:
            writeMembership(event)
        case .leaseGained, .leaseEnded, .leaderMissing, .storageFull, .diskHangs, .diskWritesAgain,
            .threadStuck, .threadsRun, .secondLeaderFound, .otherLeaderWasFirst, .fsyncOverdue:
            writeCondition(event)
        case .memberImpaired(let impairment): report(impairment)
        case .impairmentEnded(let node):
            log.notice("member is no longer impaired", metadata: member(node))
        }
    }

    private func report(_ node: NodeID, differingAt revision: Revision) {
        log.error(
            """
            internal error: a member and this node disagree about the cluster topology at the same \
            revision; please report this bug
            """,
            metadata: member(node, ["revision": .number(revision)]))
    }

    /// Events about the members of this node's cluster.
    private func writeMembership(_ event: EngineEvent) {
        switch event {
        case .notFormed(let reason):
            log.notice("waiting to form or join the cluster", metadata: ["reason": "\(reason)"])
        case .recoveryPromised(let attempt):
            log.warning(
                "quorum recovery has begun; this node stops voting and serving until it has ended",
                metadata: ["recovery": .number(attempt)])
        case .timelineChanged(let number):
            log.notice(
                "this node follows the cluster's recovered quorum",
                metadata: ["recovery": .number(number)])
        case .joined(let cluster):
            log.notice("joined a cluster", metadata: ["cluster_id": "\(cluster)"])
        case .removed(let cluster):
            log.notice(
                "removed from the cluster; this node is now standalone",
                metadata: ["cluster_id": "\(cluster)"])
        case .joinTakenBack(let cluster, let reason):
            log.notice(
                "joining the other cluster was cancelled; this node stays in its current cluster",
                metadata: ["cluster_id": "\(cluster)", "reason": "\(reason)"])
        case .routeChanged(let node, let relay?):
            log.notice(
                """
                member is reachable only through another node; check the network between this node \
                and the member
                """,
                metadata: member(node, ["relay": "\(relay.bus)"]))
        case .routeChanged(let node, nil):
            log.notice("member is directly reachable again", metadata: member(node))
        case .hostsMixed(let node, let address):
            log.warning(
                """
                some members announce a loopback address, which clients on other machines cannot \
                reach; set --announce-host on those members
                """,
                metadata: ["node_id": "\(node)", "address": "\(address)"])
        default: break
        }
    }

    // MARK: Fields

    /// Nil also for a member whose address another node has taken over.
    private func authority(of node: NodeID) -> String? {
        address(node).flatMap { $0 == .none ? nil : $0.respAuthority }
    }

    private func member(_ node: NodeID, _ others: Logger.Metadata = [:]) -> Logger.Metadata {
        var fields = others
        fields["node_id"] = "\(node)"
        fields["address"] = authority(of: node).map { "\($0)" }
        return fields
    }

    private func members(_ nodes: [NodeID]) -> Logger.MetadataValue {
        .array(
            nodes.map { node in
                "\(node)\(authority(of: node).map { " at \($0)" } ?? "")"
            })
    }

    // MARK: Long messages

    private func report(_ impairment: Impairment) {
        let fields: Logger.Metadata = [
            "cause": "\(impairment.cause.name)", "evidence": "the node \(impairment.evidence)",
            "is_widespread": "\(impairment.isWidespread)",
        ]
        log.warning("member is impaired", metadata: member(impairment.id, fields))
    }

    private func report(ownLaterBoot boot: Boot) {
        log.error(
            """
            this node's data directory is outdated, for example restored from an old copy; this \
            node is asking the cluster to readmit it as a new member
            """,
            metadata: ["boot_epoch": "\(boot)"])
    }

    private func report(_ node: NodeID, boot: Boot, known: Boot) {
        log.error(
            "member started from an outdated data directory; ignoring it until it is readmitted",
            metadata: member(node, ["boot_epoch": "\(boot)", "known": "\(known)"]))
    }

    private func report(clone boot: Boot, at address: NodeAddress) {
        log.critical(
            """
            stopping because another process is running with this node's ID; to add a node, \
            use an empty --data-dir, not a copy of an existing one
            """,
            metadata: ["boot_epoch": "\(boot)", "address": "\(address.respAuthority)"])
    }

    private func report(refused boot: Boot, at address: NodeAddress) {
        log.warning(
            """
            another process was started on a copy of this node's data directory; it was asked \
            to stop
            """,
            metadata: ["boot_epoch": "\(boot)", "address": "\(address.respAuthority)"])
    }

    /// Events about problems of this node itself.
    private func writeCondition(_ event: EngineEvent) {
        switch event {
        case .leaseGained: log.info("lease acquired")
        case .leaseEnded(let duration, let reason):
            log.notice(
                "lease ended: this node stops serving its slots",
                metadata: ["held_ms": .number(duration.wholeMilliseconds), "reason": "\(reason)"])
        case .leaderMissing(let asked):
            log.warning(
                """
                no leader is known; if this persists, check that a majority of the Raft voters are \
                running and reachable
                """,
                metadata: ["asked": .array(asked.map { "\($0.respAuthority)" })])
        case .secondLeaderFound(let node):
            log.error(
                """
                split brain: another node is also leader of this cluster, with a separate Raft \
                log; \(ClusterEngine.secondLeaderRemedy)
                """,
                metadata: member(node))
        case .otherLeaderWasFirst(let node):
            log.critical(
                """
                stopping because this node was made leader with --force-new-configuration, but the \
                cluster already has a leader; \(ClusterEngine.secondLeaderRemedy)
                """,
                metadata: member(node))
        case .diskHangs(let duration):
            log.error(
                """
                a disk write is hanging; if this node is the Raft leader, it will try to transfer \
                leadership; check the disk of the data directory
                """,
                metadata: ["for_ms": .number(duration.wholeMilliseconds)])
        case .fsyncOverdue(let duration):
            log.error(
                """
                an fsync is taking too long, so recent writes would be lost in a power failure; \
                check the disk of the data directory
                """,
                metadata: ["for_ms": .number(duration.wholeMilliseconds)])
        case .diskWritesAgain(let duration):
            log.notice(
                "disk writes have recovered",
                metadata: ["after_ms": .number(duration.wholeMilliseconds)])
        case .threadStuck(let thread, let duration):
            log.error(
                """
                \(thread.rawValue) is stuck; if this node is a primary, it will fail over to a \
                replica that is in sync
                """,
                metadata: ["for_ms": .number(duration.wholeMilliseconds)])
        case .threadsRun: log.notice("all threads are running again")
        // The log writer reports a full disk, because it knows how much space is left.
        default: break
        }
    }
}

extension Logger.MetadataValue {
    /// A number that is also a number in JSON.
    static func number(_ value: some FixedWidthInteger & Sendable) -> Self {
        .stringConvertible(value)
    }
}
