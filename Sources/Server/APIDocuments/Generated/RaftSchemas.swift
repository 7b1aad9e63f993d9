// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The current leader.
public struct LeaderDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `leader`.
    public private(set) var object: String? = "leader"
    /// The node that leads after the transfer.
    public var leader_id: String
    /// The new leader's Raft term.
    public var term: UInt64

    package init(leader_id: String, term: UInt64) {
        self.leader_id = leader_id
        self.term = term
    }
}

/// A request to transfer Raft leadership. Without a target, the current leader chooses its
/// successor.
public struct LeaderTransferRequestDocument: Codable, Hashable, Sendable {
    /// The voter that should become the leader: its ID, a unique ID prefix, its address, or `self`.
    public var target_node_id: String?

    /// Creates the document. The server validates the values.
    public init(target_node_id: String? = nil) {
        self.target_node_id = target_node_id
    }
}

/// A request to go on without the nodes that are lost.
public struct QuorumRecoveryRequestDocument: Codable, Hashable, Sendable {
    /// Every node that does not respond, by its ID, a unique ID prefix or its address. These nodes
    /// must be stopped. They stay members until you remove them.
    public var lost_node_ids: [String]

    /// Creates the document. The server validates the values.
    public init(lost_node_ids: [String]) {
        self.lost_node_ids = lost_node_ids
    }
}

/// The Raft group as the responding node sees it.
public struct RaftDocument: Codable, Hashable, Sendable {
    /// The ID of the responding node.
    public var node_id: String
    /// The node's number in the Raft group. Numbers are never reused.
    public var raft_id: UInt64
    /// The node's role in Raft. An `observer` is outside the group and learns the topology from
    /// other nodes.
    public var role: String
    /// The Raft term. It rises with each election.
    public var term: UInt64
    /// The ID of the Raft leader, or null if the responding node knows no leader.
    @Nullable public var leader_id: String?
    /// The last entry that this node knows to be committed.
    public var commit_index: UInt64
    /// The last entry that this node has applied; at most `commit_index`.
    public var applied_index: UInt64
    /// The last entry of this node's log, committed or not.
    public var last_log_index: UInt64
    /// The last entry that this node's snapshot covers.
    public var snapshot_index: UInt64
    /// Whether a change of voters is in progress (joint consensus).
    public var is_joint: Bool
    /// How many voters can fail without losing the quorum.
    public var failure_tolerance: Int
    /// The status of the leader's automatic selection of voters.
    public var voter_status: VoterStatusDocument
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
        voter_status: VoterStatusDocument,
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
        self.voter_status = voter_status
        self.members = members
    }
}

/// A member of the Raft group.
public struct RaftMemberDocument: Codable, Hashable, Sendable {
    /// The node's number in the Raft group. Numbers are never reused.
    public var raft_id: UInt64
    /// The member's node ID, or null if the responding node does not know it yet.
    @Nullable public var node_id: String?
    /// One of `voter`, `learner`.
    public var role: String
    /// The preference set with `setVoting`, or null if the responding node does not know the node
    /// yet.
    @Nullable public var voting: String?
    /// The zone of the node; empty if it has none.
    @Nullable public var zone: String?
    /// Whether this member is the leader, as far as the responding node knows.
    public var is_leader: Bool
    /// The last Raft log index saved on the member's disk. Only the leader knows this field,
    /// `lag_entries` and `last_contact_age_ms`.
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

/// Raft voters and learners, sorted by `raft_id`.
public struct RaftMemberListDocument: Codable, Hashable, Sendable {
    /// Raft voters and learners, sorted by `raft_id`.
    public var members: [RaftMemberDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(members: [RaftMemberDocument], next_page_token: String? = nil) {
        self.members = members
        self.next_page_token = next_page_token
    }
}

/// A cluster's committed configuration at one revision. Do not edit it, or the checksum will not
/// match.
public struct SnapshotDocument: Codable, Hashable, Sendable {
    /// The cluster that the snapshot came from.
    public var cluster_id: String
    /// The Raft log index of the last change to nodes, shards or slots.
    public var revision: UInt64
    /// The size of `state` before base64 encoding.
    public var byte_count: Int
    /// The CRC32C checksum of `state` before base64 encoding.
    public var crc32c: String
    /// The configuration in this version's internal format, encoded as padded base64.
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

/// The actual and desired membership of the Raft group.
public struct VoterStatusDocument: Codable, Hashable, Sendable {
    /// The desired number of voters.
    public var voter_target: Int
    /// The current number of voters, including voters that are down.
    public var voter_count: Int
    /// The number of non-voting members that are kept up to date so that they can replace a voter.
    public var standby_count: Int
    /// The reasons why the group does not have its desired membership yet. Only the leader reports
    /// them.
    public var waits: [VoterWaitDocument]

    package init(
        voter_target: Int,
        voter_count: Int,
        standby_count: Int,
        waits: [VoterWaitDocument]
    ) {
        self.voter_target = voter_target
        self.voter_count = voter_count
        self.standby_count = standby_count
        self.waits = waits
    }
}

/// A reason why the next change to the Raft group is delayed.
public struct VoterWaitDocument: Codable, Hashable, Sendable {
    /// One of `catch_up`, `stability`, `replacement`, `quorum`, `change`.
    public var reason: String
    /// The affected member, or null if the reason concerns the whole group.
    @Nullable public var raft_id: UInt64?
    /// The minimum remaining delay, or null if it is unknown.
    @Nullable public var remaining_ms: Int64?

    package init(reason: String, raft_id: UInt64? = nil, remaining_ms: Int64? = nil) {
        self.reason = reason
        self.raft_id = raft_id
        self.remaining_ms = remaining_ms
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
