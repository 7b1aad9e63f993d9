// The feature level of the cluster (DESIGN D14). The log has it; this file lets it rise, and keeps
// older binaries out.
//
// Each stream says which level the speaker's binary knows (`BusStreamReader`). So a survey asks
// every member a question that all versions answer, and looks at the streams of the answers.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Records the level when it has risen. To be called after each entry, and now and then for
    /// snapshots.
    mutating func followLevel() {
        if state.featureLevel > settings.highestLevel, !hasLeft {
            // This node may not understand what follows in the log.
            hasLeft = true
            return note(.levelUnknown(state.featureLevel))
        }
        guard state.featureLevel > levels.recorded else { return }
        levels.recorded = state.featureLevel
        actions.append(
            .record(
                StoredIdentity(
                    identity: identity, boot: boot, place: place, level: state.featureLevel)))
    }

    // MARK: Surveys

    /// Callers that ask at the same time share the answers.
    mutating func surveyLevels(for caller: CallID, at now: Instant) {
        askLevels(at: now) { $0.callers.append(caller) }
    }

    /// Asks all members, unless they are being asked.
    private mutating func askLevels(
        at now: Instant, _ enlist: (inout LevelWatch.Survey) -> Void
    ) {
        if var survey = levels.survey {
            enlist(&survey)
            levels.survey = survey
            return
        }
        var survey = LevelWatch.Survey(
            request: nextRequestNumber(), since: now, seen: applied.rawValue)
        survey.answers[identity.node] = settings.highestLevel.number
        enlist(&survey)
        levels.survey = survey
        for node in state.nodes where node.id != identity.node {
            emit(.request(id: survey.request, .standing), to: node.address)
        }
        scheduleTick(by: now.advanced(by: LevelWatch.timeout))
        endCompleteSurvey(at: now)
    }

    /// A member has answered a question about its standing, perhaps that of the survey.
    mutating func surveyAnswered(_ request: UInt64, by peer: PeerIdentity, at now: Instant) {
        guard levels.survey?.request == request else { return }
        levels.survey?.answers[peer.node] = peer.level
        endCompleteSurvey(at: now)
    }

    private mutating func endCompleteSurvey(at now: Instant) {
        guard let answers = levels.survey?.answers,
            state.nodes.allSatisfy({ answers[$0.id] != nil })
        else { return }
        endSurvey(at: now)
    }

    /// Ends a survey whose time is up. It does not wait for the remaining answers.
    mutating func endLateSurvey(at now: Instant) {
        guard let survey = levels.survey,
            survey.since.advanced(by: LevelWatch.timeout) <= now
        else { return }
        endSurvey(at: now)
    }

    mutating func endSurvey(at now: Instant) {
        guard let ended = levels.survey else { return }
        levels.survey = nil
        let result = LevelSurvey(
            members: state.nodes.map { .init(node: $0.id, level: ended.answers[$0.id]) },
            levels: settings.featureLevels, seen: ended.seen)
        for caller in ended.callers { respond(to: caller, .success(.levels(result))) }
        if ended.isEngineChange { considerLevel(result, at: now) }
    }

    // MARK: Rising

    /// The leader asks now and then, as long as its binary knows a higher level.
    mutating func watchLevels(at now: Instant) {
        guard state.featureLevel < settings.highestLevel, levels.nextSurvey <= now,
            levels.survey == nil
        else { return }
        let interval = min(LevelWatch.interval, settings.levelDelay / 4)
        levels.nextSurvey = now.advanced(by: interval)
        askLevels(at: now) { $0.isEngineChange = true }
    }

    private mutating func considerLevel(_ survey: LevelSurvey, at now: Instant) {
        guard raft.isLeader, let level = survey.common,
            level > state.featureLevel
        else {
            levels.knownSince = nil
            return
        }
        let since = levels.knownSince ?? now
        levels.knownSince = since
        guard since.advanced(by: settings.levelDelay) <= now else { return }
        proposeInternally(.raiseLevel(level, seen: survey.seen), at: now)
    }

    // MARK: Joining

    /// Why a node with an older binary cannot join; nil when its binary is new enough.
    func levelRefusal(of joiner: PeerIdentity) -> JoinRefusal? {
        joiner.level < state.featureLevel.number
            ? .version(UInt8(clamping: state.featureLevel.number)) : nil
    }
}

extension Introduction {
    /// The introduction with the level that the stream has told.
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
