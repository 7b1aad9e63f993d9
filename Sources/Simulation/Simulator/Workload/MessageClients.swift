import ClusterEngine
import DataPath
import EmberCluster

/// Subscribe, unsubscribe and publish on all nodes. They use few topics, so some overlap.
///
/// Confined to the thread that runs the world.
final class MessageClients: @unchecked Sendable {
    private static let channels =
        ["a1", "a2", "b1"].map { Topic(.channel, $0.utf8) } + [Topic(.shardChannel, "a1".utf8)]
    private static let topics = channels + [Topic(.pattern, "a*".utf8), Topic(.pattern, "b*".utf8)]

    private unowned let world: World
    private var random: SplitMix64
    private var lastMessage = 0

    init(world: World) {
        self.world = world
        random = world.streams.stream("message clients")
    }

    private var running: [SimMessageThread] {
        world.nodes.filter { !$0.isPaused }.compactMap(\.process?.messageThread)
    }

    func run() async {
        while !world.isWorkloadOver {
            let threads = running
            if !threads.isEmpty { act(on: random.pick(threads)) }
            await world.sleep(random.exponential(mean: world.plan.clients.thinkTime))
        }
    }

    private func act(on thread: SimMessageThread) {
        guard random.chance(400) else {
            let channel = random.pick(Self.channels)
            for _ in 0...random.below(4) { publish(on: channel, at: thread) }
            return
        }
        let topic = random.pick(Self.topics)
        if thread.unconfirmed.contains(where: { $0.topic == topic }) { return }
        if thread.topics.contains(topic) { return thread.unsubscribe(from: topic) }
        let channel = random.pick(Self.channels.filter(topic.matches))
        // No message can follow a confirmation sooner.
        thread.subscribe(to: topic) { [self] in
            for other in running { publish(on: channel, at: other) }
        }
    }

    private func publish(on channel: Topic, at thread: SimMessageThread) {
        lastMessage += 1
        thread.publish(lastMessage, on: channel)
    }

    /// Every member publishes on every channel.
    ///
    /// - Returns: The first node that gets other messages than it wants; nil if there is none.
    fileprivate func probe() -> String? {
        guard let state = world.reference?.state else { return "nobody is in the cluster" }
        let members = world.members.compactMap { node in
            node.process.flatMap { process in
                state.nodes[process.identity.node].map {
                    (index: node.index, shard: $0.shard, thread: process.messageThread!)
                }
            }
        }
        for channel in Self.channels {
            let before = members.map(\.thread.relay.totals.received)
            for member in members { publish(on: channel, at: member.thread) }
            world.run(for: 50_000_000)
            for (member, before) in zip(members, before) {
                let senders = members.count { channel.kind == .channel || $0.shard == member.shard }
                let wanted = member.thread.topics.contains { $0.matches(channel) } ? senders - 1 : 0
                let count = member.thread.relay.totals.received - before
                if count != wanted { return "n\(member.index) gets \(count) messages of \(wanted)" }
                if !member.thread.unconfirmed.isEmpty {
                    return "a client of n\(member.index) waits"
                }
            }
        }
        return nil
    }
}

extension Topic {
    /// The patterns of these clients are a letter and `*`.
    func matches(_ channel: Topic) -> Bool {
        self == channel
            || kind == .pattern && channel.kind == .channel && name[0] == channel.name[0]
    }
}

extension World {
    func startMessageClients() {
        guard plan.clients.hasMessages else { return }
        let clients = MessageClients(world: self)
        messageClients = clients
        spawn { await clients.run() }
    }

    /// Once the links are back, a message reaches all nodes that have a subscriber for it, and no
    /// other. TCP takes up to 10 s to give a link up.
    func expectMessages() {
        guard let messageClients else { return }
        enter("messages")
        let end = time + 15_000_000_000
        while violation == nil, let problem = messageClients.probe() {
            if time > end {
                return fail(.messageDeliveryBroken, "the cluster is quiet, and \(problem)")
            }
            run(for: 500_000_000)
        }
    }
}

extension Plan {
    /// One node joins, and two replicas change their roles and their shards.
    static func messages(_ random: inout SplitMix64) -> Plan {
        var plan = Plan.varied(nodeCount: 2, &random)
        plan.drawReplicas(&random)
        plan.spareCount = 3
        plan.replicaCount = 2
        plan.clients.data = 0
        plan.promisingShare = 0
        plan.keepingShare = 0
        plan.clients.hasMessages = true
        plan.hasWitness = random.chance(500)
        plan.clients.thinkTime = 25_000_000
        plan.faultDuration = 8_000_000_000
        let join = Int64(random.below(6_000)) * 1_000_000
        plan.schedule = Schedule([Fault(at: join, .join(plan.nodeCount))])
        plan.addFaults([.crash, .pause, .partition, .network], count: 8, &random)
        plan.addHandovers(&random)
        return plan
    }
}
