/// The stable codes that scripts branch on. Each stands in the OpenAPI document.
///
/// ``summary`` says what a code means, and its docstring what to do. A test copies both into
/// `deploy/docs/reference/errors.md`.
public enum ProblemCode: String, Hashable, Sendable, CaseIterable {
    /// Correct the request. `errors` lists each invalid field or parameter.
    case invalidArgument = "invalid_argument"
    /// Send one UTF-8 JSON document without duplicate fields. See `errors` for details.
    case malformedJSON = "malformed_json"
    /// Send a valid token, as `Authorization: Bearer TOKEN`.
    case unauthenticated
    /// Use a token with the role given in `detail`. `GET /v1/whoami` shows your role.
    case forbidden
    /// Send a token, use the node's IP address, or add the host name to `--http-hosts`.
    case hostNotAllowed = "host_not_allowed"
    /// Check the path and the ID. Only recent operations and failovers are kept.
    case notFound = "not_found"
    /// Use a method listed in the `Allow` header.
    case methodNotAllowed = "method_not_allowed"
    /// Set `Accept` to one of the media types in `detail`.
    case notAcceptable = "not_acceptable"
    /// Check the operation in `blockers`. If it is still running, wait for it or cancel it.
    case conflictingOperation = "conflicting_operation"
    /// Fetch the operation to see its result. A finished operation cannot be changed.
    case operationEnded = "operation_ended"
    /// Check which shard owns the slot. To move it with its keys, use `POST /v1/migrations`.
    case slotBusy = "slot_busy"
    /// Form the cluster with `POST /v1/cluster/bootstrap`, or use `PUT /v1/slots/assignments`.
    case slotUnassigned = "slot_unassigned"
    /// Retry after `Retry-After`. The slot can be assigned once its previous owner is guaranteed to
    /// have stopped serving it.
    case slotQuarantined = "slot_quarantined"
    /// Fetch the resource again, check that your change still applies, and retry with the new
    /// `ETag` or revision.
    case preconditionFailed = "precondition_failed"
    /// Send a smaller body. `detail` gives the limit.
    case payloadTooLarge = "payload_too_large"
    /// Use the `Content-Type` given in `detail`.
    case unsupportedMediaType = "unsupported_media_type"
    /// Upload the data to the node that runs the import, at `import.node_url`.
    case wrongNode = "wrong_node"
    /// Resolve the problems in `blockers`. Use `?dry_run=true` to see which remain.
    case blocked
    /// Follow the advice in `detail`, such as raising the feature level.
    case unsupported
    /// Unassign the slots on one side, with `CLUSTER DELSLOTSRANGE` or `DELETE
    /// /v1/slots/assignments`.
    case slotsOverlap = "slots_overlap"
    /// Reset the nodes of one cluster with `CLUSTER RESET`, and add them one by one.
    case bothHaveSeveralNodes = "both_have_several_nodes"
    /// Join the cluster that `blockers` names, or send `DELETE /v1/cluster/join` to the other node.
    case peerJoiningElsewhere = "peer_joining_elsewhere"
    /// Start each new node with an empty data directory, never with a copy.
    case duplicateNode = "duplicate_node"
    /// Remove a node first.
    case clusterFull = "cluster_full"
    /// Install the cluster's release of ember-node on the joining node.
    case protocolVersion = "protocol_version"
    /// Use a new key for each new request.
    case idempotencyKeyReused = "idempotency_key_reused"
    /// Check `operation.error` and `operation.blockers`, fix the cause, and start a new operation.
    case operationFailed = "operation_failed"
    /// Start a new operation if needed. Completed steps were not rolled back.
    case operationCancelled = "operation_cancelled"
    /// Retry after `Retry-After`.
    case rateLimited = "rate_limited"
    /// Report a bug, and include `detail`, `instance` and the node's log.
    case internalError = "internal"
    /// Retry after `Retry-After`. If the error persists, start the voters that are down; see `GET
    /// /v1/raft/members`.
    case noQuorum = "no_quorum"
    /// Retry shortly. `detail` gives the reason.
    case notReady = "not_ready"
    /// Retry after the node has joined, or cancel the join with `DELETE /v1/cluster/join`.
    case nodeJoining = "node_joining"
    /// Send the request to another node.
    case shuttingDown = "shutting_down"
    /// Retry the request. Nothing was changed.
    case deadlineExceeded = "deadline_exceeded"
    /// Check that the node is running, and that both nodes can reach each other's cluster bus port.
    case nodeUnreachable = "node_unreachable"
    /// The change may still take effect. Retry it with the same `Idempotency-Key`.
    case outcomeUnknown = "outcome_unknown"

