package import ClusterEngine
package import EmberCluster

/// The cluster's feature level, which decides the data formats that members may write, and the
/// members that keep it from rising (see "Versions" in EmberCluster/DESIGN.md).
package struct LevelStatus: Sendable {
    package let level: FeatureLevel
    /// The highest level that this node's binary knows, if the cluster can still rise.
    package let next: FeatureLevel?
    /// The members whose binaries do not know ``next``, or that did not answer.
    package let heldBackBy: [LevelSurvey.Member]
}

extension ClusterService {
    /// Asks every member which feature levels its binary supports. This takes up to a second when
    /// some do not answer.
    package func levelStatus() async throws(ClusterError) -> LevelStatus {
        let view = await stableView()
        guard view.remembered == nil else { throw .noLeader }
        let level = view.state.featureLevel
        let survey = try await surveyLevels()
        let next = survey.levels.last.flatMap { $0 > level ? $0 : nil }
        return LevelStatus(
            level: level, next: next, heldBackBy: next.map(survey.membersBelow) ?? [])
    }

    /// Raises the cluster's feature level to `number`. Afterwards no member can be downgraded to a
    /// binary that does not support that level.
    ///
    /// - Parameter durability: The operator's choice for an `async` cluster that reaches level 8:
    ///   `sync` gives it the settings of a new cluster, and `async` keeps its settings.
    /// - Throws: ``ClusterError/blocked(_:)`` with a blocker for each member that holds it back.
    ///   ``ClusterError/invalidArgument(pointer:message:)`` for a level that this node does not
    ///   know or that the cluster has left behind, and for a missing choice.
    package func raiseLevel(
        to number: Int, durability: ClusterSettings.Durability?
    ) async throws(ClusterError) -> PlannedChange<LevelStatus> {
        if receipt != nil { return .unchanged(try await levelStatus()) }
        let state = try await stableState()
        var plan = ChangePlan(revision: state.revision)
        let choice = try Self.entry(choosing: durability, atLevel: number, in: state)
        guard state.featureLevel.number != number else {
            // The level and the choice are two entries. A repeated request adds the second one.
            guard let choice else { return PlannedChange(plan: { _ in plan }, commit: levelStatus) }
            return entry(choice).then { _ throws(ClusterError) in try await levelStatus() }
        }
        let survey = try await surveyLevels()
        let level = try Self.level(number, after: state.featureLevel, in: survey)
        plan.steps = [.raiseLevel(state.id)]
        if let choice { plan.steps.append(.change(ChangeSummary(choice, in: state.id))) }
        let blockers = survey.membersBelow(level).map { member in
            Blocker(
                code: .olderRelease, subject: "node:\(member.node)",
                message: Self.reason(of: member, level, state))
        }
        if !blockers.isEmpty { plan.blockers = [.blocked(blockers)] }
        let needsChoice = state.featureLevel == .seventh && state.settings.durability == .async
        if blockers.isEmpty, needsChoice, durability == nil { throw .missingDurability }
        return PlannedChange(plan: { _ in plan }) { () throws(ClusterError) in
            if let refusal = plan.blockers.first { throw refusal }
            if let choice, let key = context?.key {
                // The key goes with the last entry, so that a retry completes a half-made change.
                try await with(ChangeContext(condition: context?.condition))
                    .commit(survey.command(raisingTo: level))
                try await with(ChangeContext(key: key)).commit(choice)
            } else {
                try await commit(survey.command(raisingTo: level))
                if let choice { try await commit(choice) }
            }
            return try await levelStatus()
        }
    }

    /// The entry that makes the cluster `sync`; nil if the choice leaves its settings as they are.
    private static func entry(
        choosing durability: ClusterSettings.Durability?, atLevel number: Int,
        in state: ClusterState
    ) throws(ClusterError) -> ClusterCommand? {
        guard let durability, durability != state.settings.durability else { return nil }
        guard durability == .sync else {
            throw .invalidArgument(
                pointer: "/durability",
                message: """
                    the cluster has sync durability, and raising the feature level never lowers \
                    it; use 'emberctl config set' (PATCH /v1/cluster/config) for that
                    """)
        }
        guard number != FeatureLevel.seventh.number else { throw .needs(.eighth) }
        return .configure(SettingsChange(founding: .sync))
    }

    private static func level(
        _ number: Int, after present: FeatureLevel, in survey: LevelSurvey
    ) throws(ClusterError) -> FeatureLevel {
        guard let level = survey.levels.first(where: { $0.number == number }) else {
            let known = survey.levels.map { "\($0.number)" }.joined(separator: ", ")
            throw .invalidArgument(
                pointer: "/level",
                message: "unknown feature level \(number) (supported by this node: \(known))")
        }
        guard level > present else {
            throw .unsupported(
                """
                the cluster is at feature level \(present.number), and the feature level cannot \
                be lowered
                """)
        }
        return level
    }

    private func surveyLevels() async throws(ClusterError) -> LevelSurvey {
        guard case .levels(let survey) = try await control.call(.surveyLevels) else {
            throw .internal(
                """
                unexpected response while checking the nodes' feature levels; please report this \
                bug
                """)
        }
        return survey
    }

    private static func reason(
        of member: LevelSurvey.Member, _ level: FeatureLevel, _ state: ClusterState
    ) -> String {
        let address = state.address(of: member.node) ?? "an unknown address"
        guard member.level != nil else {
            return
                "the node at \(address) is not responding; start it, or remove it from the cluster"
        }
        return """
            the node at \(address) runs an older version; upgrade it to ember-node \
            \(level.release) or later
            """
    }
}

extension ClusterError {
    fileprivate static let missingDurability = ClusterError.invalidArgument(
        pointer: "/durability",
        message: """
            the cluster has async durability, which can lose acknowledged writes, and new clusters \
            have sync; choose 'sync' to make writes wait for disks and replicas, or 'async' to \
            keep the cluster as it is
            """)
}
