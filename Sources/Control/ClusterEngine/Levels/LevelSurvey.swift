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
        let silent = Mutant.silenceTakenForUpgrade.isPlanted ? Int.max : 0
        return members.filter { $0.level ?? silent < level.number }
    }

    /// The highest level that every member knows; nil when some member did not answer.
    package var common: FeatureLevel? { levels.last { membersBelow($0).isEmpty } }
}

/// A node's knowledge about feature levels, beside the applied state.
struct LevelWatch: Sendable {
    struct Survey: Sendable {
        /// Of the question to every member.
        let request: UInt64
        let since: Instant
        let seen: Revision
        /// Calls that wait for the result.
        var callers: [CallID] = []
        /// The leader asks for itself.
        var isEngineChange = false
        var answers: [NodeID: Int] = [:]
    }

    /// The level in the identity file.
    var recorded: FeatureLevel
    /// Under way.
    var survey: Survey?
    /// When the leader asks next.
    var nextSurvey = Instant.zero
    /// Since when, by the leader's surveys, every member has known a higher level.
    var knownSince: Instant?

    /// How long members may take to answer.
    static let timeout = Duration.seconds(1)
    /// Pause between the leader's surveys.
    static let interval = Duration.seconds(60)

    init(recorded: FeatureLevel) { self.recorded = recorded }
}
