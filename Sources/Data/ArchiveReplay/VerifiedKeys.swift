// A record of the spool has the keys of one batch. Each key is five numbers of eight bytes, its
// name and its payload. The numbers are the two lengths, the expiry time, the database, and twice
// the index of the chunk plus 1 for the last one. A database or a chunk that is absent is -1.

import EmberCluster
import KeyArchive
import RDBFormat

/// The result of a restore's verification, which the phase that writes reuses.
package final class VerifiedKeys {
    /// A slot of the archive that has needed more than the usual scratch memory.
    struct LargeSlot {
        let slot: HashSlot
        let peakByteCount: Int
        let finalByteCount: Int
    }

    /// In the order in which they must be replayed again if their keys are not on the disk.
    var largeSlots: [LargeSlot] = []
    private let slots: SlotSet
    private var spool: Spool?
    /// ``KeyBatch/finished`` of each record.
    private var finished: [SlotSet] = []

    init(of slots: SlotSet, in spool: Spool?) {
        self.slots = slots
        self.spool = spool
    }

    /// The slots of the cluster whose keys are on the disk.
    var spooledSlots: SlotSet { spool == nil ? SlotSet() : slots }
    var spooledByteCount: Int { spool?.byteCount ?? 0 }

    /// Frees the disk. The keys are replayed again when they are needed.
    package func discardSpool() {
        spool = nil
        finished = []
    }

    func append(_ batch: KeyBatch, byteLimit: Int) {
        guard let spool else { return }
        var record: [UInt8] = []
        record.reserveCapacity(batch.byteCount + 40 * batch.keys.count)
        for key in batch.keys {
            let chunk = key.chunk.map { 2 * $0.index + ($0.isLast ? 1 : 0) }
            record.append(littleEndian: Int64(key.name.count))
            record.append(littleEndian: Int64(key.payload?.count ?? 0))
            record.append(littleEndian: key.expiry)
            record.append(littleEndian: Int64(key.database?.slot.index ?? -1))
            record.append(littleEndian: Int64(chunk ?? -1))
            record += key.name
            record += key.payload ?? []
        }
        finished.append(batch.finished)
        if !spool.append(record, byteLimit: byteLimit) { discardSpool() }
    }

    /// Hands on the spooled keys of these slots.
    ///
    /// - Returns: Whether the receiver wants more.
    func read(
        _ targets: SlotSet, into receiver: ArchiveReader.Receiver
    ) async throws(ArchiveError) -> Bool {
        guard let spool, !targets.intersection(slots).isEmpty else { return true }
        let takesAll = slots.subtracting(targets).isEmpty
        for (index, finished) in finished.enumerated() {
            var batch = KeyBatch(finished: finished.intersection(targets))
            do {
                for key in try spool.record(at: index).withUnsafeBytes(Self.keys)
                where takesAll || targets.contains(key.slot) { batch.append(key) }
            } catch {
                discardSpool()
                throw error
            }
            if !batch.isEmpty, try await !receiver(batch) { return false }
        }
        return true
    }

    private static func keys(in record: UnsafeRawBufferPointer) -> [ImportedKey] {
        var position = 0
        func take(_ count: Int) -> UnsafeRawBufferPointer {
            defer { position += count }
            return UnsafeRawBufferPointer(rebasing: record[position..<position + count])
        }
        func number() -> Int { Int(Int64(littleEndian: take(8).loadUnaligned(as: Int64.self))) }
        var keys: [ImportedKey] = []
        while position < record.count {
            let nameCount = number()
            let payloadCount = number()
            let expiry = Int64(number())
            let database = number()
            let chunk = number()
            var key = ImportedKey(
                Array(take(nameCount)), payload: Array(take(payloadCount)), expiry: expiry)
            if database >= 0 { key.database = Database(database) }
            if chunk >= 0 { key.chunk = .init(index: chunk / 2, isLast: chunk % 2 == 1) }
            keys.append(key)
        }
        return keys
    }
}
