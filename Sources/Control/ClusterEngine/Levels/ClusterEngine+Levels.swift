// The feature level of the cluster (DESIGN D14). The log has it; this file lets it rise, and keeps
// older binaries out.
//
// Each stream says which level the speaker's binary knows (`BusStreamReader`). So a survey asks
// every member a question that all versions answer, and reads the level from the stream of each
// answer.

package import EmberCluster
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
        proposeInternally(ended.result.command(raisingTo: level), at: now)
    }

    // MARK: Joining

    /// Why a node with an older binary cannot join; nil when its binary is new enough.
    func levelRefusal(of joiner: PeerIdentity) -> JoinRefusal? {
        joiner.level < state.featureLevel.number
            ? .version(UInt8(clamping: state.featureLevel.number)) : nil
    }

    /// The nonce of a seal for a cluster that may take only strings, while this node's keys may
    /// have all types. Clients write nothing after the seal, so the data thread can check the keys.
    var sealAwaitingKeyCheck: UInt64? {
        guard state.featureLevel >= .fifth, joiner.targetHasAllTypes != true else { return nil }
        return state.seal?.nonce
    }

    /// The data thread's answer to ``OwnCondition/sealAwaitingKeyCheck``.
    package mutating func keysChecked(after nonce: UInt64, hasOnlyStrings: Bool, at now: Instant) {
        joiner.keyCheck = (nonce, hasOnlyStrings)
        clock.wake(by: now)
    }

    /// Whether the sealed node may ask for admission now. If it has keys that older members could
    /// not read, it cancels the join.
    mutating func mayBringKeys(under seal: ClusterSeal, at now: Instant) -> Bool {
        guard sealAwaitingKeyCheck != nil else { return true }
        guard let check = joiner.keyCheck, check.nonce == seal.nonce else { return false }
        if check.hasOnlyStrings { return true }
        guard joiner.targetHasAllTypes == false else {
            takeBack(seal, .notReady("the node has restarted during its join"), at: now)
            return false
        }
        // The node that has invited this one hears the reason when it asks again.
        let end = now.advanced(by: settings.retryInterval * 4)
        joiner.decline(seal.target, with: .joinBringsAllTypes, until: end)
        endAllMeetings(.joinBringsAllTypes)
        takeBack(seal, .joinBringsAllTypes, at: now)
        return false
    }
}

extension ClusterError {
    /// Members at every feature level can read this in a job.
    static let joinBringsAllTypes = ClusterError.unsupported(
        "the joining node has keys other than strings, which need feature level "
            + "\(FeatureLevel.fifth); raise the cluster's with PUT /v1/cluster/feature_level, or "
            + "delete these keys")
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
