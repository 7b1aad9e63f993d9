/// Strings that must stay as they are: a reader copies them in pieces while clients go on, or a
/// unit may be undone.
///
/// A write puts the new value into another block, and the old block is freed when its last pin is
/// removed. `APPEND` may still use the slack. Under an undo pin alone a few bytes are overwritten
/// in place, and the old ones are kept here.
struct EntryPins {
    typealias ID = UInt64

    private struct Pin {
        let id: ID
        let entry: Entry
        /// Whether the entry has left its table.
        var isRemoved = false
    }

    /// Those of readers. Almost always empty, and never long.
    private var pins: [Pin] = [] { didSet { isEmpty = pins.isEmpty && undoPins.isEmpty } }
    private var undoPins: Set<UnsafeMutableRawPointer> = []
    private(set) var isEmpty = true
    /// Entries with an undo pin that have left their table.
    private var removed: Set<UnsafeMutableRawPointer> = []
    /// Where bytes were overwritten, and how many. The old bytes lie in `patchedBytes`.
    private var patches: [UnsafeMutableRawBufferPointer] = []
    private var patchedBytes: [UInt8] = []

    @inline(__always)
    func holds(_ entry: Entry) -> Bool {
        !isEmpty && (isRead(entry) || undoPins.contains(entry.base))
    }

    private func isRead(_ entry: Entry) -> Bool { pins.contains { $0.entry == entry } }

    /// Frees an entry that has left its table, now or with its last pin.
    @inline(__always)
    mutating func free(_ entry: Entry) {
        if holds(entry) { keep(removed: entry) } else { entry.free() }
    }

    @inline(never)
    private mutating func keep(removed entry: Entry) {
        guard !undoPins.contains(entry.base) else {
            removed.insert(entry.base)
            return
        }
        for index in pins.indices where pins[index].entry == entry { pins[index].isRemoved = true }
    }

    /// Frees the entries that only pins have kept.
    func freeRemoved() {
        var rest = self
        rest.removeUndoPins()
        for pin in pins { rest.remove(pin.id) }
    }

    // MARK: Readers

    /// The entry must be in a table.
    mutating func add(_ entry: Entry, as id: ID) { pins.append(Pin(id: id, entry: entry)) }

    /// Nil for an unknown pin. Pins end with the contents of their partition.
    func entry(of id: ID) -> Entry? { pins.first { $0.id == id }?.entry }

    /// Does nothing for an unknown pin.
    mutating func remove(_ id: ID) {
        guard let index = pins.firstIndex(where: { $0.id == id }) else { return }
        let pin = pins.remove(at: index)
        if pin.isRemoved, !holds(pin.entry) { pin.entry.free() }
    }

    // MARK: Undoing

    /// The entry must be in a table.
    mutating func addUndoPin(_ entry: Entry) {
        undoPins.insert(entry.base)
        isEmpty = false
    }

    /// Whether these bytes of a pinned entry may be overwritten in place. They are kept then.
    @inline(never)
    mutating func admitPatch(of entry: Entry, _ range: Range<Int>) -> Bool {
        guard !isRead(entry) else { return false }
        patches.append(.init(start: entry.valueBase + range.lowerBound, count: range.count))
        patchedBytes += entry.value[range]
        return true
    }

    /// Gives the entries with an undo pin their first bytes back.
    mutating func revertPatches() {
        while let target = patches.popLast() {
            target.copyBytes(from: patchedBytes.suffix(target.count))
            patchedBytes.removeLast(target.count)
        }
    }

    /// The entry returns to its table, so it is not freed with its undo pin.
    mutating func reclaim(_ entry: Entry) {
        let kept = removed.remove(entry.base)
        precondition(kept != nil, "an entry returns that no undo pin has kept")
    }

    mutating func removeUndoPins() {
        guard !undoPins.isEmpty else { return }
        undoPins = []
        patches = []
        patchedBytes = []
        isEmpty = pins.isEmpty
        for base in exchange(&removed, with: []) { free(Entry(base: base)) }
    }
}
