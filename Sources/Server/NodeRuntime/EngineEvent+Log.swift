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
            log.notice("member restarted", metadata: member(node, ["boot": "\(boot)"]))
        case .addressDiffers(let node, let listed, let heard):
            log.notice(
                "member is at another address",
                metadata: ["node": "\(node)", "listed": "\(listed)", "heard": "\(heard)"])
        case .datagramsLost: break  // The bus logs it, with the addresses.
        case .topologyDiffers(let node, let hint):
            log.error(
                "member has another topology at the same revision",
                metadata: member(node, ["revision": .number(hint.revision)]))
        case .topologyRepaired(let revision):
            log.error(
                "this node's topology was wrong; it has taken over the leader's",
                metadata: ["revision": .number(revision)])
        case .bootSuperseded(let boot): report(ownLaterBoot: boot)
        case .logMissing:
            log.error(
                "parts of the log are missing; asking to be readmitted as a new member")
        case .snapshotRefused(let node):
            log.error(
                "cannot read the snapshot of a member; does it run another version?",
                metadata: member(node))
        case .outdatedPeer(let node, let boot, let known): report(node, boot: boot, known: known)
        case .cloneFound(let boot, let address): report(clone: boot, at: address)
        case .cloneRefused(let boot, let address): report(refused: boot, at: address)
        case .levelUnknown(let level): log.critical("\(level.refusal)")
        case .handingOver(let node):
            log.notice("handing leadership on", metadata: member(node))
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
        case .joined, .removed, .joinTakenBack, .hostsMixed, .notFormed, .routeChanged:
            writeMembership(event)
        case .leaseGained, .leaseEnded, .leaderMissing, .storageFull, .diskHangs, .diskWritesAgain,
            .threadStuck, .threadsRun, .secondLeaderFound, .otherLeaderWasFirst, .fsyncOverdue:
            writeCondition(event)
        case .memberImpaired(let impairment): report(impairment)
        case .impairmentEnded(let node): log.notice("impairment ended", metadata: member(node))
        }
    }

    /// Events about the members of this node's cluster.
    private func writeMembership(_ event: EngineEvent) {
        switch event {
        case .notFormed(let reason):
            log.notice("waiting to take part in the cluster", metadata: ["reason": "\(reason)"])
        case .joined(let cluster):
            log.notice("joined a cluster", metadata: ["cluster": "\(cluster)"])
        case .removed(let cluster):
            log.notice(
                "removed from the cluster; this node is alone now",
                metadata: ["cluster": "\(cluster)"])
        case .joinTakenBack(let cluster, let reason):
            log.notice(
                "the join is taken back; this node goes on as it was",
                metadata: ["cluster": "\(cluster)", "reason": "\(reason)"])
        case .routeChanged(let node, let relay?):
            log.notice(
                "member answers only through another node",
                metadata: member(node, ["relay": "\(relay.bus)"]))
        case .routeChanged(let node, nil):
            log.notice("member answers directly again", metadata: member(node))
        case .hostsMixed(let node, let address):
            log.warning(
                """
                some members announce a loopback address and others do not: no client reaches all \
                of them; start them with --announce-host
                """,
                metadata: ["node": "\(node)", "address": "\(address)"])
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
        fields["node"] = "\(node)"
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
            "cause": "\(impairment.cause.name)", "evidence": "it \(impairment.evidence)",
            "is_widespread": "\(impairment.isWidespread)",
        ]
        log.warning("member is impaired", metadata: member(impairment.id, fields))
    }

    private func report(ownLaterBoot boot: Boot) {
        log.error(
            """
            another process runs, or ran, with this node's id: its data directory is older than \
            what the others have seen; asking to be readmitted as a new member
            """,
            metadata: ["boot": "\(boot)"])
    }

    private func report(_ node: NodeID, boot: Boot, known: Boot) {
        log.error(
            """
            member runs on a data directory older than its last boot; it is ignored until \
            it is readmitted
            """,
            metadata: member(node, ["boot": "\(boot)", "known": "\(known)"]))
    }

    private func report(clone boot: Boot, at address: NodeAddress) {
        log.critical(
            """
            another process runs with this node's identity, so this one stops; a copy of a data \
            directory is not a new node: give this one an empty --data-dir
            """,
            metadata: ["boot": "\(boot)", "address": "\(address.respAuthority)"])
    }

    private func report(refused boot: Boot, at address: NodeAddress) {
        log.warning(
            """
            another process was started with this node's identity, on a copy of its data \
            directory; it was ordered to stop
            """,
            metadata: ["boot": "\(boot)", "address": "\(address.respAuthority)"])
    }

    /// Events about problems of this node itself.
    private func writeCondition(_ event: EngineEvent) {
        switch event {
        case .leaseGained: log.info("lease gained")
        case .leaseEnded(let duration, let reason):
            log.notice(
                "lease ended: this node's slots are not served",
                metadata: ["held_ms": .number(duration.wholeMilliseconds), "reason": "\(reason)"])
        case .leaderMissing(let asked):
            log.warning(
                "no leader is known; waiting for one",
                metadata: ["asked": .array(asked.map { "\($0.respAuthority)" })])
        case .secondLeaderFound(let node):
            log.error(
                """
                another node leads this cluster, too, with a log of its own; \
                \(ClusterEngine.secondLeaderRemedy)
                """,
                metadata: member(node))
        case .otherLeaderWasFirst(let node):
            log.critical(
                """
                this node was forced to lead, but another one leads the cluster, so this one \
                stops; \(ClusterEngine.secondLeaderRemedy)
                """,
                metadata: member(node))
        case .diskHangs(let duration):
            log.error(
                "the disk hangs: a write does not end; this node should not lead",
                metadata: ["for_ms": .number(duration.wholeMilliseconds)])
        case .fsyncOverdue(let duration):
            log.error(
                "an fsync is overdue: a power cut would lose what was written since it began",
                metadata: ["for_ms": .number(duration.wholeMilliseconds)])
        case .diskWritesAgain(let duration):
            log.notice(
                "the disk writes again",
                metadata: ["after_ms": .number(duration.wholeMilliseconds)])
        case .threadStuck(let thread, let duration):
            log.error(
                "\(thread.rawValue) is stuck; a primary leaves its shard to a replica in sync",
                metadata: ["for_ms": .number(duration.wholeMilliseconds)])
        case .threadsRun: log.notice("all threads run again")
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
