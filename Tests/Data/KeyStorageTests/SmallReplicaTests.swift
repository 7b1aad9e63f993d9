import EmberCluster
import KeyStorage
import Keyspace
import ShardReplication
import Testing

@testable import Simulator

/// A replica with a disk of 8 MiB follows a primary that has no limit (see "What is on disk" in
/// KeyStorage/DESIGN.md).
@Suite final class SmallReplicaTests {
    private typealias Member = Replicator<UnguardedPartitions, UnguardedBacklog>

    private let primary: Member
    private let source: KeptStore
    private var replica: Member
    private var kept: KeptStore
    private var link: (replica: LinkID, primary: LinkID)?
    private var now = Instant(nanoseconds: 1_000_000_000)

    init() throws {
        let volume = SimVolume()
        volume.root.capacity = 8 << 20
        source = try KeptStore(SimVolume(), backlogByteLimit: 32 << 20)
        kept = try KeptStore(volume)
        primary = Self.member(1, source, .primary(isFollowed: true), at: now)
        replica = Self.member(2, kept, .replica(of: primary.node), at: now)
        try pass(5)
    }

    private static func member(
        _ number: UInt32, _ kept: KeptStore, _ role: ReplicationAssignment.Role, at now: Instant
    ) -> Member {
        let boot = Boot(epoch: 1, nonce: number)
        let member = Member(kept.store, node: NodeID(high: 0, middle: 0, low: number), boot: boot)
        member.follow(ReplicationAssignment(role, of: KeptStore.shard, since: 1, as: boot), at: now)
        return member
    }

    /// Lets so many tenths of a second pass. Each carries up to about a megabyte.
    private func pass(_ count: Int) throws {
        for _ in 0..<count {
            now = now.advanced(by: .milliseconds(100))
            for member in [primary, replica] { member.tick(at: now) }
            try kept.rewrite()
            for _ in 0..<10 { transfer() }
        }
    }

    private func transfer() {
        for effect in replica.takeActions() {
            if let link { primary.closed(link.primary, "closed", at: now) }
            link = nil
            if case .connect(let id, _) = effect { link = (id, primary.accept(at: now)) }
        }
        guard let link else { return }
        var up: [UInt8] = []
        var down: [UInt8] = []
        replica.write(link.replica, into: &up, limit: 100_000, at: now)
        primary.receive(up[...], on: link.primary, at: now)
        primary.write(link.primary, into: &down, limit: 100_000, at: now)
        replica.receive(down[...], on: link.replica, at: now)
        kept.writeJournal()
    }

    /// The primary gets 10 MB, in values of this size.
    private func outgrow(by size: Int) throws {
        source.send("SET", "{t0}first", "1")
        try pass(1)
        for number in 0..<10_000_000 / size {
            source.send("SET", "{t1}\(number)", String(repeating: "x", count: size))
        }
        try pass(20)
        #expect(replica.ended.contains { $0.end == .outgrown })
        #expect(try KeptStore(kept.volume.platter()).digest == kept.digest)
        #expect(kept.send("GET", "{t0}first") == "$1\r\n1\r\n")
    }

    @Test(arguments: [(50_000, false), (50_000, true), (10_000_000, false)])
    func `it keeps its files, and comes back when the keys fit`(size: Int, restarts: Bool) throws {
        try outgrow(by: size)
        if restarts {
            kept = try KeptStore(kept.volume)
            replica = Self.member(2, kept, .replica(of: primary.node), at: now)
        }
        source.send("FLUSHALL")
        source.send("SET", "{t2}last", String(repeating: "y", count: 2_000_000))
        try pass(40)
        #expect(primary.replicas.map(\.acknowledged) == [source.store.offset])
        #expect(try KeptStore(kept.volume.platter()).digest == source.digest)
        #expect(kept.setAside == [] && !kept.admission.refusesWrites)
    }

    @Test func `it goes on without a copy when its disk has grown`() throws {
        try outgrow(by: 50_000)
        kept.disk.capacity = 64 << 20
        try pass(40)
        #expect(kept.digest == source.digest)
        #expect(kept.store.copyCount == 1)
    }
}
