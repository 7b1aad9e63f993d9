package import EmberCluster
package import GossipProtocol
package import RaftConsensus

// How a node that is not a member of the Raft group learns what the group has decided (see
// "One Raft group" in ClusterEngine/DESIGN.md): it hears of a later revision, asks whoever has it
// for the committed entries it lacks, and applies them with the function that everybody applies.
//
// The byte layouts of the messages:
//
// NodeStanding     optional leader, term, applied, hint
// TopologyRequest  committed, last index, last term, optional StatePosition
// StatePosition    index, varint offset
// TopologyReply    standing, u8 content:
//                    0 entries: previous index, previous term, list of entries
//                    1 state: SnapshotChunk

/// The leader that a node follows, and how much of the log the node has applied.
package struct NodeStanding: Hashable, Sendable {
    /// The leader; nil unless the node leads or hears the leader directly. Second-hand information
    /// is not passed on, so that nodes soon stop naming a leader that is gone.
    package let leader: RaftID?
    /// The term in which `leader` leads.
    package let term: Term
    package let applied: LogIndex
    package let hint: TopologyHint

    package init(leader: RaftID?, term: Term, applied: LogIndex, hint: TopologyHint) {
        self.leader = leader
        self.term = term
        self.applied = applied
        self.hint = hint
    }
}

/// Asks for the committed entries that the requesting node lacks.
package struct TopologyRequest: Hashable, Sendable {
    /// The highest index that the requesting node knows to be committed.
    package let committed: LogIndex
    /// The end of the requesting node's log. If the receiver has applied this very entry, their
    /// logs match up to it, and only later entries are sent.
    package let last: LogPosition
    /// The piece of a snapshot that the receiver should send next; nil unless the requesting node
    /// wants a snapshot.
    package let state: StatePosition?

    package init(committed: LogIndex, last: LogPosition, state: StatePosition?) {
        self.committed = committed
        self.last = last
        self.state = state
    }
}

/// Names a snapshot of the cluster state and a byte offset in it, so that it can be fetched in
/// pieces.
package struct StatePosition: Hashable, Sendable {
    /// The log index of the snapshot that is being fetched. In the first request (offset 0) it is
    /// the lowest acceptable index instead, or zero to accept any.
    package let index: LogIndex
    package let offset: UInt64

    package init(index: LogIndex, offset: UInt64) {
        self.index = index
        self.offset = offset
    }
}

/// The answer to a ``TopologyRequest``.
package struct TopologyReply: Equatable, Sendable {
    package enum Content: Equatable, Sendable {
        /// Consecutive committed entries, which follow the entry at the position.
        case entries(after: LogPosition, [RaftEntry<ClusterCommand>])
        /// A piece of a snapshot, because the entries that the requesting node lacks are compacted.
        case state(SnapshotChunk)
    }

    /// The leader and the progress of the replying node.
    package let standing: NodeStanding
    package let content: Content

    package init(standing: NodeStanding, content: Content) {
        self.standing = standing
        self.content = content
    }
}

extension NodeStanding: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.optional(leader)
        writer.value(term)
        writer.value(applied)
        writer.value(hint)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            leader: try reader.optional("leader"), term: try reader.value(),
            applied: try reader.value(), hint: try reader.value())
    }
}

extension LogPosition: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(index)
        writer.value(term)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(index: try reader.value(), term: try reader.value())
    }
}

extension TopologyRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(committed)
        writer.value(last)
        writer.optional(state)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            committed: try reader.value(), last: try reader.value(),
            state: try reader.optional("state"))
    }
}

extension StatePosition: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(index)
        writer.varint(offset)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(index: try reader.value(), offset: try reader.counter("offset"))
    }
}

extension TopologyReply: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(standing)
        switch content {
        case .entries(let previous, let entries):
            writer.kind(0, previous)
            writer.list(entries)
        case .state(let chunk): writer.kind(1, chunk)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let standing: NodeStanding = try reader.value()
        let content: Content
        switch try reader.uint8("topology content") {
        case 0:
            content = .entries(
                after: try reader.value(),
                try reader.list("entries", limit: WireLimit.entryCount))
        case 1: content = .state(try reader.value())
        case let kind: throw reader.error("topology content", .unknownKind(UInt64(kind)))
        }
        self.init(standing: standing, content: content)
    }
}
