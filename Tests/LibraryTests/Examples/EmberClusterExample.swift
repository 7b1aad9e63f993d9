import EmberCluster

extension Example {
    func emberCluster() {
        // A cluster of one node, which owns every slot.
        var random = SystemRandomNumberGenerator()
        let address = NodeAddress(host: "10.0.0.1", respPort: 6379, httpPort: 7379, busPort: 16379)
        let node = ClusterNode.primary(.random(using: &random), at: address)
        var cluster = ClusterState.singleNode(node)

        // Route a key to its slot, and the slot to the node that serves it.
        let slot = keySlot("mykey")
        if let primary = cluster.primary(of: slot) {
            print("MOVED \(slot) \(primary.address.resp)")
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
