// Uses the features that deploy/docs/library.md names and that no example shows. test_library.py
// builds this file in another package, where only public declarations are visible.

import EmberCluster
import RaftConsensus

var random = SplitMix64(seed: 1)
var now = Instant.zero

print(Array("123456789".utf8).withUnsafeBytes { crc16($0) } == 0x31C3)
// Prints "true"

// The cluster's state is the state machine of a Raft group, which has one voter here.
var cluster = ClusterState(id: .random(using: &random))
var raft = RaftCore<ClusterCommand>(
    id: RaftID(1), recovered: .founding(voters: [RaftID(1)]), settings: RaftSettings(), at: now,
    using: &random)

@MainActor func runRaft() {
    for _ in 1...200 {
        now = now.advanced(by: .milliseconds(10))
        raft.tick(at: now)
        let actions = raft.takeActions()
        if let write = actions.write { raft.persisted(write.token, at: now) }
        for entry in actions.committed {
            guard case .command(let command) = entry.payload else { continue }
            let outcome = cluster.apply(command, at: entry.index.rawValue)
            if case .refused(let error) = outcome { print("refused:", error as ClusterError) }
        }
    }
}

@MainActor func commit(_ commands: ClusterCommand...) throws {
    for command in commands { _ = try raft.propose(command, byteCount: 100) }
    runRaft()
}

let a = NodeID.random(using: &random)
let b = NodeID.random(using: &random)
let addresses = ["a", "b"].map {
    NodeAddress(host: $0, respPort: 6379, httpPort: 7379, busPort: 16379)
}
runRaft()
try commit(
    .found(founder: a, address: addresses[0], at: .highest),
    .admitNode(NodeAdmission(id: b, address: addresses[1], slots: SlotSet(), nonce: 1)),
    .arriveNode(b, nonce: 1))
let shards = [a, b].compactMap { cluster.nodes[$0]?.shard }
try commit(.assignSlots([SlotAssignment(shard: shards[0], slots: .all)]))
print(cluster.slots.isComplete, cluster.role(of: b) == .primary)
// Prints "true true"

// While a slot moves key by key, the route depends on whether the key has moved.
let slot = keySlot("mykey")
let plan = MigrationPlan([SlotMove(SlotSet(slot), from: shards[0], to: shards[1])])
let id = JobID(at: 0, using: &random)
try commit(.openSlot(Job(id: id, kind: .migration(plan), createdAt: 0, createdBy: "me")))
let present = KeyPresence(present: 1, missing: 0)
let missing = KeyPresence(present: 0, missing: 1)
print(cluster.route(slot, at: a, keys: present) == .serve)
// Prints "true"
print(cluster.route(slot, at: a, keys: missing) == .ask(addresses[1]))
// Prints "true"
print(cluster.route(slot, at: b, keys: present) == .moved(to: addresses[0]))
// Prints "true"
print(cluster.route(slot, at: b, keys: present, isAsking: true) == .serve)
// Prints "true"
