// Rules of gossip that can be seen on the wire and in what each node says it believes.

import ClusterEngine
import ClusterService
import DurableLog
import EmberCluster
import GossipProtocol
import WireCodec

final class GossipRuleChecker: Checker {
    private struct BootID: Hashable {
        let node: NodeID
        let boot: Boot
    }

    private struct Step {
        let at: Instant
        let stalls: UInt64
        let bootCount: Int
        /// Set for a while after the node was stopped.
        var wokeAt: Instant?
    }

    /// Each node's beliefs about the others, where they are not *alive*.
    private var beliefs: [Int: [NodeID: MemberHealth]] = [:]
    /// The highest incarnation that each process has claimed for itself.
    private var announced: [BootID: Incarnation] = [:]
    /// The deaths that rumors have reported to each node, and the last sending time of each.
    private var reportedDead: [Int: [BootID: Int64]] = [:]
    /// The last step of each node.
    private var lastSteps: [Int: Step] = [:]
    private var stallsBefore: [Int: UInt64] = [:]
    /// When the network, and each node, was last in trouble, in true time.
    private var networkTrouble: Int64 = 0
    private var trouble: [Int: Int64] = [:]

    func ended(_ node: SimNode, in world: World) {
        beliefs[node.index] = nil
        // Rumors that are still under way reach its next process.
        reportedDead[node.index] = reportedDead[node.index]?.filter {
            $1 > world.time - 1_000_000_000
        }
        trouble[node.index] = world.time
    }

    func started(
        _ node: SimNode, from recovered: RecoveredLog<ClusterCommand>, in world: World
    ) { trouble[node.index] = world.time }

    func stepped(_ node: SimNode, in world: World) {
        for (_, fault) in world.activeFaults { note(fault.action, at: world.time) }
        // The phases of a run also cut links, without a fault in the schedule.
        if !world.network.isWhole { networkTrouble = world.time }
        checkAwakening(of: node, in: world)
        forgetRemoved(at: node)
    }

    /// Gossip forgets a removed member without an event. One that rejoins begins as alive, because
    /// it "joins as a spare" (`autopilot.md`).
    private func forgetRemoved(at node: SimNode) {
        guard let accused = beliefs[node.index]?.keys else { return }
        for id in accused where node.process?.published.view.state.nodes[id] == nil {
            beliefs[node.index]?[id] = nil
        }
    }

    func deathReported(
        _ deathNotice: GossipPacket, to receiver: NodeAddress, byWitnessOf node: SimNode,
        in world: World
    ) {
        checkRumors(deathNotice.rumors, from: node, in: world)
        guard let receiver = world.network.node(at: receiver, from: node.index) else { return }
        noteDeaths(in: deathNotice.rumors, to: receiver, at: world.time)
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        switch action {
        case .datagram(let packet, let address):
            checkRumors(packet.rumors, from: node, in: world)
            guard let receiver = world.network.node(at: address, from: node.index) else { return }
            noteDeaths(in: packet.rumors, to: receiver, at: world.time)
            checkAccused(packet, from: node, to: receiver, at: address, in: world)
        case .message(.gossipSync(let sync), _):
            let rumors = sync.records.map { record in
                GossipRumor(
                    subject: record.id, boot: record.standing.boot,
                    incarnation: record.standing.incarnation, claim: .left)
            }
            checkRumors(rumors, from: node, in: world)
        case .log(.memberHealth(let subject, let old, let new)):
            changed(subject, from: old, to: new, at: node, in: world)
        case .adopt: beliefs[node.index] = nil
        default: break
        }
    }

    // MARK: Rules

    /// A node that was stopped notices it before anything runs out.
    private func checkAwakening(of node: SimNode, in world: World) {
        // Gossip does not run while a new process checks for a clone, or on a removed node that has
        // not joined again yet.
        guard let process = node.process, case let summary = process.summary,
            !summary.isSilent, summary.nodeCount > 1,
            !summary.hasTombstones
                || process.published.view.state.tombstones[summary.identity.node] == nil
        else {
            lastSteps[node.index] = nil
            return
        }
        let now = node.clock.now(at: world.time)
        let stalls = summary.stalls
        let last = lastSteps[node.index]
        let isSameBoot = last?.bootCount == node.bootCount
        lastSteps[node.index] = Step(
            at: now, stalls: stalls, bootCount: node.bootCount,
            wokeAt: isSameBoot ? last?.wokeAt : nil)
        guard let last, isSameBoot else { return }
        if let wokeAt = last.wokeAt {
            guard wokeAt.advanced(by: .milliseconds(300)) < now else { return }
            lastSteps[node.index]?.wokeAt = nil
            if stalls == stallsBefore[node.index] {
                world.fail(
                    .stallNotNoticed, "\(world.describe(node)) has slept and does not know it")
            }
        } else if last.at.advanced(by: .seconds(2 * world.timings.gossipSlowdown)) < now {
            lastSteps[node.index]?.wokeAt = now
            stallsBefore[node.index] = last.stalls
        }
    }

