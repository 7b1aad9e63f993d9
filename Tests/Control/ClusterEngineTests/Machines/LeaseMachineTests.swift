@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

struct LeaseMachineTests {
    private let settings = EngineSettings()
    private let node = NodeID(high: 1, middle: 1, low: 1)
    private let start = Instant(nanoseconds: 1_000_000_000)

    private var length: Duration { settings.leaseLength }
    private var held: Duration { settings.drift.shortened(length) }
    private var awaited: Duration { settings.drift.lengthened(length) }

    private var shard: Shard {
        Shard(id: ShardID(ofFirstPrimary: node), primary: node, configEpoch: 5, revision: 5)
    }

    private func after(_ milliseconds: Int64) -> Instant {
        start.advanced(by: .milliseconds(milliseconds))
    }

    // MARK: Holder

    @Test func `a lease counts from when its request was sent`() {
        var holder = LeaseHolder(settings: settings)
        let key = LeaseKey(of: shard, boot: 1)
        holder.requested(key, as: 1, at: start)
        let isKnown = holder.granted(1, for: key, lasting: length, at: after(400))
        #expect(isKnown)
        #expect(holder.deadline(for: key) == start.advanced(by: held))
        holder.checkInvariants()
    }

    @Test(arguments: [900, 1_200, 1_500, 6_000])
    func `a renewal leaves more of a lease than the longest election timeout`(length: Int) {
        var settings = settings
        settings.leaseLength = .milliseconds(length)
        var holder = LeaseHolder(settings: settings)
        holder.requested(LeaseKey(of: shard, boot: 1), as: 1, at: start)
        let elected = holder.nextRequest.advanced(by: settings.raft.electionTimeout * 2)
        #expect(elected < start.advanced(by: settings.drift.shortened(settings.leaseLength)))
    }

    @Test func `an answer to an older request does not shorten a lease`() {
        var holder = LeaseHolder(settings: settings)
        let key = LeaseKey(of: shard, boot: 1)
        holder.requested(key, as: 1, at: start)
        holder.requested(key, as: 2, at: after(300))
        let isLaterKnown = holder.granted(2, for: key, lasting: length, at: after(310))
        #expect(isLaterKnown)
        let isEarlierKnown = holder.granted(1, for: key, lasting: length, at: after(320))
        #expect(!isEarlierKnown)
        #expect(holder.deadline(for: key) == after(300).advanced(by: held))
    }

    @Test func `a demoted primary has no lease at once, and its old one does not come back`() {
        var holder = LeaseHolder(settings: settings)
        let key = LeaseKey(of: shard, boot: 1)
        holder.requested(key, as: 1, at: start)
        let isGranted = holder.granted(1, for: key, lasting: length, at: after(1))
        #expect(isGranted)
        #expect(holder.deadline(for: nil) == .zero)
        var again = shard
        again.primarySince += 2
        let promoted = LeaseKey(of: again, boot: 1)
        #expect(holder.deadline(for: promoted) == .zero)
        #expect(holder.isRequestDue(for: promoted, at: after(100)))
    }

    @Test func `the answer to a request for another lease is worth nothing`() {
        var holder = LeaseHolder(settings: settings)
        let former = LeaseKey(of: shard, boot: 1)
        holder.requested(former, as: 1, at: start)
        var promoted = shard
        promoted.primarySince += 1
        let key = LeaseKey(of: promoted, boot: 1)
        let isKnown = holder.granted(1, for: key, lasting: length, at: after(5))
        #expect(isKnown)
        #expect(holder.deadline(for: key) == .zero)
        #expect(holder.deadline(for: former) == .zero)
    }

    @Test func `a lease outlasts the entry that names its process`() {
        var holder = LeaseHolder(settings: settings)
        let unnamed = LeaseKey(of: shard, boot: 1)
        holder.requested(unnamed, as: 1, at: start)
        let isGranted = holder.granted(1, for: unnamed, lasting: length, at: after(5))
        #expect(isGranted)
        holder.requested(unnamed, as: 2, at: after(10))
        var named = shard
        named.primarySince += 1
        let key = LeaseKey(of: named, boot: 1)
        holder.named(as: key)
        #expect(holder.deadline(for: key) == start.advanced(by: held))
        let isRenewed = holder.granted(2, for: key, lasting: length, at: after(15))
        #expect(isRenewed)
        #expect(holder.deadline(for: key) == after(10).advanced(by: held))
        // What another process had is not this one's.
        holder.named(as: LeaseKey(of: shard, boot: 2))
        #expect(holder.deadline(for: LeaseKey(of: shard, boot: 2)) == .zero)
    }

    @Test func `a lease that was given back does not return with a late answer`() {
        var holder = LeaseHolder(settings: settings)
        let key = LeaseKey(of: shard, boot: 1)
        holder.requested(key, as: 1, at: start)
        holder.release()
        let isKnown = holder.granted(1, for: key, lasting: length, at: after(5))
        #expect(!isKnown)
        #expect(holder.deadline(for: key) == .zero)
    }

    @Test(arguments: [(6_000, 600), (6_001, 599), (6_575, 25), (5_999, 601), (-100, 100)])
    func `primaries renew at the same time of the wall clock`(wallClock: Int64, pause: Int64) {
        var holder = LeaseHolder(settings: settings)
        holder.requested(LeaseKey(of: shard, boot: 1), as: 1, at: start, wallClock: wallClock)
        #expect(holder.nextRequest == after(pause))
    }

    // MARK: Granter

