import EmberCluster
import Keyspace

/// Keys that are written before the faults, and that no client touches. The mistake that a restore
/// undoes has changed them as their names say.
enum SavedKeys: String, CaseIterable {
    case deleted = "saved:deleted"
    case changed = "saved:changed"
    case expiring = "saved:expiring"
    /// It is deleted.
    case list = "saved:list"
    /// It is changed, and does not match ``pattern``.
    case other

    static let pattern = Array("*}saved:*".utf8)

    /// One for each watched slot.
    func names(in keyspace: KeyspaceKind) -> [[UInt8]] {
        keyspace.watchedSlots.indices.map { DataClient.key(rawValue, at: $0, in: keyspace) }
    }

    /// The command that creates such a key, without the key.
    ///
    /// - Parameter isLarge: Whether a restore must write the list in pieces.
    func creation(isLarge: Bool) -> [String] {
        switch self {
        case .deleted, .changed, .other: ["SET", "first"]
        case .expiring: ["SET", "first", "PX", "86400000"]
        case .list:
            ["RPUSH"] + (0..<40).map { String(repeating: "\($0),", count: isLarge ? 1_500 : 1) }
        }
    }

    /// The command that changes it.
    var mistake: [String] {
        switch self {
        case .deleted, .list: ["DEL"]
        case .changed, .expiring, .other: ["SET", "second"]
        }
    }
}
