/// The stable codes that scripts branch on. Each stands in the OpenAPI document.
///
/// ``summary`` says what a code means, and its docstring what to do. A test copies both into
/// `deploy/docs/reference/errors.md`.
public enum ProblemCode: String, Hashable, Sendable, CaseIterable {
    /// Correct the request. `errors` names each wrong field or parameter.
    case invalidArgument = "invalid_argument"
    /// Send one JSON document in UTF-8, with no field twice. `errors` says what is wrong.
    case malformedJSON = "malformed_json"
    /// Send a valid token, as `Authorization: Bearer TOKEN`.
    case unauthenticated
    /// Use a token with the role that `detail` names. `GET /v1/whoami` shows yours.
    case forbidden
    /// Send a token, use the node's address, or start it with the name in `--http-hosts`.
    case hostNotAllowed = "host_not_allowed"
    /// Check the path and the id. Only the latest operations and failovers are kept.
    case notFound = "not_found"
    /// Use a method that the field `Allow` lists.
    case methodNotAllowed = "method_not_allowed"
    /// Accept one of the media types that `detail` lists.
    case notAcceptable = "not_acceptable"
    /// Read the operation that `blockers` names. If it still runs, wait for its end or cancel it.
    case conflictingOperation = "conflicting_operation"
    /// Read the operation for its outcome. An operation that has ended never changes.
    case operationEnded = "operation_ended"
    /// Read the owner again. To move the slot with its keys, use `POST /v1/migrations`.
    case slotBusy = "slot_busy"
    /// Form the cluster with `POST /v1/cluster/bootstrap`, or use `PUT /v1/slots/assignments`.
    case slotUnassigned = "slot_unassigned"
    /// Repeat after `Retry-After`. The slot is free when its former owner has certainly stopped
    /// serving it.
    case slotQuarantined = "slot_quarantined"
    /// Reserved. This version does not send it.
    case paused
    /// Reserved. This version does not send it.
    case gone
    /// Reserved. This version does not send it.
    case revisionCompacted = "revision_compacted"
    /// Read the object again, check that the change still makes sense, and send the new `ETag` or
    /// revision.
    case preconditionFailed = "precondition_failed"
    /// Send less. `detail` has the limit.
    case payloadTooLarge = "payload_too_large"
    /// Send the `Content-Type` that `detail` names.
    case unsupportedMediaType = "unsupported_media_type"
    /// Reserved. This version does not send it.
    case notLeader = "not_leader"
    /// Send the data of an upload to the node that runs its import: `import.node_url`.
    case wrongNode = "wrong_node"
    /// Remove what `blockers` lists. `?dry_run=true` shows what is left.
    case blocked
    /// Do what `detail` says, such as raising the feature level.
    case unsupported
    /// Take the slots from one side, with `CLUSTER DELSLOTSRANGE` or `DELETE
    /// /v1/slots/assignments`.
    case slotsOverlap = "slots_overlap"
    /// Reset the nodes of one cluster with `CLUSTER RESET`, and add them one by one.
    case bothHaveSeveralNodes = "both_have_several_nodes"
    /// Join the cluster that `blockers` names, or send `DELETE /v1/cluster/join` to the other node.
    case peerJoiningElsewhere = "peer_joining_elsewhere"
    /// Give each node a data directory of its own, and never a copy of one.
    case duplicateNode = "duplicate_node"
    /// Remove a node first.
    case clusterFull = "cluster_full"
    /// Install the cluster's release of ember-node on the joining node.
    case protocolVersion = "protocol_version"
    /// Use a new key for each new request.
    case idempotencyKeyReused = "idempotency_key_reused"
    /// Read `error` and `blockers` of `operation`, remove the cause, and start a new operation.
    case operationFailed = "operation_failed"
    /// Start a new operation, if it is still wanted. Finished steps were not undone.
    case operationCancelled = "operation_cancelled"
    /// Reserved. This version does not send it.
    case preconditionRequired = "precondition_required"
    /// Repeat after `Retry-After`.
    case rateLimited = "rate_limited"
    /// Report it, with `detail`, `instance` and the node's log.
    case internalError = "internal"
    /// Repeat after `Retry-After`. If it lasts, start the missing voters; `GET /v1/raft` lists the
    /// members.
    case noQuorum = "no_quorum"
    /// Repeat after a moment. `detail` says what the node waits for.
    case notReady = "not_ready"
    /// Repeat when the node has joined, or take the join back with `DELETE /v1/cluster/join`.
    case nodeJoining = "node_joining"
    /// Ask another node.
    case shuttingDown = "shutting_down"
    /// Repeat the read. It has changed nothing.
    case deadlineExceeded = "deadline_exceeded"
    /// Check that the node runs, and that both bus ports can be reached from the other side.
    case nodeUnreachable = "node_unreachable"
    /// The change may still take effect. Repeat it, with the same `Idempotency-Key` if it starts an
    /// operation.
    case outcomeUnknown = "outcome_unknown"

