/// The keys that the walk of a ``SlotSnapshot`` skips, because clients have written them first.
///
/// A dictionary rehashes all its keys in one step, and a database may have millions. So the keys
/// are in 4,096 groups by their position in the walk. The walk frees one group after the other.
struct PassedKeys {
    enum Reason {
        case saved
        /// The key did not exist at the snapshot's moment.
        case new
    }

    /// No group is empty.
    private(set) var groups: [UInt32: [[UInt8]: Reason]] = [:]
    /// An estimate of their memory.
    private(set) var byteCount = 0

    private static func group(of entry: Entry) -> UInt32 { entry.hash.bitReversed >> 20 }
    private static func byteCount(of entry: Entry) -> Int { entry.keyCount + 64 }

    func reason(for entry: Entry) -> Reason? { groups[Self.group(of: entry)]?[Array(entry.key)] }

    /// The key must not be there yet.
    mutating func insert(_ entry: Entry, as reason: Reason) {
        groups[Self.group(of: entry), default: [:]][Array(entry.key)] = reason
        byteCount += Self.byteCount(of: entry)
    }

    /// - Returns: Whether the key was there.
    @discardableResult
    mutating func remove(_ entry: Entry) -> Bool {
        guard !groups.isEmpty else { return false }
        let group = Self.group(of: entry)
        guard groups[group]?.removeValue(forKey: Array(entry.key)) != nil else { return false }
        if groups[group]?.isEmpty == true { groups[group] = nil }
        byteCount -= Self.byteCount(of: entry)
        return true
    }
}
