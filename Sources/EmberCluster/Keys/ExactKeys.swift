/// The names of the keys that a restore selects. They are compared byte for byte.
package struct ExactKeys: Hashable, Sendable {
    /// The limits are low, because the log and its snapshots keep the names with the job.
    package static let countLimit = 1_000
    /// The limit for all names together, in bytes.
    package static let byteLimit = 32 << 10

    private let members: Set<[UInt8]>

    /// A name that is repeated counts once.
    ///
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` for no names, or too many.
    package init(_ names: [[UInt8]]) throws(ClusterError) {
        members = Set(names)
        let byteCount = members.reduce(0) { $0 + $1.count }
        guard (1...Self.countLimit).contains(members.count), byteCount <= Self.byteLimit else {
            throw .invalidArgument(
                pointer: "/keys",
                message: """
                    must name 1 to \(Self.countLimit) keys with at most \(Self.byteLimit) bytes in \
                    total, but names \(members.count) with \(byteCount) bytes; to restore more \
                    keys, use several restores or a pattern
                    """)
        }
    }

    /// The names in ascending order.
    package var names: [[UInt8]] { members.sorted { $0.lexicographicallyPrecedes($1) } }

    /// The slots of the keys in a sharded cluster.
    package var slots: SlotSet { members.reduce(SlotSet()) { $0.union(SlotSet(keySlot($1))) } }

    package func contains(_ name: [UInt8]) -> Bool { members.contains(name) }
}

/// A key of an upload. The upload's dry run looks such keys up, to name some that it would replace.
package struct SampleKey: Hashable, Sendable {
    /// The maximum number of sample keys of one upload.
    package static let countLimit = ExactKeys.countLimit
    /// The limit for all their names together, in bytes.
    package static let byteLimit = 256 << 10

    package let name: [UInt8]
    /// Nil in a sharded cluster.
    package let database: Database?

    package init(_ name: [UInt8], in database: Database?) {
        self.name = name
        self.database = database
    }
}
