/// Entries that a reader copies in pieces, while clients go on.
///
/// The bytes of a pinned entry stay as they are. A write puts the new value into another block, and
/// the old block is freed when its last pin is removed. `APPEND` may still use the slack.
struct EntryPins {
    typealias ID = UInt64

    private struct Pin {
        let id: ID
        let entry: Entry
        /// Whether the entry has left its table.
        var isRemoved = false
    }

    /// Almost always empty, and never long.
    private var pins: [Pin] = []

    /// The entry must be in a table.
    mutating func add(_ entry: Entry, as id: ID) { pins.append(Pin(id: id, entry: entry)) }

    /// Nil for an unknown pin. Pins end with the contents of their partition.
    func entry(of id: ID) -> Entry? { pins.first { $0.id == id }?.entry }

    @inline(__always)
    func holds(_ entry: Entry) -> Bool { !pins.isEmpty && pins.contains { $0.entry == entry } }

    /// Frees an entry that has left its table, now or with its last pin.
    @inline(__always)
    mutating func free(_ entry: Entry) {
        guard holds(entry) else { return entry.free() }
        for index in pins.indices where pins[index].entry == entry { pins[index].isRemoved = true }
    }

    /// Does nothing for an unknown pin.
    mutating func remove(_ id: ID) {
        guard let index = pins.firstIndex(where: { $0.id == id }) else { return }
        let pin = pins.remove(at: index)
        if pin.isRemoved, !holds(pin.entry) { pin.entry.free() }
    }

    /// Frees the entries that only pins have kept.
    func freeRemoved() {
        var rest = self
        for pin in pins { rest.remove(pin.id) }
    }
}
