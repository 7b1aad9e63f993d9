import EmberCluster
import Testing

@testable import ShardReplication

@Suite struct HistoryChainTests {
    private func history(_ since: Revision, boot: BootEpoch) -> History {
        History(
            shard: ShardID(high: 1, middle: 2, low: 3), since: since,
            boot: Boot(epoch: boot, nonce: 0))
    }

    @Test func `a primary that began without keys is not believed after its next restart`() {
        var histories = HistoryChain(history(8, boot: 2))
        #expect(histories.mayLackKeys(of: history(3, boot: 1)))
        histories.fork(to: history(12, boot: 3), at: 100)
        #expect(histories.mayLackKeys(of: history(3, boot: 1)))
    }

    @Test func `a primary with older keys is believed`() {
        var histories = HistoryChain(history(3, boot: 1))
        histories.fork(to: history(8, boot: 2), at: 100)
        // Another primary has led for a moment, and nobody else has heard of it.
        #expect(!histories.mayLackKeys(of: history(6, boot: 5)))
    }

    @Test func `many restarts do not change what a primary had at first`() {
        var histories = HistoryChain(history(8, boot: 2))
        for number in 0..<40 {
            histories.fork(to: history(Revision(10 + number), boot: 2), at: UInt64(number))
        }
        #expect(histories.former.count == HistoryChain.formerLimit)
        #expect(histories.mayLackKeys(of: history(3, boot: 1)))
        // A replica that was away for that long takes a copy.
        #expect(histories.commonEnd(with: history(11, boot: 2)) == nil)
        #expect(!histories.mayLackKeys(of: history(11, boot: 2)))
    }
}
