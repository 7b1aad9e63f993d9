package import EmberCluster
import KeyArchive
import Keyspace
package import RDBFormat

/// Some keys of a restore.
package struct KeyBatch: Sendable {
    /// Values or their chunks, with their absolute expiry times. Some may have expired since.
    package var keys: [ImportedKey] = []
    /// A value in chunks counts with its first one.
    package var keyCount = 0
    /// Of their names and values.
    package var byteCount = 0
    /// The slots whose last keys are in this batch, or in an earlier one.
    package var finished = SlotSet()

    /// Whether it has a chunk other than the first of its value.
    package var hasContinuation: Bool { keyCount < keys.count }
    var isEmpty: Bool { keys.isEmpty && finished.isEmpty }

    mutating func append(_ key: ImportedKey) {
        keys.append(key)
        if !key.isContinuation { keyCount += 1 }
        byteCount += key.byteCount
    }
}

/// Filters keys, and gathers them into batches.
final class BatchOutput {
    var batch = KeyBatch()
    private(set) var isWanted = true
    private var halves: OpenSlotFilter
    private var matcher = GlobMatcher()
    private let open: SlotSet
    private let mapping: KeyMapping
    private let targets: SlotSet
    private let pattern: [UInt8]?
    private let selection: ExactKeys?
    private let byteLimit: Int
    private let receiver: ArchiveReader.Receiver

    init(
        open: SlotSet, _ mapping: KeyMapping, to targets: SlotSet, _ pattern: [UInt8]?,
        _ selection: ExactKeys?, _ byteLimit: Int, _ receiver: @escaping ArchiveReader.Receiver
    ) {
        halves = OpenSlotFilter(open: open)
        self.open = open
        self.mapping = mapping
        self.targets = targets
        self.pattern = pattern
        self.selection = selection
        self.byteLimit = byteLimit
        self.receiver = receiver
    }

    func add(_ keys: [ImportedKey], of slot: HashSlot) async throws(ArchiveError) {
        for found in halves.filter(keys, of: slot) {
            guard let key = mapping.map(found),
                mapping.source == mapping.target || targets.contains(key.slot), matches(key.name)
            else { continue }
            guard key.payload != nil else {
                throw .refused(
                    """
                    a stream in slot \(slot) is too large for the node's free memory; use a larger \
                    node, or restore with a pattern that excludes its key
                    """)
            }
            batch.append(key)
        }
        guard !matcher.isExhausted else {
            throw .refused("the key pattern takes too long to match; use a shorter pattern")
        }
        if batch.byteCount >= byteLimit { try await flush() }
    }

    /// The source has no more keys of the slot. Across keyspaces that finishes no slot.
    func finish(_ slot: HashSlot, of source: RestoreSource) {
        guard mapping.source == mapping.target, source.isImport || !open.contains(slot) else {
            return
        }
        batch.finished.insert(slot)
    }

    func flush() async throws(ArchiveError) {
        let full = exchange(&batch, with: KeyBatch())
        guard isWanted, !full.isEmpty else { return }
        isWanted = try await receiver(full)
    }

    private func matches(_ name: [UInt8]) -> Bool {
        guard let pattern else { return selection?.contains(name) ?? true }
        return pattern.withUnsafeBytes { pattern in
            name.withUnsafeBytes { matcher.matches(pattern, $0) }
        }
    }
}
