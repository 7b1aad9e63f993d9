/// The versions of one stored format: those that a binary reads, and the one that it writes at each
/// feature level (see "Versions" in EmberCluster/DESIGN.md).
///
/// A writer asks ``version(at:)`` with the cluster's level, so it writes nothing that another
/// member, or its own former binary, cannot read.
package struct FormatVersions: Hashable, Sendable {
    private struct Step: Hashable {
        let level: Int
        let version: Int
    }

    /// The segments of the append-only log.
    package static let keyLog = FormatVersions(reading: 1, writing: 1)
    /// The objects of archives and backups. Build 5dd1be41 wrote version 2.
    package static let archive = FormatVersions(reading: 2, writing: 3)

    private let oldest: Int
    /// Ascending. The first one is for ``FeatureLevel/oldest``.
    private var steps: [Step]

    /// - Parameters:
    ///   - oldest: The lowest version that can be read.
    ///   - version: The version that is written at ``FeatureLevel/oldest``.
    private init(reading oldest: Int, writing version: Int) {
        self.oldest = oldest
        steps = [Step(level: FeatureLevel.oldest.number, version: version)]
    }

    /// The highest version that can be read.
    package var newest: Int { steps[steps.count - 1].version }

    /// These versions and the next one, which is written from this level on.
    package func adding(from level: FeatureLevel) -> FormatVersions {
        precondition(level.number > steps[steps.count - 1].level, "\(level) has a version already")
        var versions = self
        versions.steps.append(Step(level: level.number, version: newest + 1))
        return versions
    }

    /// The version to write in a cluster of this level.
    package func version(at level: FeatureLevel) -> Int {
        if Mutant.formatAboveLevel.isPlanted { return newest }
        return (steps.last { $0.level <= level.number } ?? steps[0]).version
    }

    package func canRead(_ version: Int) -> Bool { (oldest...newest).contains(version) }
}
