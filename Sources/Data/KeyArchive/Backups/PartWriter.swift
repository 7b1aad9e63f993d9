// A part of a backup is one object: the RDB records of its slots in ascending order, and then a
// `PartIndex`, which begins a new frame. An object cannot be truncated, so keys that no node has
// confirmed stay in it, and the index leaves them out.

package import EmberCluster
import KeyBackup
import WireCodec

/// Where the keys of each slot are in a part.
struct PartIndex: Hashable {
    struct Entry: Hashable {
        let slot: HashSlot
        var position = ObjectPosition()
        /// The size of the slot's records before compression.
        var byteCount = 0
        var keyCount = 0
        /// The shard's replication offset when the keys were read; 0 if it is not known.
        var offset: UInt64 = 0
    }

    /// The entries, ascending by slot. A slot without keys and without an offset has none.
    var entries: [Entry] = []
}

/// Writes one part of a backup (an object with the keys of some slots) from the stream of keys that
/// a node sends. The stream's format is in `StreamMark.swift`.
///
/// A node that saves its own keys and a client that fetches them both write through this.
package final class PartWriter {
    private let object: ObjectWriter
    private let slots: SlotSet
    private var part: BackupPart
    private var reader: StreamReader
    private var index = PartIndex()
    /// The node has confirmed that it has sent all keys of the slots below this number.
    private var confirmedEnd = 0

    /// - Parameters:
    ///   - part: The part to write, with its id, history, half, keyspace and revision set.
    ///   - slots: The slots that the node was asked for.
    package init(
        _ part: BackupPart, of slots: SlotSet, to folder: BackupFolder, in location: ArchiveLocation
    ) {
        object = ObjectWriter(folder.part(part.id), in: location)
        self.slots = slots
        self.part = part
        reader = StreamReader(of: slots, in: part.keyspace)
    }

    /// The size of the object so far.
    package var byteCount: Int { object.byteCount }
    /// The number of keys received so far, confirmed or not.
    package private(set) var keyCount = 0
    /// Whether the node has confirmed all slots.
    package var isWhole: Bool { reader.isWhole }

    /// The slots for which the node has confirmed that it has sent all keys.
    package var confirmed: SlotSet {
        slots.intersection(SlotSet([SlotRange(start: 0, end: confirmedEnd - 1)].compactMap(\.self)))
    }

    /// Takes the next bytes of the stream. Call ``upload()`` after each megabyte or so.
    ///
    /// - Throws: ``ArchiveError/interrupted(_:)`` if the bytes are malformed. The confirmed slots
    ///   are still valid.
    package func receive(_ bytes: UnsafeRawBufferPointer) throws(ArchiveError) {
        var reader = reader
        do { try reader.read(bytes, handle: take) } catch { throw .interrupted("\(error)") }
        self.reader = reader
    }

    /// Uploads the buffered bytes that fill whole parts of the multipart upload. After an error,
    /// call ``abort()``.
    package func upload() async throws(ArchiveError) { try await object.upload() }

    /// Ends the object, whether the stream is whole or not. After an error, call ``abort()``.
    ///
    /// - Returns: The finished part. If no slot is confirmed, nothing is stored and the result is
    ///   nil.
    package func finish() async throws(ArchiveError) -> BackupPart? {
        part.slots = confirmed
        guard !part.slots.isEmpty else {
            await abort()
            return nil
        }
        index.entries.removeAll { $0.slot.index >= confirmedEnd }
        part.keyCount = index.entries.reduce(0) { $0 + $1.keyCount }
        part.offset = index.entries.map(\.offset).max() ?? 0
        object.endFrame()
        part.indexPosition = object.byteCount
        object.append(index.wireBytes)
        try await object.finish()
        part.byteCount = object.byteCount
        return part
    }

    package func abort() async { await object.abort() }

    private func take(_ event: StreamReader.Event) {
        switch event {
        case .keys(let slot, let count):
            index.entries[entry(of: slot)].keyCount += count
            keyCount += count
        case .offset(let offset, let slot): index.entries[entry(of: slot)].offset = offset
        case .records(let records):
            object.append(records)
            index.entries[index.entries.count - 1].byteCount += records.count
        case .checkpoint(let end): confirmedEnd = end
        }
    }

    private func entry(of number: Int) -> Int {
        if index.entries.last?.slot.index != number, let slot = HashSlot(number) {
            index.entries.append(PartIndex.Entry(slot: slot, position: object.position))
        }
        return index.entries.count - 1
    }
}
