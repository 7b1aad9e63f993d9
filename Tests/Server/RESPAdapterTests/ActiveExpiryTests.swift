import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPAdapter
import RESPCodec
import Testing

/// One I/O thread in virtual time, on which removing a key costs twice as much as writing it.
private final class VirtualThread {
    let keyspace = EmbeddedKeyspace(
        UnguardedPartitions(partitionCount: 4, seed: HashSeed(low: 1, high: 2)))
    let published = PublishedState(view: ClusterFixture.alone().view)
    private var expiry = ActiveExpiry()
    private var time = Instant(nanoseconds: 1_000_000_000)
    private var written = 0
    private(set) var longestCycle = Duration.zero
    private static let writeCost = Duration.microseconds(50)

    init() {
        published.publishLease(until: .distantFuture)
        keyspace.follow(published.routing.owned, at: time)
    }

    func pass(_ duration: Duration) { time = time.advanced(by: duration) }

    func write(_ count: Int, tag: String = "") {
        var reply = ReplyWriter()
        for _ in 0..<count {
            written += 1
            var parser = RequestParser()
            Array("SET \(tag)\(written) v PX 10\r\n".utf8).withUnsafeBytes { line in
                guard case .request(let frame, _) = parser.next(line),
                    let id = CommandTable.standard.resolve(frame, into: &reply)
                else { preconditionFailure("no command") }
                let call = KeyspaceCall(
                    id, frame, slot: keySlot(frame[1]), now: time.nanoseconds / 1_000_000)
                keyspace.execute(call, into: &reply)
            }
            pass(Self.writeCost)
        }
    }

    /// - Returns: The time until the next cycle.
    func runCycle() -> Duration {
        let start = time
        var gate = ServingGate(published.serving)
        gate.refresh(published.serving, clock: { start }, follow: { _, _ in })
        var count = keyspace.storedKeyCount()
        let now = start.nanoseconds / 1_000_000
        let delay = expiry.runCycle(on: keyspace, gate: gate, now: now) { [keyspace] in
            let left = keyspace.storedKeyCount()
            pass(Self.writeCost * 2 * (count - left))
            count = left
            return time
        }
        longestCycle = max(longestCycle, start.duration(to: time))
        return delay
    }
}

@Suite struct ActiveExpiryTests {
    @Test(arguments: ["", "{one slot}"])
    func `expiry keeps up with clients that never leave the thread idle`(tag: String) {
        let thread = VirtualThread()
        for _ in 0..<100 {
            thread.write(400, tag: tag)
            _ = thread.runCycle()
            // What the clients write in half a second.
            #expect(thread.keyspace.storedKeyCount() < 10_000)
        }
        #expect(thread.longestCycle < .milliseconds(100))
    }

    @Test func `keys that expire together are removed in short cycles, one after the other`() {
        let thread = VirtualThread()
        thread.write(10_000, tag: "{one slot}")
        thread.pass(.seconds(3_600))
        while thread.runCycle() == ActiveExpiry.pause { thread.pass(ActiveExpiry.pause) }
        #expect(thread.keyspace.storedKeyCount() == 0)
        #expect(thread.longestCycle < .milliseconds(5))
        #expect(thread.runCycle() == ActiveExpiry.idleInterval)
    }

    @Test func `a primary without a lease removes nothing`() {
        let thread = VirtualThread()
        thread.write(10)
        thread.pass(.seconds(1))
        thread.published.publishLease(until: .zero)
        #expect(thread.runCycle() == ActiveExpiry.interval)
        #expect(thread.keyspace.storedKeyCount() == 10)
        thread.published.publishLease(until: .distantFuture)
        _ = thread.runCycle()
        #expect(thread.keyspace.storedKeyCount() == 0)
    }

    @Test func `removals wait while the links have too much to send`() {
        let thread = VirtualThread()
        thread.write(10)
        thread.pass(.seconds(1))
        thread.published.effects.limitWrites(to: 0)
        #expect(thread.runCycle() == ActiveExpiry.pause)
        #expect(thread.keyspace.storedKeyCount() == 10)
        thread.published.effects.limitWrites(to: EffectProgress.unlimited)
        _ = thread.runCycle()
        #expect(thread.keyspace.storedKeyCount() == 0)
    }

    @Test func `removals need the room that deletions need`() {
        let thread = VirtualThread()
        thread.write(10)
        thread.pass(.seconds(1))
        for (admitsDeletions, left) in [(false, 10), (true, 0)] {
            thread.published.effects.admit(
                DiskAdmission(requestByteLimit: 0, admitsDeletions: admitsDeletions))
            #expect(thread.runCycle() == ActiveExpiry.interval)
            #expect(thread.keyspace.storedKeyCount() == left)
        }
    }

    @Test func `a node removes many keys of one slot without being asked for them`() async throws {
        try await withNode(configure: { $0.threads = 2 }) { node, client in
            let writes = (0..<20_000).map { "SET {t}\($0) v PX 10\r\n" }.joined()
            client.pour("CLIENT REPLY OFF\r\n" + writes + "CLIENT REPLY ON\r\n")
            try await client.expectReply(is: "+OK\r\n")
            try await client.wait { node.keyspace.storedKeyCount() == 0 }
        }
    }
}
