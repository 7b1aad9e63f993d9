import ArchiveKit
import EmberCluster
import KeyArchive
import Keyspace
import Testing

@Suite struct StoreFootprintTests {
    @Test(arguments: [1, 10, 120, 470, 1_000, 20_000], [false, true])
    func `strings take at least the estimated memory, and at most a tenth more`(
        length: Int, sharesSlot: Bool
    ) {
        let store = EmbeddedKeyspace<UnguardedPartitions>.makeEmpty()
        let empty = store.bytesUsed()
        let value = String(repeating: "x", count: length)
        var footprint = StoreFootprint()
        var estimate = 0
        for number in 0..<500 {
            let name = (sharesSlot ? "{a}" : "") + "key:\(number)"
            store.execute(["SET \(name) \(value)"], at: 0)
            estimate += StoreFootprint.byteCount(name: name.count, value: length, isString: true)
            estimate += footprint.addKey(to: keySlot(Array(name.utf8)))
        }
        #expect((estimate...estimate + estimate / 10).contains(store.bytesUsed() - empty))
    }
}
