import APIDocuments
import EmberCluster
import HTTPServer

/// One operation of the API, with everything that the adapter does around its handler.
struct RouteRow: Sendable {
    struct Traits: OptionSet, Sendable {
        let rawValue: UInt16

        /// It takes `since` and `wait`, and its reply has a version; see ``LongPolls``.
        static let polls = Traits(rawValue: 1 << 0)
        /// Its handler may wait for up to ``ControlHandlers/waitLimit``.
        static let waits = Traits(rawValue: 1 << 1)
        /// A node outside of any cluster answers too: the operation shows this node, or brings it
        /// into a cluster. Such a node refuses all others, so that a client never takes an empty
        /// list, or a change of a lone node, for that of its cluster.
        static let standalone = Traits(rawValue: 1 << 2)
        /// With `wait`, the read is repeated until it shows a converged cluster.
        static let waitsForShape = Traits(rawValue: 1 << 3)
        /// The read is answered on the server's thread, and for each request by itself: it is a
        /// stream, or its cost is constant and below that of passing it to another thread. The
        /// same holds for reads that need no role, unless they have the trait ``monitors``.
        static let direct = Traits(rawValue: 1 << 4)
        /// The change concerns only one node's process or files, and needs no leader. So the log
        /// does not store its idempotency key, and a retry must be harmless by itself.
        static let storesNoKey = Traits(rawValue: 1 << 5)
        /// The `DELETE` replies with a resource, so its handler also answers a retry. Any other
        /// retried `DELETE` gets a `ChangeResult`, without a call of its handler.
        static let repliesWithResource = Traits(rawValue: 1 << 6)
        /// The read runs on the thread for monitoring, where it does not wait for other reads.
        static let monitors = Traits(rawValue: 1 << 7)
        /// The prepared reply depends on the time, so it is reused only briefly.
        static let showsClock = Traits(rawValue: 1 << 8)
    }

    /// The node that has the answer. Any other one forwards the request to it (see
    /// "Any node answers" in ClusterService/DESIGN.md).
    enum Node: Sendable {
        /// The one that the client has called.
        case local
        /// The one in `{id}`.
        case inPath
        /// The one in `?node_id=`, or else the local one. The handler does not see the parameter.
        case inQuery
        /// The same, but the handler sees the parameter, and answers for all nodes without it.
        case inQueryOrAll
        /// The Raft leader, or the local node if that does not answer.
        case leader
        /// For a read that asks all members, and that any node can answer: the Raft leader in a
        /// large cluster, and otherwise the local node. See ``ClusterView/surveyor``.
        /// The timeout must exceed the time for which the leader waits for a silent member.
        case surveyor(timeout: Duration = Forwarder.timeout)
        /// The primary of the shard in `{id}`.
        case primaryOfShard(timeout: Duration = Forwarder.timeout)
        /// The primary that serves `{slot}`.
        case primaryOfSlot
        /// The primary that serves all databases.
        case primaryOfDatabases
    }

    /// The object whose revision `If-Match` names.
    enum Subject: Sendable {
        case topology
        /// The topology as this node has last known it, for a change that needs no leader.
        case lastKnownTopology
        case spec
        /// The one of this kind that the path names.
        case node, shard, job, user, token, library
        case inBody(@Sendable (HTTPRequest) throws(Problem) -> Precondition.Subject)

        /// Whether a change of it waits until all members have applied it.
        var awaitsMembers: Bool {
            switch self {
            case .user, .token, .library: true
            case .topology, .lastKnownTopology, .spec, .node, .shard, .job, .inBody: false
            }
        }
    }

    enum Handler: Sendable {
        /// Answers without waiting.
        case now(Route.Immediate)
        /// Always has to wait.
        case later(Route.Deferred)
        /// Decides for each request whether it has to wait.
        case choosing(Route.Choosing)
        /// Answers from the view that `?consistency=` asks for.
        case read(ControlHandlers.Read)
        /// The same, but it may have to wait for more than its view.
        case waitingRead(ControlHandlers.WaitingRead)
        /// A read that grows with the cluster, and shows only the content of the view. Its reply
        /// is kept; see ``PreparedRead``.
        case prepared(ControlHandlers.Read)
        /// Lists the operations of one kind.
        case operations(OperationKind)
        /// Reads or waits for one operation of this kind.
        case operation(OperationKind)
        /// Runs under the client's terms; see `Changes.swift`.
        case change(ControlHandlers.ChangeHandler, of: Subject, body: HTTPEndpoint.Body = .none)
    }

    let method: HTTPMethod
    let path: String
    /// The `operationId` of the contract. Nodes name the operation by it when they forward it.
    let id: String
    let access: AccessRequirement
    let traits: Traits
    let node: Node
    let handler: Handler

    /// Whether it reads something that its path names by an ID or a name.
    var readsOneResource: Bool {
        method.isRead && path.hasPrefix("/v1/") && path.hasSuffix("}")
    }

    init(
        _ method: HTTPMethod, _ path: String, _ id: String, _ access: AccessRequirement,
        _ handler: Handler, _ traits: Traits = [], at node: Node = .local
    ) {
        let isChange = if case .change = handler { true } else { false }
        precondition(isChange != method.isRead, "the handler of \(id) does not fit \(method)")
        self.method = method
        self.path = path
        self.id = id
        self.access = access
        self.traits = traits
        self.node = node
        self.handler = handler
    }

    /// Whether the handler runs on the thread for reads or that for monitoring, where it cannot
    /// delay a probe or a change.
    var isBackgroundRead: Bool {
        guard case .role = access else { return traits.contains(.monitors) }
        return method.isRead && !traits.contains(.direct)
    }

    var reuse: PreparedRead.Reuse {
        guard case .prepared = handler else { return .never }
        return traits.contains(.showsClock) ? .briefly : .untilChange
    }

    /// Whether the answering node is found by an ID or a name, or is the leader. That takes a
    /// search through the members.
    var searchesNode: Bool { if case .local = node { false } else { true } }

    /// Whether equal requests share their work; see ``PreparedRead``. A handler that waits would
    /// keep the other requests from their turn.
    var isShared: Bool { isBackgroundRead && !traits.contains(.waits) }
}
