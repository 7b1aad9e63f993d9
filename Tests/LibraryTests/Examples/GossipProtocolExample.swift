import EmberCluster
import GossipProtocol

extension Example {
    func gossipProtocol() {
        var random = SplitMix64(seed: 1)
        var now = Instant.zero

        // Three nodes. Each gets the list of members from its owner.
        let members = ["a", "b", "c"].map { host in
            let address = NodeAddress(host: host, respPort: 6379, httpPort: 7379, busPort: 16379)
            return (id: NodeID.random(using: &random), address: address)
        }
        var nodes = members.map { member in
            let boot = Boot(epoch: 1, nonce: 0)
            return GossipCore(
                selfID: member.id, boot: boot, address: member.address, using: &random)
        }
        for index in nodes.indices { nodes[index].setMembers(members, at: now) }

        // This loop is the clock and the network. After one second, node c crashes.
        for millisecond in 1...10_000 {
            now = now.advanced(by: .milliseconds(1))
            if millisecond == 1_000 { nodes.removeLast() }
            for index in nodes.indices {
                nodes[index].tick(at: now)
                for action in nodes[index].drainActions() {
                    switch action {
                    case .send(let packet, let peer):
                        guard let to = nodes.firstIndex(where: { $0.selfID == peer }) else { break }
                        nodes[to].receive(packet, at: now)
                    case .sync(let message, let peer):
                        guard let to = nodes.firstIndex(where: { $0.selfID == peer }) else { break }
                        nodes[to].receive(message, at: now)
                    case .healthChanged(let event) where index == 0:
                        let host = members.first { $0.id == event.id }?.address.host
                        print("a sees \(host ?? "?"): \(event.old) -> \(event.new)")
                    default: break
                    }
                }
            }
        }
    }
}