    /// The `type` of a problem with this code.
    package var type: String { "urn:ember-cluster:problem:" + rawValue }

    /// The HTTP status and the summary, which is the same for every problem of a code.
    public var summary: (status: Int, title: String) {
        switch self {
        case .invalidArgument: (400, "The request is not valid")
        case .malformedJSON: (400, "The body is not JSON")
        case .unauthenticated: (401, "Credentials are missing or not valid")
        case .forbidden: (403, "The credentials do not permit this")
        case .hostNotAllowed: (403, "The host or the origin is not allowed")
        case .notFound: (404, "There is no such thing")
        case .methodNotAllowed: (405, "The method is not allowed here")
        case .notAcceptable: (406, "No acceptable representation")
        case .conflictingOperation: (409, "Another operation is in the way")
        case .operationEnded: (409, "The operation has ended")
        case .slotBusy: (409, "The slot has an owner")
        case .slotUnassigned: (409, "The slot has no owner")
        case .slotQuarantined: (409, "The slot may still be served by its former owner")
        case .paused: (409, "This automation is paused")
        case .gone: (410, "It was there and is no more")
        case .revisionCompacted: (410, "That revision is no longer kept")
        case .preconditionFailed: (412, "A precondition does not hold")
        case .payloadTooLarge: (413, "The body is too large")
        case .unsupportedMediaType: (415, "The body has the wrong media type")
        case .notLeader: (421, "This node does not lead")
        case .wrongNode: (421, "Another node takes this request")
        case .blocked: (422, "The request is blocked")
        case .unsupported: (422, "The cluster cannot do this in its present state")
        case .slotsOverlap: (422, "Both sides own the same slots")
        case .bothHaveSeveralNodes: (422, "Clusters of several nodes never merge")
        case .peerJoiningElsewhere: (422, "The other node is joining another cluster")
        case .duplicateNode: (422, "A node with that id is a member already")
        case .clusterFull: (422, "The cluster has as many nodes as it takes")
        case .protocolVersion: (422, "The nodes speak different versions of the bus protocol")
        case .idempotencyKeyReused: (422, "The Idempotency-Key belongs to another request")
        case .operationFailed: (424, "The operation has failed")
        case .operationCancelled: (424, "The operation was cancelled")
        case .preconditionRequired: (428, "The change must name the revision it is based on")
        case .rateLimited: (429, "Too many requests")
        case .internalError: (500, "The node made a mistake")
        case .noQuorum: (503, "No majority of the voters is reachable")
        case .notReady: (503, "The node is not ready")
        case .nodeJoining: (503, "The node is joining another cluster")
        case .shuttingDown: (503, "The node is shutting down")
        case .deadlineExceeded: (504, "It took too long")
        case .nodeUnreachable: (504, "The other node does not answer")
        case .outcomeUnknown: (504, "The outcome is not known")
        }
    }

    /// Whether the same request may succeed later without anybody changing it.
    public var isRetryable: Bool {
        switch self {
        case .slotQuarantined, .paused, .notLeader, .rateLimited, .noQuorum, .notReady,
            .nodeJoining, .shuttingDown, .deadlineExceeded, .nodeUnreachable, .outcomeUnknown:
            true
        case .invalidArgument, .malformedJSON, .unauthenticated, .forbidden, .hostNotAllowed,
            .notFound,
            .methodNotAllowed, .notAcceptable, .conflictingOperation,
            .slotBusy, .slotUnassigned, .gone, .revisionCompacted, .preconditionFailed,
            .payloadTooLarge, .unsupportedMediaType, .blocked, .slotsOverlap,
            .bothHaveSeveralNodes, .peerJoiningElsewhere, .duplicateNode, .clusterFull,
            .protocolVersion, .idempotencyKeyReused, .preconditionRequired, .internalError,
            .operationEnded, .unsupported, .operationFailed, .operationCancelled, .wrongNode:
            false
        }
    }
}
