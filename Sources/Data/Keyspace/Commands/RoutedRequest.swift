package import EmberCluster
package import RESPCodec

/// The hash of the key at one position of a request, so that its lookup need not compute it again.
public struct HashedKey {
    /// 0 if no hash is known.
    @usableFromInline let position: UInt32
    @usableFromInline let hash: UInt32

    /// No hash is known.
    @inlinable
    public init() { self.init(0, at: 0) }

    @inlinable
    init(_ hash: UInt32, at position: Int) {
        self.position = UInt32(truncatingIfNeeded: position)
        self.hash = hash
    }
}

/// The results of prefetching a request that its execution needs too.
package struct RoutedRequest {
    /// A command on keys. The request has the right number of arguments for it.
    package let command: CommandID
    /// Of all its keys, if ``database`` is still selected at the execution.
    package let slot: HashSlot
    package let database: Database?
    package let firstKey: HashedKey
}

extension KeyPrefetch {
    /// Adds the first key of a request to the group.
    ///
    /// - Returns: Nil unless the request is a valid command on keys of one slot.
    package mutating func add(
        _ frame: CommandFrame, in database: Database?, by table: CommandTable, seed: HashSeed
    ) -> RoutedRequest? {
        guard let id = table.keyedCommand(of: frame) else { return nil }
        guard id.isKeyed else {
            // A script chooses its own commands, but they mostly begin with its first key.
            if case .slot(let slot) = table.routing(of: frame, for: id, in: database) {
                add(frame[CommandTable.firstKeyOfScript], in: slot, seed: seed)
            }
            return nil
        }
        let fixed = Int(table.facts[id.index].firstKey)
        let (routing, position) =
            fixed > 0
            ? (table.routing(of: frame, for: id, in: database), fixed)
            : table.search(frame, id, in: database)
        guard case .slot(let slot) = routing else { return nil }
        let key = HashedKey(add(frame[position], in: slot, seed: seed), at: position)
        return RoutedRequest(command: id, slot: slot, database: database, firstKey: key)
    }
}
