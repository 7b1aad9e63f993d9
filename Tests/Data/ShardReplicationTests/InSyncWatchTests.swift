import EmberCluster
import Testing

@testable import ShardReplication

@Suite struct InSyncWatchTests {
    private static let first = InSyncMember(node: TestNode.id(1), boot: 1)
    private static let second = InSyncMember(node: TestNode.id(2), boot: 1)

    private func progress(
        _ member: InSyncMember, _ acknowledged: UInt64, lag: Int = 0, silence: Int = 0,
        isComplete: Bool = true, endWhenHeard: UInt64 = 0
    ) -> ReplicaProgress {
        ReplicaProgress(
            member: member, isComplete: isComplete, acknowledged: acknowledged,
            lag: .milliseconds(lag), silence: .milliseconds(silence),
            endWhenHeard: endWhenHeard)
    }

    private func time(_ milliseconds: Int) -> Instant {
        Instant.zero.advanced(by: .milliseconds(milliseconds))
    }

    @Test func `a new member has what clients know of before the log is asked to add it`() {
        var watch = InSyncWatch(.sync)
        watch.update([progress(Self.first, 90, lag: 600)], end: 100, at: time(0))
        #expect((watch.released, watch.awaited) == (100, []))
        // It is close, so writes wait for it from now on.
        watch.update([progress(Self.first, 95, lag: 10)], end: 110, at: time(300))
        #expect((watch.awaited, watch.takeRequest()) == ([Self.first], nil))
        // Clients may know of everything up to here.
        watch.update([progress(Self.first, 110, lag: 10)], end: 120, at: time(400))
        #expect((watch.released, watch.takeRequest()) == (110, nil))
        watch.update([progress(Self.first, 120, lag: 10)], end: 130, at: time(410))
        #expect((watch.released, watch.takeRequest()) == (120, [Self.first]))
        // It may be in the log already, so writes wait for it although it has gone.
        watch.update([], end: 130, at: time(420))
        watch.apply([])
        #expect((watch.released, watch.awaited, watch.takeRequest()) == (120, [Self.first], nil))
        watch.apply([Self.first])
        watch.answered(isDecided: true)
        watch.update([], end: 130, at: time(430))
        #expect((watch.released, watch.takeRequest()) == (120, nil))
        watch.update([], end: 130, at: time(580))
        #expect((watch.released, watch.takeRequest()) == (120, []))
        watch.apply([])
        watch.answered(isDecided: true)
        watch.update([], end: 130, at: time(590))
        #expect((watch.released, watch.takeRequest()) == (130, nil))
    }

    @Test func `an impaired member leaves when it holds a write up, and returns when it is well`() {
        var watch = InSyncWatch(.sync)
        watch.apply([Self.first])
        watch.impaired = [Self.first.node]
        watch.update([progress(Self.first, 50)], end: 50, at: time(0))
        #expect(watch.takeRequest() == nil)
        watch.update([progress(Self.first, 50, lag: 100)], end: 60, at: time(100))
        // Its write still waits, until the log has removed it.
        #expect((watch.takeRequest(), watch.released) == ([], 50))
        watch.apply([])
        watch.answered(isDecided: true)
        func isProposed(from start: Int) -> Bool {
            stride(from: start, to: start + 2_000, by: 100).contains { moment in
                watch.update([progress(Self.first, 60)], end: 60, at: time(moment))
                return watch.takeRequest() != nil
            }
        }
        #expect(!isProposed(from: 200))
        #expect((watch.awaited, watch.released) == ([], 60))
        watch.impaired = []
        #expect(isProposed(from: 3_000))
    }

    @Test func `an impaired member counts while writes need it`() {
        var watch = InSyncWatch(.sync)
        watch.needsReplica = true
        watch.impaired = [Self.first.node]
        let slow = progress(Self.first, 50, lag: 400)
        for moment in [0, 100] { watch.update([slow], end: 50, at: time(moment)) }
        #expect(watch.takeRequest() == [Self.first])
        watch.apply([Self.first])
        watch.answered(isDecided: true)
        watch.apply([Self.first, Self.second])
        // The healthy member is silent, so the impaired one is the last.
        var lonely = watch
        lonely.update([slow, progress(Self.second, 50, silence: 2_000)], end: 60, at: time(200))
        #expect(lonely.takeRequest() == [Self.first])
        // Beside a member that lags too much to join, it would come back at once, so it stays.
        var lagging = watch
        lagging.update([slow, progress(Self.second, 50, lag: 700)], end: 60, at: time(200))
        #expect(lagging.takeRequest() == nil)
        watch.update([slow, progress(Self.second, 60)], end: 60, at: time(200))
        #expect(watch.takeRequest() == [Self.second])
        watch.apply([Self.second])
        watch.answered(isDecided: true)
        // The healthy member fails long after. One entry replaces it, so no write is refused.
        let ready = progress(Self.first, 60)
        watch.update([ready, progress(Self.second, 60)], end: 60, at: time(20_000))
        #expect(watch.awaited == [Self.second])
        for moment in [20_100, 20_200, 20_300] { watch.update([ready], end: 60, at: time(moment)) }
        #expect(watch.takeRequest() == [Self.first])
    }