    /// Only the subject raises its incarnation (SWIM, 4.2).
    private func checkRumors(_ rumors: [GossipRumor], from node: SimNode, in world: World) {
        let own = node.process?.summary.identity.node
        for rumor in rumors {
            let bootID = BootID(node: rumor.subject, boot: rumor.boot)
            let known = announced[bootID] ?? .zero
            if rumor.subject == own {
                announced[bootID] = max(known, rumor.incarnation)
            } else if rumor.incarnation > known {
                world.fail(
                    .incarnationForged,
                    "\(world.describe(node)) reports \(rumor.subject.short) in incarnation "
                        + "\(rumor.incarnation), which it has not claimed itself")
            }
        }
    }

    /// Every packet to an accused node contains the accusation.
    private func checkAccused(
        _ packet: GossipPacket, from node: SimNode, to receiver: Int, at address: NodeAddress,
        in world: World
    ) {
        guard let target = world.nodes[receiver].process?.identity.node,
            let belief = beliefs[node.index]?[target], belief == .suspect || belief == .dead,
            node.process?.engine.gossipReport(of: target)?.health == belief
        else { return }
        // The packet is meant for a member that has taken the address over.
        let members = node.process?.engine.state.nodes
        if members?.contains(where: { $0.address == address && $0.id != target }) == true { return }
        let isReported = packet.rumors.contains { $0.subject == target && $0.health != .alive }
        if !isReported {
            world.fail(
                .suspectNotNotified,
                "\(world.describe(node)) holds n\(receiver) for \(belief) and does not notify it")
        }
    }

    private func noteDeaths(in rumors: [GossipRumor], to receiver: Int, at time: Int64) {
        for rumor in rumors where rumor.health == .dead {
            let bootID = BootID(node: rumor.subject, boot: rumor.boot)
            reportedDead[receiver, default: [:]][bootID] = time
        }
    }

    private func changed(
        _ subject: NodeID, from old: MemberHealth, to new: MemberHealth, at node: SimNode,
        in world: World
    ) {
        beliefs[node.index, default: [:]][subject] = new == .alive ? nil : new
        // A later input in the same turn may have changed the health again.
        guard new == .dead, let report = node.process?.engine.gossipReport(of: subject),
            report.health == .dead
        else { return }
        let bootID = BootID(node: subject, boot: report.boot)
        checkOrigin(of: bootID, from: old, at: node, in: world)
        checkTruth(of: bootID, at: node, in: world)
    }

    /// Nobody is dead before it was suspected here, or a rumor has said that its time to refute ran
    /// out elsewhere. The full state of a peer is no such rumor.
    private func checkOrigin(
        of bootID: BootID, from old: MemberHealth, at node: SimNode, in world: World
    ) {
        guard old == .alive, reportedDead[node.index]?[bootID] == nil else { return }
        world.fail(
            .deadWithoutSuspicion,
            "\(world.describe(node)) holds \(bootID.node.short) for dead, which nobody has said "
                + "in a rumor")
    }

    /// A node that was healthy for a long time, in a healthy network, is not declared dead, even by
    /// an unhealthy node.
    private func checkTruth(of bootID: BootID, at node: SimNode, in world: World) {
        guard
            let subject = world.nodes.first(where: {
                $0.process?.identity.node == bootID.node
            }
            )
        else { return }
        let troubled = max(networkTrouble, trouble[subject.index] ?? 0)
        guard world.time - troubled > Self.recovery * world.timings.gossipSlowdown else { return }
        world.fail(
            .healthyNodeDeclaredDead,
            "\(world.describe(node)) holds n\(subject.index) for dead, which is well")
    }

    /// Longer than a suspicion lasts, in nanoseconds.
    private static let recovery: Int64 = 10_000_000_000

    private func note(_ action: Fault.Action, at time: Int64) {
        switch action {
        case .split, .cut, .loss, .lossy, .lag, .reset, .misdirect: networkTrouble = time
        case .voting, .transfer, .meet, .gather, .handOver, .takeOver, .migrate,
            .cancel, .steer, .ambush, .stall, .stallData, .interrupt, .fillKeys, .hangKeys,
            .setDurability,
            .setLease, .setVoters, .request, .maintain, .bucket, .object, .archive, .longCommand,
            .lockOut:
            break
        // A cut shows in the network, and a process that ends is noted then.
        case .quorum: break
        case .kill(let node), .crash(let node), .restart(let node), .pause(let node),
            .drift(let node, _), .jump(let node, _), .slow(let node, _), .failFlush(let node),
            .full(let node), .rot(let node), .wipe(let node), .loseLog(let node),
            .rollBack(let node), .copy(_, let node), .move(let node), .join(let node),
            .remove(let node), .install(let node, _), .mislead(let node),
            .damageKeys(let node), .loseKeys(let node), .destroy(let node), .loseShard(let node),
            .recurring(_, let node, _), .slowWrites(let node, _), .hangFlush(let node):
            trouble[node] = time
        }
    }
}
