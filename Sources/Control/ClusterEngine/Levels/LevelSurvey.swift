@_spi(Mutants) package import EmberCluster

/// The feature levels that the members' binaries have reported.
package struct LevelSurvey: Equatable, Sendable {
    package struct Member: Equatable, Sendable {
        package let node: NodeID
        /// The number of the highest ``FeatureLevel`` that its binary knows; nil if it did not
        /// answer.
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
    /// The applied index when the survey began. Members that joined later were not asked.
    package let seen: Revision

    package init(members: [Member], levels: [FeatureLevel], seen: Revision) {
        self.members = members
        self.levels = levels
        self.seen = seen
    }

    /// The members that prevent a raise to `level`, because their binary is too old or they did not
    /// answer.
    package func membersBelow(_ level: FeatureLevel) -> [Member] {
        var silent = 0
        if Mutant.silenceTakenForUpgrade.isPlanted { silent = .max }
        return members.filter { $0.level ?? silent < level.number }
    }

    /// The entry that takes the cluster to the level.
    package func command(raisingTo level: FeatureLevel) -> ClusterCommand {
        .raiseLevel(level, seen: seen, sharesEntries: level > .oldest)
    }
}
