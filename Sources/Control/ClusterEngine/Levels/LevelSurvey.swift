@_spi(Mutants) package import EmberCluster

/// The feature levels that the members' binaries have reported.
package struct LevelSurvey: Equatable, Sendable {
    package struct Member: Equatable, Sendable {
        package let node: NodeID
        /// Number of the highest ``FeatureLevel`` that it knows; nil when it did not answer.
        package let level: Int?

        package init(node: NodeID, level: Int?) {
            self.node = node
            self.level = level
        }
    }

    /// Every member, in the order of ids.
    package let members: [Member]
    /// The levels that this node's binary knows, ascending.
    package let levels: [FeatureLevel]
    /// Index that was applied when the members were asked. Later members were not asked.
    package let seen: Revision

    package init(members: [Member], levels: [FeatureLevel], seen: Revision) {
        self.members = members
        self.levels = levels
        self.seen = seen
    }

    /// The members that keep the cluster below the level.
    package func membersBelow(_ level: FeatureLevel) -> [Member] {
        var silent = 0
        if Mutant.silenceTakenForUpgrade.isPlanted { silent = .max }
        return members.filter { $0.level ?? silent < level.number }
    }

    /// The entry that takes the cluster to the level.
    package func command(raisingTo level: FeatureLevel) -> ClusterCommand {
        .raiseLevel(level, seen: seen)
    }

    /// The highest level that every member knows; nil when some member did not answer.
    package var common: FeatureLevel? { levels.last { membersBelow($0).isEmpty } }
}

/// Decides when the leader surveys the members, and when it raises the level (DESIGN D14). A
/// parameter `delay` is ``EngineSettings/levelDelay``.
struct UpgradeController: Sendable {
    /// Pause between the leader's surveys.
    private static let interval = Duration.seconds(60)

    private var nextSurvey = Instant.zero
    /// Since when, by the leader's surveys, every member has known a higher level.
    private var knownSince: Instant?

    /// Whether the leader must begin a survey now.
    mutating func isSurveyDue(delay: Duration, at now: Instant) -> Bool {
        guard nextSurvey <= now else { return false }
        nextSurvey = now.advanced(by: min(Self.interval, delay / 4))
        return true
    }

    /// A survey has found a higher level that all members know.
    ///
    /// - Returns: Whether that has been so for the whole delay.
    mutating func higherLevelFound(delay: Duration, at now: Instant) -> Bool {
        let since = knownSince ?? now
        knownSince = since
        return since.advanced(by: delay) <= now
    }

    /// Some member does not know a higher level, or this node has only just become the leader.
    mutating func restartDelay() { knownSince = nil }
}
