import EmberCluster

/// The queue of rumors to send. Each is sent a limited number of times (SWIM, 4.1).
///
/// The queue keeps one rumor for each pair of subject and accuser, because receivers count the
/// accusers, so one node's suspicion must not replace another's. Entries are ordered least sent
/// first, and newest first among equals.
struct RumorQueue: Sendable {
    private struct Entry: Sendable {
        let rumor: GossipRumor
        let byteCount: Int
        /// Rises with every addition; greater is newer.
        let number: UInt64
        var transmissions = 0

        func precedes(_ other: Entry) -> Bool {
            transmissions != other.transmissions
                ? transmissions < other.transmissions : number > other.number
        }
    }

    private var entries: [Entry] = []
    private var additions: UInt64 = 0
    private let countLimit: Int

    init(countLimit: Int) {
        self.countLimit = countLimit
    }

    var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }
    /// The queued rumors, least sent first.
    var rumors: [GossipRumor] { entries.map(\.rumor) }

    func contains(_ rumor: GossipRumor) -> Bool {
        entries.contains { $0.rumor == rumor }
    }

    /// Adds a rumor, replacing those that it supersedes. Returns how many rumors were dropped
    /// because the queue was full.
    mutating func add(_ rumor: GossipRumor) -> Int {
        let standing = rumor.standing
        entries.removeAll {
            $0.rumor.subject == rumor.subject
                && ($0.rumor.standing < standing || $0.rumor.accuser == rumor.accuser)
        }
        additions += 1
        insert([Entry(rumor: rumor, byteCount: rumor.byteCountMax, number: additions)])
        let surplus = max(0, entries.count - countLimit)
        entries.removeLast(surplus)
        return surplus
    }

    /// Returns the rumors that fit into `byteBudget`, and counts one transmission for each. A rumor
    /// that reaches `transmissionLimit` leaves the queue.
    mutating func take(
        byteBudget: Int, countMax: Int, transmissionLimit: Int, except excluded: GossipRumor?
    ) -> [GossipRumor] {
        var taken: [Entry] = []
        var bytesLeft = byteBudget
        // The entries before `kept` were skipped, and those in `kept..<next` were taken.
        var kept = 0
        var next = 0
        while next < entries.count, taken.count < countMax,
            bytesLeft >= GossipRumor.commonByteCount
        {
            if entries[next].byteCount <= bytesLeft, entries[next].rumor != excluded {
                bytesLeft -= entries[next].byteCount
                taken.append(entries[next])
            } else {
                entries.swapAt(kept, next)
                kept += 1
            }
            next += 1
        }
        guard !taken.isEmpty else { return [] }
        entries.removeSubrange(kept..<next)
        for index in taken.indices { taken[index].transmissions += 1 }
        insert(taken.prefix { $0.transmissions < transmissionLimit })
        return taken.map(\.rumor)
    }

    mutating func remove(about subject: NodeID) {
        entries.removeAll { $0.rumor.subject == subject }
    }

    mutating func remove(about subject: NodeID, olderThan standing: MemberStanding) {
        guard !entries.isEmpty else { return }
        entries.removeAll { $0.rumor.subject == subject && $0.rumor.standing < standing }
    }

    mutating func removeAll() {
        entries.removeAll()
    }

    /// Inserts entries that are in order. Those of one packet mostly stay neighbours, so a long
    /// queue is searched and moved once for all of them.
    private mutating func insert(_ sorted: ArraySlice<Entry>) {
        var rest = sorted
        while let first = rest.first {
            let position = entries.partitioningIndex { !$0.precedes(first) }
            let isLast = position == entries.count
            let count =
                1 + rest.dropFirst().prefix { isLast || $0.precedes(entries[position]) }.count
            entries.insert(contentsOf: rest.prefix(count), at: position)
            rest = rest.dropFirst(count)
        }
    }

    func checkInvariants() {
        precondition(entries.count <= countLimit, "\(entries.count) rumors of \(countLimit)")
        for (left, right) in zip(entries, entries.dropFirst()) {
            precondition(left.precedes(right), "\(left.rumor) before \(right.rumor)")
        }
        for (index, entry) in entries.enumerated() {
            let isUnique = !entries[..<index].contains {
                $0.rumor.subject == entry.rumor.subject && $0.rumor.accuser == entry.rumor.accuser
            }
            precondition(isUnique, "two rumors under the key of \(entry.rumor)")
        }
    }
}
