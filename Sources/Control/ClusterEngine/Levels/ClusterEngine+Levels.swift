// The feature level of the cluster (DESIGN D14). The log has it; this file lets it rise, and keeps
// older binaries out.
//
// Each stream says which level the speaker's binary knows (`BusStreamReader`). So a survey asks
// every member a question that all versions answer, and reads the level from the stream of each
// answer.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Records the level when it has risen. To be called after each entry, and now and then for
    /// snapshots.
    mutating func recordLevel() {
        let level = state.featureLevel
        // This node may not understand what follows in the log.
        if level > settings.highestLevel { return leave(over: level) }
        guard level >= .oldest else {
            // Lower levels are harmless in the past of a cluster, where they only refused entries.
            let isMember = state.nodes[local.id]?.raftID == local.raftID.rawValue
            if isMember, levels.recorded == nil { leave(over: level) }
            return
        }
        // The first entry names the level.
        guard !state.nodes.isEmpty, levels.recorded.map({ level > $0 }) ?? true else { return }
        levels.record(level)
        outbox.add(.record(local.stored(at: level)))
    }

    /// Ends the process, because its binary does not know the level.
    mutating func leave(over level: FeatureLevel) {
        guard !local.hasLeft else { return }
        local.leave()
        outbox.log(.levelUnknown(level))
    }

    // MARK: Surveys

    /// The leader asks now and then, as long as its binary knows a higher level.
    mutating func watchLevels(at now: Instant) {
        guard state.featureLevel < settings.highestLevel else { return }
        if levels.isSurveyDue(delay: settings.levelDelay, at: now) { beginSurvey(at: now) }
    }

    mutating func beginSurvey(at now: Instant) {
        let id = local.nextRequestID()
        levels.begin(as: id, seen: applied.rawValue, at: now)
        for node in state.nodes where node.id != local.id {
            outbox.ask(.standing, as: id, to: node.address)
        }
        clock.wake(by: levels.deadline)
        surveyAnswered(id, by: peerIdentity, at: now)
    }

    /// A member has answered a question about its standing, perhaps that of the survey.
    mutating func surveyAnswered(_ id: UInt64, by peer: PeerIdentity, at now: Instant) {
        if levels.answered(id, by: peer, among: state.nodes) { endSurvey(at: now) }
    }

    /// Answers the callers. After a survey of its own, the leader may raise the level.
    mutating func endSurvey(mayRaise: Bool = true, at now: Instant) {
        guard let ended = levels.end(among: state.nodes, known: settings.featureLevels) else {
            return
        }
        for caller in ended.callers { outbox.answer(caller, .success(.levels(ended.result))) }
        guard ended.isPeriodic, mayRaise else { return }
        guard raft.isLeader, let level = ended.result.common, level > state.featureLevel else {
            return levels.restartDelay()
        }
        guard levels.higherLevelFound(delay: settings.levelDelay, at: now) else { return }
        proposeInternally(ended.result.command(raisingTo: level), at: now)
    }

    // MARK: Joining

    /// Why a node with an older binary cannot join; nil when its binary is new enough.
    func levelRefusal(of joiner: PeerIdentity) -> JoinRefusal? {
        joiner.level < state.featureLevel.number
            ? .version(UInt8(clamping: state.featureLevel.number)) : nil
    }
}

extension ClusterError {
    static let clusterTooOld = ClusterError.unsupported(
        "one of the two clusters is below feature level \(FeatureLevel.oldest.number); run "
            + "ember-node \(FeatureLevel.oldest.release) on its nodes, and raise the level with "
            + "'emberctl upgrade finalize'")
}

extension Introduction {
    /// Whether the sender shows that its cluster is below the oldest level.
    var isTooOld: Bool { identity.level < FeatureLevel.oldest.number || !hasAllTypes }

    /// The introduction with the level that the stream has announced.
    func withLevel(by peer: PeerIdentity) -> Introduction {
        var introduction = self
        introduction.identity.level = peer.level
        return introduction
    }
}

extension NodeAdmission {
    /// The admission with the level of the joiner's binary.
    func by(_ joiner: PeerIdentity) -> NodeAdmission {
        var admission = self
        admission.level = joiner.level
        return admission
    }
}