    private func request(_ id: UInt64) -> LeaseGranter.Request {
        LeaseGranter.Request(
            id: id, key: LeaseKey(of: shard, boot: 1),
            lease: LeaseRequest(shard: shard.id, epoch: shard.epoch, place: .unknown, applied: 5),
            peer: nil, length: length)
    }

    @Test func `a new leader waits until its predecessor's leases have ended`() {
        var granter = LeaseGranter(settings: settings, leadsSince: start)
        granter.inherit(length)
        #expect(granter.latestEnd(of: shard.id) == start.advanced(by: awaited))
        let mustBegin = granter.add(request(1), at: after(200))
        #expect(mustBegin)
        #expect(granter.latestEnd(of: shard.id) == after(200).advanced(by: awaited))
    }

    @Test func `a renewal does not wait for heartbeats that are too slow for its lease`() {
        var settings = settings
        settings.raft.heartbeatInterval = .seconds(1)
        var granter = LeaseGranter(settings: settings, leadsSince: start)
        _ = granter.add(request(1), at: after(1))
        granter.granted(request(1).key)
        _ = granter.add(request(2), at: after(2))
        #expect(!granter.canWait)
    }

    @Test func `the granter counts longer than the holder, whatever the message took`() {
        #expect(held < settings.leaseLength)
        #expect(settings.leaseLength < awaited)
    }

    @Test func `a request that comes during a round waits for the next one`() {
        var granter = LeaseGranter(settings: settings, leadsSince: start)
        let mustBegin = granter.add(request(1), at: after(1))
        #expect(mustBegin)
        granter.began(ReadToken(1))
        let mustBeginAnother = granter.add(request(2), at: after(2))
        #expect(!mustBeginAnother)
        let first = granter.endRound().map(\.id)
        #expect(first == [1])
        #expect(granter.needsRound)
        granter.began(ReadToken(2))
        let second = granter.endRound().map(\.id)
        #expect(second == [2])
        #expect(!granter.needsRound)
        granter.checkInvariants(applied: .zero)
    }

    @Test func `a primary without a lease does not wait for the next heartbeat`() {
        var granter = LeaseGranter(settings: settings, leadsSince: start)
        let key = LeaseKey(of: shard, boot: 1)
        _ = granter.add(request(1), at: after(1))
        #expect(!granter.canWait)
        granter.granted(key)
        _ = granter.add(request(2), at: after(2))
        #expect(granter.canWait, "it renews its lease")
        granter.began(ReadToken(1))
        let next = LeaseGranter.Request(
            id: 3, key: LeaseKey(of: shard, boot: 2), lease: request(3).lease, peer: nil,
            length: length)
        _ = granter.add(next, at: after(3))
        #expect(!granter.canWait, "the round that is under way must end soon")
    }

    @Test func `a request waits until the leader has applied as much as its sender`() {
        var granter = LeaseGranter(settings: settings, leadsSince: start)
        let peer = PeerIdentity(
            node: node, cluster: ClusterID(high: 3, middle: 3, low: 3), boot: 1, address: .none)
        granter.keepEarly(request(1).lease, as: 1, by: peer)
        granter.keepEarly(request(2).lease, as: 2, by: peer)
        #expect(granter.takeEarly(appliedThrough: LogIndex(4)).isEmpty)
        #expect(granter.takeEarly(appliedThrough: LogIndex(5)).map(\.id) == [2])
        #expect(granter.takeEarly(appliedThrough: LogIndex(6)).isEmpty)
    }

    @Test func `a lease is not renewed from the append of an entry that ends it`() {
        var granter = LeaseGranter(settings: settings, leadsSince: start)
        let key = LeaseKey(of: shard, boot: 1)
        granter.appended(ending: key, at: LogIndex(7))
        granter.applied(through: LogIndex(6))
        #expect(granter.isEnding(key))
        #expect(!granter.isEnding(LeaseKey(of: shard, boot: 2)), "the next process has its own")
        granter.applied(through: LogIndex(7))
        #expect(!granter.isEnding(key), "the entry has changed the shard, or nothing")
    }

    @Test func `only entries that take the lease from a primary end one`() {
        let own = ClusterNode.primary(
            node, at: NodeAddress(host: "h", respPort: 1, httpPort: 2, busPort: 3))
        let state = ClusterState.singleNode(own)
        let next = NodeProcess(id: node, boot: 2, place: .unknown)
        let former = state.leaseKey(of: node, boot: 1)
        #expect(former != nil)
        #expect(state.leaseEnded(by: .admitProcess(next, after: 1)) == former)
        #expect(state.leaseEnded(by: .admitProcess(next, after: 2)) == nil)
        #expect(state.leaseEnded(by: .removeNode(node)) != nil)
        #expect(state.leaseEnded(by: .bumpEpoch(own.shard)) == nil)
        #expect(state.leaseEnded(by: .unassignSlots(SlotSet(), from: nil)) == nil)
    }

    @Test func `a stream's trail shows where it was some time ago`() {
        var trail = StreamTrail()
        #expect(trail.offset(before: .zero) == 0)
        for second in 1...60 as ClosedRange<Int64> {
            trail.note(
                UInt64(second * 100), at: Instant(nanoseconds: second * 1_000_000_000),
                keeping: .seconds(10))
        }
        #expect(trail.offset(before: .seconds(10)) == 5_000)
        #expect(trail.offset(before: .seconds(1)) == 5_900)
        #expect(trail.offset(before: .seconds(30)) == 0)
    }
}