    @Test func `the last member stays for two seconds while another one is about to join`() {
        var watch = InSyncWatch(.sync)
        watch.needsReplica = true
        watch.apply([Self.first])
        watch.update([progress(Self.first, 50)], end: 50, at: time(0))
        let behind = progress(Self.second, 40, lag: 400)
        for moment in [100, 200, 1_000] {
            watch.update([behind], end: 60, at: time(moment))
            #expect(watch.takeRequest() == nil)
        }
        var relieved = watch
        relieved.update([progress(Self.second, 60)], end: 60, at: time(1_100))
        #expect(relieved.takeRequest() == [Self.second])
        watch.update([behind], end: 60, at: time(2_100))
        #expect(watch.takeRequest() == [])
    }

    @Test func `members that are all late get ten seconds while writes need one`() {
        func request(lags: [Int], needsReplica: Bool = true) -> [InSyncMember]? {
            var watch = InSyncWatch(.sync)
            watch.needsReplica = needsReplica
            watch.apply([Self.first, Self.second])
            let replicas = zip([Self.first, Self.second], lags).map {
                progress($0, 50, lag: $1, silence: $1)
            }
            watch.update(replicas, end: 60, at: time(20_000))
            return watch.takeRequest()
        }
        #expect(request(lags: [1_050, 950]) == nil)
        #expect(request(lags: [9_000, 9_000]) == nil)
        #expect(request(lags: [10_100, 10_100]) == [])
        #expect(request(lags: [1_050, 0]) == [Self.second])
        #expect(request(lags: [1_050, 1_050], needsReplica: false) == [])
    }

    @Test func `a member has a second for its first link to a new primary`() {
        var watch = InSyncWatch(.sync)
        watch.apply([Self.first])
        let left = stride(from: 0, to: 2_000, by: 100).first { moment in
            watch.update([], end: 50, at: time(moment))
            return watch.takeRequest() != nil
        }
        #expect(left == 1_000)
    }

    @Test func `a member that is expected to stop leaves as soon as its link ends`() {
        var watch = InSyncWatch(.sync)
        watch.apply([Self.first, Self.second])
        watch.stopping = [Self.first]
        // It still has time for its first link.
        watch.update([], end: 50, at: time(0))
        #expect(watch.takeRequest() == nil)
        watch.update([progress(Self.first, 50), progress(Self.second, 50)], end: 50, at: time(10))
        #expect(watch.takeRequest() == nil)
        watch.update([], end: 60, at: time(20))
        #expect(watch.takeRequest() == [Self.second])
        // Writes wait for it until the log has removed it.
        #expect(watch.awaited == [Self.first, Self.second])
    }

    @Test func `a frozen member gets no more time when its silent link ends`() {
        var watch = InSyncWatch(.async)
        watch.apply([Self.first])
        let left = stride(from: 0, to: 30_000, by: 100).first { moment in
            let links = moment < 10_000 ? [progress(Self.first, 50, silence: moment)] : []
            watch.update(links, end: 50, at: time(moment))
            return watch.takeRequest() != nil
        }
        #expect(left == 10_100)
    }

    @Test func `only a process that has just left waits before it joins`() {
        let restarted = InSyncMember(node: Self.first.node, boot: 2)
        for (member, moment, expected) in [
            (Self.first, 200, 500), (restarted, 200, 200), (Self.first, 11_000, 11_000),
        ] {
            var watch = InSyncWatch(.sync)
            watch.apply([Self.first])
            watch.update([progress(Self.first, 50, silence: 1_001)], end: 50, at: time(0))
            watch.apply([])
            watch.update([], end: 50, at: time(moment - 100))
            let joined = stride(from: moment, to: moment + 1_000, by: 100).first { moment in
                watch.update([progress(member, 50)], end: 50, at: time(moment))
                return watch.awaited == [member]
            }
            #expect(joined == expected)
        }
    }

