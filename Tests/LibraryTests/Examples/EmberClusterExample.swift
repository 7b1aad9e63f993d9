import EmberCluster

extension Example {
    func emberCluster() {
        // A cluster of one node, which owns every slot.
        var random = SystemRandomNumberGenerator()
        let address = NodeAddress(host: "10.0.0.1", respPort: 6379, httpPort: 7379, busPort: 16379)
        let node = ClusterNode.primary(.random(using: &random), at: address)
        var cluster = ClusterState.singleNode(node)

        // Hash a key to its slot, and check whether this node owns the slot.
        let slot = keySlot("mykey")
        print(cluster.owns(slot: slot, by: node.id))

        // The owner serves a command for the key, and any other node redirects the client.
        for receiver in [node.id, NodeID.random(using: &random)] {
            switch cluster.route(slot, at: receiver, keys: KeyPresence(present: 0, missing: 1)) {
            case .serve: print("serve")
            case .moved(let owner): print("MOVED \(slot) \(owner.resp)")
            case .ask(let target): print("ASK \(slot) \(target.resp)")
            case .tryAgain: print("TRYAGAIN")
            case .unassigned: print("CLUSTERDOWN")
            }
        }

        // Keys with the same hash tag share a slot.
        print(keySlot("{user:1}:name") == keySlot("{user:1}:mail"))

        // Only commands change the state. Each comes with its index in the replicated log.
        print(cluster.apply(.unassignSlots(SlotSet(slot), from: node.shard), at: 1).name)
        print(cluster.slots(servedBy: node.id))

        // A command that does not fit the state is refused with its reasons.
        if case .refused(.blocked(let blockers)) = cluster.apply(.removeNode(node.id), at: 2) {
            print(blockers.map(\.code.rawValue))
        }
    }
}
