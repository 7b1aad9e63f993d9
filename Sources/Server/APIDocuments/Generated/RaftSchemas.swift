// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The number of voters and standbys that the group has and should have.
public struct AutopilotDocument: Codable, Hashable, Sendable {
    /// The number of voters that the autopilot aims at.
    public var voter_target: Int
    /// Voters now, alive or not.
    public var voter_count: Int
    /// Learners that are kept caught up.
    public var standby_count: Int
    /// Why the group does not have them yet. Only the leader knows this.
    public var waits: [AutopilotWaitDocument]

    package init(
        voter_target: Int,
        voter_count: Int,
        standby_count: Int,
        waits: [AutopilotWaitDocument]
    ) {
        self.voter_target = voter_target
        self.voter_count = voter_count
        self.standby_count = standby_count
        self.waits = waits
    }
}

/// One thing that the next change of the group waits for.
public struct AutopilotWaitDocument: Codable, Hashable, Sendable {
    /// One of `catch_up`, `stability`, `replacement`, `quorum`, `change`.
    public var reason: String
    /// The member it is about; null when it is about the group.
    @Nullable public var raft_id: UInt64?
    /// How long at least; null when that is not known.
    @Nullable public var remaining_ms: Int64?

    package init(reason: String, raft_id: UInt64? = nil, remaining_ms: Int64? = nil) {
        self.reason = reason
        self.raft_id = raft_id
        self.remaining_ms = remaining_ms
    }
}

/// The present leader.
public struct LeaderDocument: Codable, Hashable, Sendable {
    /// The node that leads after the transfer.
    public var leader_id: String
    /// The Raft term in which it leads.
    public var term: UInt64

    package init(leader_id: String, term: UInt64) {
        self.leader_id = leader_id
        self.term = term
    }
}

/// Who should lead. Without a target the leader chooses.
public struct LeaderTransferRequestDocument: Codable, Hashable, Sendable {
    /// A voter: its id, a unique prefix of that, its address, or `self`.
    public var target_node_id: String?

    /// Creates the document. The server validates the values.
    public init(target_node_id: String? = nil) {
        self.target_node_id = target_node_id
    }
}

/// The Raft group as the answering node sees it.
public struct RaftDocument: Codable, Hashable, Sendable {
    /// The node that answers.
    public var node_id: String
    /// The number of the member in the Raft group. It is never used again.
    public var raft_id: UInt64
    /// `observer`: the node is not in the group, and learns the topology from other nodes.
    public var role: String
    /// The Raft term. It rises with each election.
    public var term: UInt64
    /// The Raft leader; null while none is known here.
    @Nullable public var leader_id: String?
    /// The last entry that this node knows to be committed.
    public var commit_index: UInt64
    /// The last entry that this node has applied; at most `commit_index`.
    public var applied_index: UInt64
    /// The last entry of this node's log, committed or not.
    public var last_log_index: UInt64
    /// The last entry that this node's snapshot covers.
    public var snapshot_index: UInt64
    /// Whether the group is between two configurations.
    public var is_joint: Bool
    /// How many voters may be lost.
    public var failure_tolerance: Int
    /// The state of the automatic choice of voters.
    public var autopilot: AutopilotDocument
    /// Voters and learners. Other nodes are not in the group.
    public var members: [RaftMemberDocument]

    package init(
        node_id: String,
        raft_id: UInt64,
        role: String,
        term: UInt64,
        leader_id: String? = nil,
        commit_index: UInt64,
        applied_index: UInt64,
        last_log_index: UInt64,
        snapshot_index: UInt64,
        is_joint: Bool,
        failure_tolerance: Int,
        autopilot: AutopilotDocument,
        members: [RaftMemberDocument]
    ) {
        self.node_id = node_id
        self.raft_id = raft_id
        self.role = role
        self.term = term
        self.leader_id = leader_id
        self.commit_index = commit_index
        self.applied_index = applied_index
        self.last_log_index = last_log_index
        self.snapshot_index = snapshot_index
        self.is_joint = is_joint
        self.failure_tolerance = failure_tolerance
        self.autopilot = autopilot
        self.members = members
    }
}

/// A member of the group.
public struct RaftMemberDocument: Codable, Hashable, Sendable {
    /// The number of the member in the Raft group. It is never used again.
    public var raft_id: UInt64
    /// Null while the member's node is not known here yet.
    @Nullable public var node_id: String?
    /// One of `voter`, `learner`.
    public var role: String
    /// The preference that `setVoting` has set last; null while its node is not known here.
    @Nullable public var voting: String?
    /// The zone of the node; empty if it has none.
    @Nullable public var zone: String?
    /// As far as the answering node knows.
    public var is_leader: Bool
    /// Last log index that is durable on the member. Only the leader knows this and the two fields
    /// below.
    @Nullable public var match_index: UInt64?
    /// Entries of the leader's log that the member has not confirmed.
    @Nullable public var lag_entries: UInt64?
    /// Time since the member last answered the leader.
    @Nullable public var last_contact_age_ms: Int64?

    package init(
        raft_id: UInt64,
        node_id: String? = nil,
        role: String,
        voting: String? = nil,
        zone: String? = nil,
        is_leader: Bool,
        match_index: UInt64? = nil,
        lag_entries: UInt64? = nil,
        last_contact_age_ms: Int64? = nil
    ) {
        self.raft_id = raft_id
        self.node_id = node_id
        self.role = role
        self.voting = voting
        self.zone = zone
        self.is_leader = is_leader
        self.match_index = match_index
        self.lag_entries = lag_entries
        self.last_contact_age_ms = last_contact_age_ms
    }
}

/// Voters and learners, by `raft_id`.
public struct RaftMemberListDocument: Codable, Hashable, Sendable {
    /// Voters and learners, by `raft_id`.
    public var members: [RaftMemberDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(members: [RaftMemberDocument], next_page_token: String? = nil) {
        self.members = members
        self.next_page_token = next_page_token
    }
}

/// The committed state of a cluster at one revision. Do not change it: the checksum would not
/// match.
public struct SnapshotDocument: Codable, Hashable, Sendable {
    /// The cluster that it was taken of.
    public var cluster_id: String
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// Size of the state before base64.
    public var byte_count: Int
    /// CRC32C of the state, before base64.
    public var crc32c: String
    /// The state in a format of this version, as base64 with padding.
    public var state: String

    /// Creates the document. The server validates the values.
    public init(
        cluster_id: String,
        revision: UInt64,
        byte_count: Int,
        crc32c: String,
        state: String
    ) {
        self.cluster_id = cluster_id
        self.revision = revision
        self.byte_count = byte_count
        self.crc32c = crc32c
        self.state = state
    }
}

/// Whether a node should vote.
public struct VotingRequestDocument: Codable, Hashable, Sendable {
    /// One of `auto`, `prefer`, `never`.
    public var voting: String

    /// Creates the document. The server validates the values.
    public init(voting: String) {
        self.voting = voting
    }
}
