import DataPath
import EmberCluster

/// The messages of one node arrive in their order, and none twice. A confirmed subscription gets
/// every later message of each node that was alive, for as long as their link lasts. A confirmation
/// leaves such a node out only after 2 s.
///
/// ``World/expectMessages()`` checks that the subscriptions return after faults.
final class MessageChecker: Checker {
    private struct Route: Hashable {
        let publisher: Int
        let subscriber: Int
    }

    /// The peer knows the topic on this link.
    private struct Promise {
        let topic: Topic
        let peer: NodeID
        let link: SimDataLink

        var route: Route { Route(publisher: link[.listener].node, subscriber: link[.opener].node) }
    }

    private var promises: [Promise] = []
    private var publishers: [Int: Int] = [:]
    /// The messages that must arrive, in their order.
    private var due: [Route: [(number: Int, link: SimDataLink)]] = [:]
    private var lastDelivered: [Route: Int] = [:]
    /// For each node, the peers for which a wait of its process has timed out.
    private var overdue: [Int: Set<NodeID>] = [:]

    func ended(_ node: SimNode, in world: World) { overdue[node.index] = nil }

    func observed(_ event: MessageEvent, at node: SimNode, in world: World) {
        guard let thread = node.process?.messageThread else { return }
        switch event {
        case .confirmed(let topic): promise(topic, to: node, thread, in: world)
        case .unsubscribed(let topic):
            promises.removeAll { $0.route.subscriber == node.index && $0.topic == topic }
        case .peersChanged:
            promises.removeAll { promise in
                promise.route.subscriber == node.index && promise.topic.kind == .shardChannel
                    && !thread.peers.contains { $0.node == promise.peer && $0.sharesShard }
            }
        case .timedOut(let peer):
            overdue[node.index, default: []].insert(peer)
            let now = node.clock.now(at: world.time)
            if (thread.unconfirmed.first?.since ?? now).duration(to: now) < .seconds(2) {
                world.fail(
                    .messageDeliveryBroken, "n\(node.index) gives \(peer.short) up before 2 s")
            }
        case .published(let number, let channel):
            publishers[number] = node.index
            promises.removeAll { !$0.link.isIntact }
            for promise in promises
            where promise.route.publisher == node.index && promise.topic.matches(channel) {
                due[promise.route, default: []].append((number, promise.link))
            }
        case .delivered(let number): check(number, at: node, in: world)
        }
    }

    private func promise(
        _ topic: Topic, to node: SimNode, _ thread: SimMessageThread, in world: World
    ) {
        for peer in thread.peers
        where topic.kind != .shardChannel || thread.sharedShard(with: peer.node, atStartOf: topic) {
            guard peer.health == .alive, overdue[node.index]?.contains(peer.node) != true else {
                continue
            }
            guard let link = thread.link(to: peer.node) else {
                return world.fail(
                    .messageDeliveryBroken, "n\(node.index) confirms without \(peer.node.short)")
            }
            promises.append(Promise(topic: topic, peer: peer.node, link: link))
        }
    }

    /// A message that is due must arrive before any later one.
    private func check(_ number: Int, at node: SimNode, in world: World) {
        guard let publisher = publishers[number] else {
            return world.fail(
                .messageDeliveryBroken,
                "n\(node.index) gets message \(number), which nobody has sent")
        }
        let route = Route(publisher: publisher, subscriber: node.index)
        if let last = lastDelivered.updateValue(number, forKey: route), last >= number {
            world.fail(
                .messageDeliveryBroken,
                "n\(node.index) gets message \(number) of n\(publisher) after \(last)")
        }
        if let missed = due[route]?.first(where: { $0.number < number && $0.link.isIntact }) {
            world.fail(
                .messageDeliveryBroken,
                "n\(node.index) has missed message \(missed.number) of n\(publisher)")
        }
        due[route]?.removeAll { $0.number <= number }
    }
}