    @Test func `writes wait for a silent member until the log has removed it`() {
        var watch = InSyncWatch(.sync)
        watch.apply([Self.first, Self.second])
        let second = progress(Self.second, 50)
        watch.update([progress(Self.first, 20, silence: 900), second], end: 50, at: time(0))
        #expect((watch.released, watch.takeRequest()) == (20, nil))
        watch.update([progress(Self.first, 20, silence: 1_001), second], end: 50, at: time(101))
        #expect((watch.released, watch.takeRequest()) == (20, [Self.second]))
        // Nobody knows what became of the request, so it is repeated.
        watch.answered(isDecided: false)
        #expect((watch.awaited, watch.takeRequest()) == ([Self.first, Self.second], [Self.second]))
        watch.apply([Self.second])
        watch.answered(isDecided: true)
        watch.update([progress(Self.first, 20, silence: 1_101), second], end: 50, at: time(201))
        #expect((watch.released, watch.takeRequest()) == (50, nil))
    }

    @Test func `a member that receives a large value stays`() {
        var watch = InSyncWatch(.sync)
        watch.apply([Self.first])
        let end: UInt64 = 100 << 20
        func check(lag: Int, silence: Int, at moment: Int) {
            let replica = progress(Self.first, 0, lag: lag, silence: silence, endWhenHeard: end)
            watch.update([replica], end: end, at: time(moment))
        }
        check(lag: 7_000, silence: 900, at: 0)
        #expect(watch.takeRequest() == nil)
        // It executes the value.
        check(lag: 7_000, silence: 5_000, at: 100)
        #expect(watch.takeRequest() == nil)
        check(lag: 7_500, silence: 900, at: 500)
        #expect(watch.takeRequest() == [])
    }

    @Test func `a member that works through a burst stays until it stalls`() {
        var watch = InSyncWatch(.sync)
        watch.apply([Self.first])
        let left = stride(from: 0, to: 9_000, by: 100).first { moment in
            let replica = progress(Self.first, UInt64(min(moment, 5_000)), lag: moment)
            watch.update([replica], end: 10_000, at: time(moment))
            return watch.takeRequest() != nil
        }
        #expect(left == 6_100)
    }

    @Test func `a stopped member leaves after a second, however much clients write meanwhile`() {
        var watch = InSyncWatch(.sync)
        watch.apply([Self.first])
        let replica = progress(Self.first, 90, lag: 1_001, silence: 1_001, endWhenHeard: 100)
        watch.update([replica], end: 100 << 20, at: time(0))
        #expect(watch.takeRequest() == [])
    }

    @Test func `a dead member holds a migration up for two seconds`() {
        for replicas in [[], [progress(Self.first, 50, silence: 2_100)]] {
            var watch = InSyncWatch(.async)
            watch.apply([Self.first])
            watch.update(replicas, end: 50, at: time(0))
            watch.update(replicas, end: 50, at: time(2_100))
            #expect(watch.takeRequest() == nil)
            watch.update(replicas, end: 50, isMoving: true, at: time(2_101))
            #expect(watch.takeRequest() == [])
        }
    }

    @Test func `a change that the log refuses is asked for less and less often`() {
        var watch = InSyncWatch(.async)
        var requests: [Int] = []
        for moment in stride(from: 0, to: 60_000, by: 10) {
            watch.update([progress(Self.first, 50)], end: 50, at: time(moment))
            guard watch.takeRequest() != nil else { continue }
            requests.append(moment)
            watch.answered(isDecided: true)
        }
        #expect((8...14).contains(requests.count), "\(requests)")
        // Another set is committed, so this one may be right now.
        watch.apply([Self.second])
        watch.update([progress(Self.first, 50)], end: 50, at: time(60_010))
        #expect(watch.takeRequest() != nil)
    }

    @Test func `another process of a member is another member`() {
        var watch = InSyncWatch(.sync)
        watch.apply([Self.first])
        let restarted = InSyncMember(node: Self.first.node, boot: 2)
        watch.update([progress(restarted, 50, lag: 600)], end: 60, at: time(0))
        watch.update([progress(restarted, 50, lag: 800)], end: 60, at: time(200))
        #expect((watch.released, watch.takeRequest()) == (0, []))
    }

    @Test func `a replica whose lag comes and goes does not join`() {
        var watch = InSyncWatch(.async)
        for step in 0..<100 {
            let lag = step % 9 == 0 ? 600 : 100
            watch.update([progress(Self.first, 1, lag: lag)], end: 50, at: time(step * 100))
            #expect(watch.takeRequest() == nil)
        }
    }

    @Test func `a member that comes back as another process takes its own place`() {
        var watch = InSyncWatch(.async)
        watch.apply([Self.first, Self.second])
        let restarted = InSyncMember(node: Self.first.node, boot: 2)
        let replicas = [progress(restarted, 50), progress(Self.second, 50)]
        watch.update(replicas, end: 50, at: time(0))
        #expect(watch.takeRequest() == nil)
        // Replies wait for it from the first of these updates on, and the second one lets it join.
        for moment in [1_000, 1_100] { watch.update(replicas, end: 50, at: time(moment)) }
        #expect(watch.takeRequest() == [restarted, Self.second])
    }
}
