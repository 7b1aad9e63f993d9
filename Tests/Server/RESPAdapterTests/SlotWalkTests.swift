import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec
import Testing

@testable import NodeDriver

/// A lone node in virtual time. Its 300 keys `{t}a…` and 300 keys `{t}b…` share a slot.
private final class WalkedNode {
    let keyspace = EmbeddedKeyspace(
        UnguardedPartitions(partitionCount: 4, seed: HashSeed(low: 1, high: 2)))
    let published = PublishedState(view: ClusterFixture.alone().view)
    var walk: SlotWalk
    private(set) var time = Instant(nanoseconds: 1_000_000_000)

    init(_ action: KeyJobRequest.Action, type: String? = nil) {
        let request = KeyJobRequest(action, matching: Array("*}a*".utf8), type: type)
        walk = SlotWalk(request, over: SlotSet(keySlot(Array("t".utf8))))
        published.publishLease(until: .distantFuture)
        keyspace.follow(published.routing.owned, at: time)
        for number in 0..<300 { send("MSET {t}a\(number) v {t}b\(number) v") }
    }

    @discardableResult
    func send(_ line: String) -> String {
        var reply = ReplyWriter()
        withCommandFrame(line.split(separator: " ").map { Array($0.utf8) }) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            keyspace.execute(KeyspaceCall(id, frame, slot: keySlot(frame[1]), now: 1), into: &reply)
        }
        return String(decoding: reply.bytes.dropLast(2), as: UTF8.self)
    }

    func run(turns: Int = 1_000) {
        for _ in 0..<turns where !walk.slots.isEmpty {
            time = max(time, walk.due)
            walk.run(in: keyspace, gate: ServingGate(published.serving, at: time), wallTime: 1)
        }
    }
}

@Suite struct SlotWalkTests {
    @Test func `a deletion takes the keys that match, at its rate`() {
        let node = WalkedNode(.delete)
        let start = node.time
        node.walk.rateLimit = 200
        node.run()
        let result = node.walk.takeProgress().result
        #expect((result.visitedCount, result.matchedCount, result.changedCount) == (600, 300, 300))
        #expect(node.keyspace.storedKeyCount() == 300 && node.send("EXISTS {t}b7") == ":1")
        #expect(start.duration(to: node.walk.due) == .seconds(3))
    }

    @Test(arguments: SlotClosure.Mode.allCases)
    func `a job waits for a slot that is closed to it`(mode: SlotClosure.Mode) {
        let closed = ClusterFixture.alone().closing(keySlot("t"), to: mode)
        let counting = WalkedNode(.count)
        let deleting = WalkedNode(.delete)
        for node in [counting, deleting] {
            node.published.publish(closed.view, at: node.time)
            node.run(turns: 5)
        }
        #expect(counting.walk.slots.isEmpty == (mode == .writes))
        #expect(deleting.keyspace.storedKeyCount() == 600)
        deleting.published.publish(closed.reopened.view, at: deleting.time)
        deleting.run()
        #expect(deleting.keyspace.storedKeyCount() == 300)
    }

    @Test func `a type narrows the pattern`() {
        let node = WalkedNode(.delete, type: "set")
        node.send("SADD {t}a x")
        node.run()
        #expect(node.walk.takeProgress().result.samples == [Array("{t}a".utf8)])
        #expect(node.keyspace.storedKeyCount() == 600)
    }

    @Test(arguments: zip(KeyJobRequest.ExpiryCondition.allCases, ["10 50", "10 90", "50 50"]))
    func `an expiry follows its condition`(condition: KeyJobRequest.ExpiryCondition, times: String)
    {
        let node = WalkedNode(.expire(milliseconds: 50, condition))
        node.send("PEXPIRE {t}a1 10")
        node.send("PEXPIRE {t}a2 90")
        node.run()
        let found = ["a1", "a2", "a3", "b1"].map { node.send("PTTL {t}\($0)").dropFirst() }
        #expect(found.joined(separator: " ") == times + " 50 -1")
    }

    @Test func `a deletion waits for the lease, for links, for replicas and for CLIENT PAUSE`() {
        let node = WalkedNode(.delete)
        let blockers: [(Bool) -> Void] = [
            { node.published.publishLease(until: $0 ? .zero : .distantFuture) },
            { node.published.effects.limitWrites(to: $0 ? 0 : .max) },
            { node.keyspace.setLacksReplicas($0) }, { node.keyspace.setExpiryPaused($0) },
        ]
        for setBlocker in blockers {
            setBlocker(true)
            node.run(turns: 3)
            #expect(node.keyspace.storedKeyCount() == 600)
            setBlocker(false)
        }
        node.run()
        #expect(node.keyspace.storedKeyCount() == 300)
    }

    @Test func `a count forgets the keys of a slot that leaves in the middle`() {
        let node = WalkedNode(.count)
        let slots = node.walk.slots
        node.walk.rateLimit = 10_000
        node.run(turns: 2)
        #expect(node.walk.isWithinSlot)
        node.walk.slots = SlotSet.all.first(1)
        node.run()
        node.walk.slots = slots
        node.run()
        #expect(node.walk.takeProgress().result.matchedCount == 300)
    }
}
