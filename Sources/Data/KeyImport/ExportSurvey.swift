package import EmberCluster

/// The result of a dry run of an export: what it would delete, and what would stop it.
package struct ExportSurvey: Hashable, Sendable {
    /// The primaries of the target.
    package var targets: [String] = []
    /// What would stop the export; empty if nothing is known to.
    package var blockers: [ImportError] = []
    /// The keys of the target in the databases that are copied.
    package var targetKeyCount = 0
    /// The function libraries of the target. Those of this cluster replace them all.
    package var targetLibraryCount = 0
    /// Keys of the target that this cluster lacks.
    package var deletedKeyCount = 0
    /// Keys of the target whose names this cluster has too.
    package var replacedKeyCount = 0
    /// Keys of the target that stay, because this cluster cannot store their type.
    package var keptKeyCount = 0
    /// Whether these three are estimates, because the target has too many keys to visit.
    package var isEstimate = false
    /// A clause if the target's `maxmemory` is below the memory that this cluster uses.
    package var memoryWarning: String?

    package init() {}

    /// Scales the counts of the keys that were visited to all keys of the target.
    package mutating func extrapolate() {
        isEstimate = true
        let seen = deletedKeyCount + replacedKeyCount + keptKeyCount
        guard seen > 0 else { return }
        let factor = Double(targetKeyCount) / Double(seen)
        for count in [\Self.deletedKeyCount, \.replacedKeyCount, \.keptKeyCount] {
            self[keyPath: count] = Int(Double(self[keyPath: count]) * factor)
        }
    }

    /// Compares what this cluster has with what the target can store.
    ///
    /// - Parameters:
    ///   - own: The reports of this cluster's primaries.
    ///   - primaries: Those of the target.
    package mutating func compare(
        _ own: [SourceReport], with target: ExportTarget, _ primaries: [SourceReport]
    ) {
        let highest = own.flatMap(\.databases).map(\.number).max() ?? 0
        if highest >= target.databaseCount ?? 1 {
            blockers.append(.cannotHold(.database(highest)))
        }
        if !target.storesExpiringFields, own.contains(where: \.hasExpiringFields) {
            blockers.append(.cannotHold(.expiringFields))
        }
        let need = own.reduce(0.0) { $0 + Double($1.usedByteCount) }
        let room = primaries.reduce(0.0) { $0 + Double($1.byteLimit) }
        guard primaries.allSatisfy({ $0.byteLimit > 0 }), room < need else { return }
        memoryWarning = """
            the keys may not fit, because this cluster uses \(Int(need)) bytes, and the target's \
            maxmemory is \(Int(room)) in total
            """
    }
}

extension ImportRoutes {
    /// The primary that serves a key; nil if its slot has no owner.
    package func address(of name: [UInt8], in database: Database?) -> ImportAddress? {
        owners[keySlot(name, in: database).index].map { nodes[$0].address }
    }
}
