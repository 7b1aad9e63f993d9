import EmberCluster
import SlotMigration

extension Example {
    func slotMigration() {
        var random = SplitMix64(seed: 1)
        var now = Instant.zero

        // A cluster of two nodes. The index stands in for a replicated log.
        let a = NodeID.random(using: &random)
        let b = NodeID.random(using: &random)
        let addressA = NodeAddress(host: "a", respPort: 6379, httpPort: 7379, busPort: 16379)
        let addressB = NodeAddress(host: "b", respPort: 6379, httpPort: 7379, busPort: 16379)
        let processes = [a, b].map { NodeProcess(id: $0, boot: 1, place: .unknown) }
        let admission = NodeAdmission(id: b, address: addressB, slots: SlotSet(), nonce: 1)
        var cluster = ClusterState(id: .random(using: &random))
        var index: Revision = 0
        let nodes = processes.map { MigrationNode($0, using: &random, wallClock: { 0 }) }
        let commit = { (command: ClusterCommand) in
            index += 1
            _ = cluster.apply(command, at: index)
            for node in nodes { node.follow(cluster, at: now) }
        }
        commit(.found(founder: a, address: addressA, at: .highest))
        commit(.admitNode(admission))
        commit(.arriveNode(b, nonce: 1))
        for process in processes { commit(.admitProcess(process, after: .none)) }
        let shards = [a, b].compactMap { cluster.nodes[$0]?.shard }
        commit(.assignSlots([SlotAssignment(shard: shards[0], slots: .all)]))

        // Node a has a key. A job moves the key's slot to node b.
        let source = nodes[0]
        let target = nodes[1]
        _ = source.execute(["SET", "mykey", "hello"].map { Array($0.utf8) })
        let move = SlotMove(SlotSet(keySlot("mykey")), from: shards[0], to: shards[1])
        let plan = MigrationPlan([move])
        let id = JobID(at: 0, using: &random)
        commit(.createJob(Job(id: id, kind: .migration(plan), createdAt: 0, createdBy: "me")))

        // This loop is the clock and the network.
        var connection: [MigrationNode.Link] = []
        for _ in 1...100 where !cluster.isDone(plan) {
            now = now.advanced(by: .milliseconds(10))
            for node in nodes {
                node.tick(at: now)
                for action in node.takeActions() {
                    switch action {
                    case .connect(let link, _): connection = [link, target.accept(at: now)]
                    case .close: connection = []
                    case .propose(let command):
                        commit(command)
                        node.proposalEnded(command, isDecided: true, at: now)
                        print("log: \(command.name)")
                    }
                }
            }
            for from in connection.indices {
                var bytes: [UInt8] = []
                nodes[from].write(connection[from], into: &bytes, limit: 65_536, at: now)
                nodes[1 - from].receive(bytes, on: connection[1 - from], at: now)
            }
        }
        commit(.endJob(id, .succeeded, at: 0))

        // Node a redirects its clients, and node b has the key.
        for node in nodes {
            switch node.execute(["GET", "mykey"].map { Array($0.utf8) }) {
            case .moved(let slot, let address): print("MOVED \(slot) \(address.resp)")
            case .reply(let bytes): print(String(decoding: bytes, as: UTF8.self).debugDescription)
            case .wait: print("try again")
            }
        }
    }
}
