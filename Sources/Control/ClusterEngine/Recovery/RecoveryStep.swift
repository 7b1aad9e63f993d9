package import EmberCluster
package import RaftConsensus
package import WireCodec

/// What the node that coordinates the recovery of a quorum asks of a survivor (see
/// "Recovering a lost quorum is a request" in ClusterEngine/DESIGN.md). Each step may be repeated,
/// and each is answered at once with a ``SurvivorReport``.
package enum RecoveryStep: Hashable, Sendable {
    /// Only send a report, and change nothing.
    case survey
    /// Stop voting and serving, and carry out no earlier attempt.
    case promise(Timeline)
    /// Become the only voter. All survivors have promised this attempt. The command creates the
    /// operation, with its audit record.
    case force(Timeline, ClusterCommand)
}

/// The state of one survivor.
package struct SurvivorReport: Hashable, Sendable {
    /// The survivor's id in the Raft group. Nil if it does not trust its log, or the log does not
    /// list it; it can then neither vote nor lead.
    package var member: RaftID?
    /// The end of its log, committed or not.
    package var last: LogPosition
    /// The Raft configuration at the end of its log.
    package var configuration: RaftConfiguration
    /// The members at the end of its log, ascending.
    package var nodes: [NodeID]
    /// The survivor's current process. If the node has restarted, the in-sync sets in the log list
    /// an earlier one.
    package var boot = Boot.none
    /// Whether it leads, or has heard of a leader in the last seconds.
    package var hearsLeader = false
    /// Whether it has heard, in the last seconds, from a node that has been through a quorum
    /// recovery which it has missed.
    package var hearsSuccessor = false
    /// The recovery attempt that it has promised; nil if there is none.
    package var promise: Timeline?
    /// Whether that promise would outlast a restart.
    package var isPromiseDurable = false

    package init(
        of member: RaftID?, last: LogPosition, configuration: RaftConfiguration, nodes: [NodeID]
    ) {
        self.member = member
        self.last = last
        self.configuration = configuration
        self.nodes = nodes
    }
}

extension RecoveryStep: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .survey: writer.uint8(0)
        case .promise(let attempt): writer.kind(1, attempt)
        case .force(let attempt, let command):
            writer.kind(2, attempt)
            writer.value(command)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("recovery step") {
        case 0: self = .survey
        case 1: self = .promise(try reader.value())
        case 2: self = .force(try reader.value(), try reader.value())
        case let kind: throw reader.error("recovery step", .unknownKind(UInt64(kind)))
        }
    }
}

extension SurvivorReport: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.optional(member)
        writer.value(last)
        writer.value(configuration)
        writer.list(nodes)
        writer.value(boot)
        writer.bool(hearsLeader)
        writer.bool(hearsSuccessor)
        writer.optional(promise)
        writer.bool(isPromiseDurable)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            of: try reader.optional("member"), last: try reader.value(),
            configuration: try reader.value(),
            nodes: try reader.list(
                "nodes", limit: ClusterState.nodeLimit, elementByteCountMin: NodeID.byteCount))
        boot = try reader.value()
        hearsLeader = try reader.bool("hears leader")
        hearsSuccessor = try reader.bool("hears successor")
        promise = try reader.optional("promise")
        isPromiseDurable = try reader.bool("is promise durable")
    }
}