    /// The `type` of a problem with this code.
    package var type: String { "urn:ember-cluster:problem:" + rawValue }

    /// The HTTP status and the summary, which is the same for every problem of a code.
    public var summary: (status: Int, title: String) {
        switch self {
        case .invalidArgument: (400, "The request is invalid")
        case .malformedJSON: (400, "The body is not valid JSON")
        case .unauthenticated: (401, "Credentials are missing or invalid")
        case .forbidden: (403, "Permission denied")
        case .hostNotAllowed: (403, "The host or the origin is not allowed")
        case .notFound: (404, "The resource was not found")
        case .methodNotAllowed: (405, "The method is not allowed here")
        case .notAcceptable: (406, "No acceptable representation")
        case .conflictingOperation: (409, "A conflicting operation is running")
        case .operationEnded: (409, "The operation has ended")
        case .slotBusy: (409, "The slot is already assigned")
        case .slotUnassigned: (409, "The slot has no owner")
        case .slotQuarantined: (409, "The slot may still be served by its former owner")
        case .preconditionFailed: (412, "A precondition failed")
        case .payloadTooLarge: (413, "The body is too large")
        case .unsupportedMediaType: (415, "The media type is not supported")
        case .wrongNode: (421, "The request must be sent to another node")
        case .blocked: (422, "The request is blocked")
        case .unsupported: (422, "Not supported in the cluster's current state")
        case .slotsOverlap: (422, "Both clusters own the same slots")
        case .bothHaveSeveralNodes: (422, "Two multi-node clusters cannot be merged")
        case .peerJoiningElsewhere: (422, "The other node is joining another cluster")
        case .duplicateNode: (422, "A node with this ID is already a member")
        case .clusterFull: (422, "The cluster has reached its node limit")
        case .protocolVersion: (422, "The cluster bus protocol versions differ")
        case .idempotencyKeyReused: (422, "The Idempotency-Key belongs to another request")
        case .operationFailed: (424, "The operation has failed")
        case .operationCancelled: (424, "The operation was cancelled")
        case .rateLimited: (429, "Too many requests")
        case .internalError: (500, "Internal server error")
        case .noQuorum: (503, "The cluster has no quorum")
        case .notReady: (503, "The node is not ready")
        case .nodeJoining: (503, "The node is joining another cluster")
        case .shuttingDown: (503, "The node is shutting down")
        case .deadlineExceeded: (504, "The request timed out")
        case .nodeUnreachable: (504, "A required node is unreachable")
        case .outcomeUnknown: (504, "The outcome is unknown")
        }
    }

    /// Whether the same request may succeed later without anybody changing it.
    public var isRetryable: Bool {
        switch self {
        case .slotQuarantined, .rateLimited, .noQuorum, .notReady,
            .nodeJoining, .shuttingDown, .deadlineExceeded, .nodeUnreachable, .outcomeUnknown:
            true
        case .invalidArgument, .malformedJSON, .unauthenticated, .forbidden, .hostNotAllowed,
            .notFound,
            .methodNotAllowed, .notAcceptable, .conflictingOperation,
            .slotBusy, .slotUnassigned, .preconditionFailed,
            .payloadTooLarge, .unsupportedMediaType, .blocked, .slotsOverlap,
            .bothHaveSeveralNodes, .peerJoiningElsewhere, .duplicateNode, .clusterFull,
            .protocolVersion, .idempotencyKeyReused, .internalError,
            .operationEnded, .unsupported, .operationFailed, .operationCancelled, .wrongNode:
            false
        }
    }
}
