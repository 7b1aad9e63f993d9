// `/v1/raft`: the Raft group as this node sees it, and the two things that operators may ask of it:
// who should vote, and who should lead.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import RaftConsensus

extension ControlHandlers {
    func getRaft(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let reading = localReading
        return try reply(
            RaftDocument(reading.view, now: service.now()), from: reading,
            taggedBy: reading.view.state.revision)
    }

    func listRaftMembers(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let role = try request.listQuery("role").choice("role", of: RaftMembership.self)?.rawValue
        let reading = localReading
        let members = members(in: reading.view).filter { role.admits($0.role) }
        let page = try request.page(of: members) { PageKey($0.raft_id) }
        return try reply(
            RaftMemberListDocument(members: page.items, next_page_token: page.nextToken),
            from: reading)
    }

    private func members(in view: ClusterView) -> [RaftMemberDocument] {
        view.raft.members.map { RaftMemberDocument($0, view, now: service.now()) }
    }

    func setVoting(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        let id = try nodeID(in: request)
        let wanted = try request.json(VotingRequestDocument.self).voting
            .choice(\VotingPreference.name, at: "/voting")
        return try service.change(.setVoting(id, wanted)).replying { try node(id, localReading) }
    }

    func transferLeadership(_ request: HTTPRequest) throws -> Change {
        _ = try request.query()
        let body = try request.json(LeaderTransferRequestDocument.self)
        // A repeat has the target of the first request.
        let name = service.receipt == nil ? body.target_node_id : nil
        let target = try nodeID(ifGiven: name, at: "/target_node_id")
        return try service.transferLeadership(to: target).replying { leader, term in
            let document = LeaderDocument(leader_id: leader.description, term: term.rawValue)
            return try reply(document, from: localReading)
        }
    }
}

extension RaftDocument {
    fileprivate init(_ view: ClusterView, now: Instant) {
        let raft = view.raft
        self.init(
            node_id: view.selfID.description, raft_id: raft.selfID.rawValue,
            role: raft.role.rawValue, term: raft.term.rawValue,
            leader_id: view.leader?.id.description, commit_index: raft.commit.rawValue,
            applied_index: raft.applied.rawValue, last_log_index: raft.lastIndex.rawValue,
            snapshot_index: raft.snapshotIndex.rawValue, is_joint: raft.isJoint,
            failure_tolerance: ClusterSummary(view).failureTolerance,
            voter_status: VoterStatusDocument(raft.voterStatus),
            members: raft.members.map { RaftMemberDocument($0, view, now: now) })
    }
}

extension RaftMemberDocument {
    fileprivate init(_ member: RaftView.Member, _ view: ClusterView, now: Instant) {
        let node = view.state.nodes.first { $0.raftID == member.id.rawValue }
        let last = view.raft.lastIndex.rawValue
        self.init(
            raft_id: member.id.rawValue, node_id: node?.id.description,
            role: (member.isVoter ? RaftMembership.voter : .learner).rawValue,
            voting: node?.voting.name, zone: node?.zone,
            is_leader: member.id == view.raft.leader, match_index: member.match?.rawValue,
            lag_entries: member.match.map { last - min(last, $0.rawValue) },
            last_contact_age_ms: member.lastContact?.age(at: now))
    }
}

extension VoterStatusDocument {
    fileprivate init(_ status: VoterStatus) {
        self.init(
            voter_target: status.voterTarget, voter_count: status.voters.count,
            standby_count: status.standbys.count,
            waits: status.waits.map(VoterWaitDocument.init))
    }
}

extension VoterWaitDocument {
    fileprivate init(_ wait: VoterPlan.Wait) {
        let (reason, member, remaining): (Reason, RaftID?, Duration?) =
            switch wait {
            case .catchUp(let id): (.catchUp, id, nil)
            case .stability(let id, let remaining): (.stability, id, remaining)
            case .replacement(let id): (.replacement, id, nil)
            case .quorum: (.quorum, nil, nil)
            case .change: (.change, nil, nil)
            }
        self.init(
            reason: reason.rawValue, raft_id: member?.rawValue,
            remaining_ms: remaining?.wholeMilliseconds)
    }
}

extension Instant {
    /// Whole milliseconds that have passed since; 0 if it lies ahead.
    func age(at now: Instant) -> Int64 { max(0, duration(to: now).wholeMilliseconds) }
}
