import EmberCluster

/// Lists the keys of databases with `SCAN`, one step at a time.
///
/// A scan names every key that is there from its beginning to its end. A cursor holds only for one
/// process, so a scan that is interrupted begins again.
struct KeyScans: Sendable {
    struct Step: Sendable {
        /// Nil where only database 0 is copied.
        let database: Database?
        let request: [UInt8]
    }

    private struct Scan: Sendable {
        let database: Database?
        /// Only keys that hash to these slots are named.
        var slots: SlotSet
        var cursor = "0"
    }

    private var waiting: [Scan] = []
    private var current: Scan?
    private var isAsked = false

    /// No step is taken while so many names wait for their values. Higher: more memory.
    static let backlogLimit = 10_000

    /// Scans that have not ended.
    var backlog: Int { waiting.count + (current == nil ? 0 : 1) }

    /// Asks for a scan that begins after this call.
    mutating func add(_ database: Database?, slots: SlotSet = .all) {
        if let index = waiting.firstIndex(where: { $0.database == database }) {
            waiting[index].slots = waiting[index].slots.union(slots)
        } else {
            waiting.append(Scan(database: database, slots: slots))
        }
    }

    /// Nil if there is nothing to scan, or the last step has no answer yet.
    mutating func nextStep() -> Step? {
        if current == nil, !waiting.isEmpty { current = waiting.removeFirst() }
        guard let scan = current, !isAsked else { return nil }
        isAsked = true
        return Step(database: scan.database, request: request("SCAN", scan.cursor, "COUNT", "1000"))
    }

    /// Takes the reply to the last step.
    ///
    /// - Returns: Nil if it is no reply to `SCAN`. Nothing has changed then.
    mutating func take(_ reply: Reply) -> [KeyName]? {
        guard let scan = current, let (cursor, names) = reply.scanned else { return nil }
        isAsked = false
        current?.cursor = cursor
        if cursor == "0" { current = nil }
        let isWhole = scan.slots.count == HashSlot.count
        return names.filter { isWhole || scan.slots.contains(keySlot($0)) }
            .map { KeyName($0, in: scan.database) }
    }

    /// The last step gets no answer, or the next one goes to another process.
    mutating func restart() {
        current?.cursor = "0"
        isAsked = false
    }
}

extension Reply {
    /// The parts of a reply to `SCAN`; nil for any other reply.
    package var scanned: (cursor: String, names: [[UInt8]])? {
        guard case .list(let parts) = self, parts.count == 2, let cursor = parts[0].text,
            let names = parts[1].strings
        else { return nil }
        return (cursor, names)
    }
}
