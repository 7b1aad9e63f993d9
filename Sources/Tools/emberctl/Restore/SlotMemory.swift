import EmberCluster
import KeyArchive
import KeyBackup
import RDBFormat

/// The memory that the keys of each slot will take, in bytes.
struct SlotMemory {
    private(set) var byteCounts = [UInt64](repeating: 0, count: HashSlot.count)
    /// Of the keys without an expiry time.
    private(set) var persistentByteCounts = [UInt64](repeating: 0, count: HashSlot.count)
    private(set) var hasDamagedValue = false
    private var values = ValueCheck()
    private var all = StoreFootprint()
    private var persistent = StoreFootprint()

    var total: UInt64 { byteCounts.reduce(0, +) }

    mutating func add(_ key: ImportedKey) {
        guard let value = values.storedByteCount(of: key) else {
            hasDamagedValue = true
            return
        }
        let slot = key.slot
        let isString = key.payload?.first == RDBType.string.rawValue
        let size = StoreFootprint.byteCount(name: key.name.count, value: value, isString: isString)
        byteCounts[slot.index] += UInt64(size + all.addKey(to: slot))
        guard key.expiry == 0 else { return }
        persistentByteCounts[slot.index] += UInt64(size + persistent.addKey(to: slot))
    }
}
