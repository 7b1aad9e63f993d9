// The rules about members that are alive but impaired, or have a wrong clock. The leader has judged
// them (see "Impaired members" in ClusterEngine/DESIGN.md); these rules only name the remedies.

import ClusterEngine
import EmberCluster
import GossipProtocol

extension FindingRules {
    /// A suggestion for taking work off an impaired node: its text, and the commands that carry it
    /// out.
    typealias Offer = (remedy: String, commands: Finding.Commands)

    func nodeImpaired(_ impairment: Impairment) -> Finding {
        let node = impairment.id
        let isReplica = state.role(of: node) == .replica
        var evidence = "\(name(node)) \(impairment.evidence)"
        var offer = isReplica ? replacementOffer(for: node) : handoverOffer(for: node)
        if impairment.cause == .primaryLostKeys {
            offer = promotionOffer(for: node)
        } else if impairment.isWidespread {
            evidence += """
                ; other nodes are also impaired, so moving this node's work to them would not \
                help
                """
            offer = nil
        } else if hasPersistentFault(node) {
            offer = (
                """
                see the autopilot's plan; the node that this node replaced had the same problem, \
                so the autopilot waits before it tries again
                """,
                .only(.showPlan)
            )
        }
        let stopsWrites = !isReplica && impairment.cause == .diskFull
        return Finding(
            .nodeImpaired, of: "node:\(node)", since: state.impairments[node]?.noticedAt, evidence,
            remedy: impairment.cause.repair + (offer.map { ", or \($0.remedy)" } ?? ""),
            offer?.commands ?? .only(.showChecks(of: node))
        ).part(of: stopsWrites ? refusal(.diskFull, in: state.nodes[node]?.shard) : [])
    }

    func clockSkew(_ skew: ClockSkew) -> Finding? {
        guard view.health(of: skew.id).isPresent else { return nil }
        let seconds = (skew.milliseconds.magnitude + 500) / 1_000
        let evidence =
            skew.milliseconds > 0
            ? "the clock of \(name(skew.id)) is about \(seconds) s ahead of the other nodes"
            : "the clock of \(name(skew.id)) is about \(seconds) s behind the other nodes"
        return Finding(
            .clockSkew, of: "node:\(skew.id)", evidence,
            remedy: "synchronise the clock of the node's machine with NTP",
            .only(.synchronizeClock))
    }

    /// The advice to replace the node; nil unless it is a replica of a shard with slots.
    func replacementOffer(for node: NodeID) -> Offer? {
        guard let shard = servingShards.first(where: { $0.replicas.contains(node) }) else {
            return nil
        }
        guard state.shapingSpec != nil else {
            let commands = replicaOffer(to: shard).commands
            return ("add another replica to the shard and then remove this node", commands)
        }
        if state.nodes[node]?.isLeaving == true {
            return (
                "see the autopilot's plan for what is needed to replace the node",
                .only(.showPlan)
            )
        }
        return ("mark the node as leaving, so that a spare replaces it", .only(.markLeaving(node)))
    }

    /// The advice to drain the node; nil unless it serves slots that another shard could take.
    func drainOffer(for node: NodeID) -> Offer? {
        let serving = servingShards
        guard serving.count > 1, serving.contains(where: { $0.primary == node }) else { return nil }
        return ("drain the node", .only(.drain(node)))
    }

    /// The advice to promote a replica that has keys which its primary has lost. The request names
    /// the replica, because a failover would otherwise prefer one that is in sync and lacks the
    /// keys.
    private func promotionOffer(for node: NodeID) -> Offer? {
        guard let shard = state.nodes[node]?.shard else { return nil }
        let failover = Remedy.failOver(shard, .unsafe, to: node)
        let remedy = """
            keep the keys by promoting the replica with an unsafe failover, which loses the writes \
            that the primary has accepted since it lost the keys
            """
        return (remedy, .only(failover))
    }

    /// The advice to run a planned failover; nil unless the node serves slots and a healthy replica
    /// could take over.
    private func handoverOffer(for node: NodeID) -> Offer? {
        guard let shard = servingShards.first(where: { $0.primary == node }),
            let successor = FailoverPreview(shard, in: view).successor,
            view.isInSync(successor, in: shard), state.impairments[successor] == nil
        else { return nil }
        return (
            "run a planned failover to \(name(successor))", .only(.failOver(shard.id, .graceful))
        )
    }
}

extension Impairment.Cause {
    /// The advice on how to fix this cause of an impairment.
    fileprivate var repair: String {
        switch self {
        case .primaryLostKeys:
            """
            either discard those keys (stop the replica, move the 'keys' directory out of its data \
            directory, and restart it)
            """
        case .diskFull: "free up disk space on the node"
        case .fsyncOverdue, .diskSlow:
            "check the node's disk for errors, throttling and competing I/O"
        case .cpuStarved:
            "check the node's machine for CPU limits, swapping and competing processes"
        case .packetLoss: "check the node's network connections for packet loss"
        case .outOfSync:
            "check that the replica can reach its primary and has enough space for a full sync"
        }
    }
}
