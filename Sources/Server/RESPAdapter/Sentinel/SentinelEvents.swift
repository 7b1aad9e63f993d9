import EmberCluster

/// Turns the views of one node into the events that Sentinel publishes (see
/// "Clients of Sentinel are never stranded" in RESPAdapter/DESIGN.md). Several clients read the
/// addresses again only after such an event.
struct SentinelEvents {
    struct Event: Equatable {
        let channel: String
        let text: String
    }

    /// A replica or another sentinel.
    private struct Instance {
        /// `slave` or `sentinel`.
        let kind: String
        /// Its name, host and port.
        let identity: String
        var isDown: Bool
    }

    /// So many members that have left are remembered, in case they return.
    private static let formerMemberLimit = 64

    /// The host and port of the primary in the last view that named one.
    private var primary: String?
    private var isPrimaryDown = false
    private var instances: [Instance] = []

    /// - Returns: The events since the last view, in Sentinel's order. The first view has none.
    mutating func follow(_ view: SentinelView) -> [Event] {
        guard case .success(let named) = view.primary else { return [] }
        let address = view.address(of: named.node)
        let current = "\(address.host) \(address.respPort)"
        let former = exchange(&primary, with: current)
        var events: [Event] = []
        if let former, former != current {
            events = [Event(channel: "+switch-master", text: "\(view.name) \(former) \(current)")]
            // Sentinel begins anew with the successor, and announces each replica again.
            isPrimaryDown = false
            instances.removeAll { $0.kind == "slave" }
        }
        let subject = "\(view.name) \(current)"
        events += followPrimary(subject, isDown: view.isDown(named), quorum: view.quorum)
        events += followInstances(Self.instances(of: named, in: view), of: subject)
        return former == nil ? [] : events
    }

    private mutating func followPrimary(_ subject: String, isDown: Bool, quorum: Int) -> [Event] {
        guard exchange(&isPrimaryDown, with: isDown) != isDown else { return [] }
        let text = "master \(subject)"
        guard isDown else { return ["-sdown", "-odown"].map { Event(channel: $0, text: text) } }
        return [
            Event(channel: "+sdown", text: text),
            Event(channel: "+odown", text: "\(text) #quorum \(quorum)/\(quorum)"),
        ]
    }

    private mutating func followInstances(_ current: [Instance], of subject: String) -> [Event] {
        var events: [Event] = []
        func publish(_ channel: String, _ instance: Instance) {
            let text = "\(instance.kind) \(instance.identity) @ \(subject)"
            events.append(Event(channel: channel, text: text))
        }
        let former = exchange(&instances, with: current)
        for instance in current {
            let known = former.first { $0.identity == instance.identity }
            if known == nil { publish("+\(instance.kind)", instance) }
            if instance.isDown != (known?.isDown ?? false) {
                publish(instance.isDown ? "+sdown" : "-sdown", instance)
            }
        }
        // Sentinel has no event for a member that leaves, so clients expect it to go down.
        let remaining = Set(current.map(\.identity))
        for var instance in former where !remaining.contains(instance.identity) {
            if !exchange(&instance.isDown, with: true) { publish("+sdown", instance) }
            if instances.count < current.count + Self.formerMemberLimit {
                instances.append(instance)
            }
        }
        return events
    }

    private static func instances(
        of primary: SentinelView.Primary, in view: SentinelView
    ) -> [Instance] {
        let replicas = view.replicaNodes(of: primary).map { node in
            let address = view.address(of: node)
            return Instance(
                kind: "slave", identity: "\(address.resp) \(address.host) \(address.respPort)",
                isDown: !view.isReadable(node, of: primary))
        }
        let sentinels = view.otherSentinels.filter { $0.node.address != .none }.map { node, port in
            Instance(
                kind: "sentinel", identity: "\(node.id) \(view.address(of: node).host) \(port)",
                isDown: !view.isAlive(node))
        }
        return replicas + sentinels
    }
}
