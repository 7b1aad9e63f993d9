// The feature level of the cluster (see "Versions" in EmberCluster/DESIGN.md). The log has it, and
// only an operator raises it. This file finds out whether that is possible, and keeps older
// binaries out.
//
// Each bus connection states the highest level that the sender's binary knows (`PeerIdentity`). So
// a survey asks every member a question that all versions can answer, and reads the level from the
// connection on which the answer arrives.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    private static let surveyTimeout = Duration.seconds(1)

    /// Writes the feature level to the identity file when it has risen. Call this after each entry,
    /// and periodically, because a snapshot can raise the level too.
    mutating func recordLevel() {
        let level = state.featureLevel
        // Stop if this binary is too old for the cluster's level, because it may not understand the
        // following log entries.
        if level > settings.highestLevel { return leave(over: level) }
        // The level is only known once the log's first entry is applied, so skip an empty state.
        guard !state.nodes.isEmpty, local.level.map({ level > $0 }) ?? true else { return }
        local.record(level)
        outbox.add(.record(local.stored))
    }

    /// Ends the process, because its binary does not know the level.
    private mutating func leave(over level: FeatureLevel) {
        guard !local.hasLeft else { return }
        local.leave()
        outbox.log(.levelUnknown(level))
    }

    // MARK: Surveys

    /// Asks every member for the highest level that its binary knows.
    mutating func beginSurvey(for caller: CallID, at now: Instant) {
        let id = local.nextRequestID()
        for node in state.nodes where node.id != local.id {
            outbox.ask(.standing, as: id, to: node.address)
        }
        gather.begin(
            Gather.Round(
                id: id, tally: .levels(seen: applied.rawValue),
                awaited: Set(state.nodes.map { .member($0.id) } + [.member(local.id)]),
                callers: [caller], begunAt: now, timeout: Self.surveyTimeout))
        clock.wake(by: now.advanced(by: Self.surveyTimeout))
        gathered(.level(peerIdentity), to: id, from: local.id, at: now)
    }

    /// Builds the result of a survey from the feature levels that the nodes have reported. Only
    /// current members are listed.
    func survey(of levels: [NodeID: Int], seen: Revision) -> LevelSurvey {
        let members = state.nodes.map { LevelSurvey.Member(node: $0.id, level: levels[$0.id]) }
        return LevelSurvey(members: members, levels: settings.featureLevels, seen: seen)
    }

    // MARK: Joining

    /// Why a node with an older binary cannot join; nil when its binary is new enough.
    func levelRefusal(of joiner: PeerIdentity) -> JoinRefusal? {
        joiner.level < state.featureLevel.number
            ? .version(UInt8(clamping: state.featureLevel.number)) : nil
    }
}

extension NodeAdmission {
    /// Returns a copy that records the highest feature level of the joining node's binary.
    func by(_ joiner: PeerIdentity) -> NodeAdmission {
        var admission = self
        admission.level = joiner.level
        return admission
    }
}
