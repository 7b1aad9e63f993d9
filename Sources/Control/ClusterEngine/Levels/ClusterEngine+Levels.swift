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
        if state.featureLevel > settings.highestLevel, !local.hasLeft {
            // This node may not understand what follows in the log.
            local.leave()
            return outbox.log(.levelUnknown(state.featureLevel))
        }
        guard state.featureLevel > levels.recorded else { return }
        levels.record(state.featureLevel)
        outbox.add(.record(local.stored(at: levels.recorded)))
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
        proposeInternally(.raiseLevel(level, seen: ended.result.seen), at: now)
    }

    // MARK: Joining

    /// Why a node with an older binary cannot join; nil when its binary is new enough.
    func levelRefusal(of joiner: PeerIdentity) -> JoinRefusal? {
        joiner.level < state.featureLevel.number
            ? .version(UInt8(clamping: state.featureLevel.number)) : nil
    }
}

extension Introduction {
    /// The introduction with the level that the stream has announced.
    func withLevel(by peer: PeerIdentity) -> Introduction {
        var introduction = self
        introduction.identity.level = peer.level
        return introduction
    }
}

extension NodeAdmission {
    /// The admission with the level of the joiner's binary, in a cluster whose log has room for it.
    func by(_ joiner: PeerIdentity, at state: ClusterState) -> NodeAdmission {
        var admission = self
        if state.featureLevel > .first { admission.level = joiner.level }
        return admission
    }
}
