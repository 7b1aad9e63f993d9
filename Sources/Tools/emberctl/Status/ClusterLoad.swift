import APIDocuments
import Glibc
import HostSystem
import Synchronization

/// What `emberctl top` shows. With `-o json` it is the output. A part is nil if its request has
/// failed, or if the role may not read it.
struct ClusterLoad: Codable {
    var latency: LatencyDocument?
    /// Grouped by host, name and user.
    var clients: ClientsDocument?
    var slow_commands: SlowCommandsDocument?
    var keys_by_requests: HotKeysDocument?
    var keys_by_bytes: HotKeysDocument?
    /// One message for each reason why parts are missing.
    var warnings: [String] = []
}

extension ClusterLoad {
    private static let keyWindow = Duration.seconds(2)

    /// Sends all requests at once, so that they describe the same moment, and so that their waits
    /// for a slow node do not add up. Throws if none of them succeeds.
    ///
    /// - Parameter node: The ID of the only node of interest.
    init(asking client: APIClient, node: String?, keyQuery: [String: String]) throws {
        let identity: IdentityDocument = try client.get("/v1/whoami")
        let hasty = client.pinned(to: client.endpoint, retryTimeout: .zero)
        let times = BackgroundRead(APIRequest("GET", "/v1/latency"), with: hasty)
        // Each refused request would be an entry of the audit log.
        if identity.role == "viewer" {
            latency = try times.value()
            warnings = ["clients, slow commands and keys require the operator role"]
        } else {
            try read(times, with: hasty, node: node, keyQuery: keyQuery)
        }
        if let node { keep(node) }
    }

    private mutating func read(
        _ times: BackgroundRead, with client: APIClient, node: String?,
        keyQuery: [String: String]
    ) throws {
        var query = ["top_count": "200"]
        query["node_id"] = node
        let log = BackgroundRead(
            APIRequest("GET", "/v1/slow_commands", query: query), with: client)
        query["group_by"] = "host,name,user"
        query["order_by"] = "time"
        let groups = BackgroundRead(
            APIRequest("GET", "/v1/clients", query: query), with: client)
        let keys = ["requests", "bytes"].map { order in
            var request = APIRequest("GET", "/v1/keys/hot", query: keyQuery)
            request.query["order_by"] = order
            request.query["top_count"] = "100"
            request.query["window"] = "\(Self.keyWindow.milliseconds)ms"
            request.timeout += Self.keyWindow
            return BackgroundRead(request, with: client)
        }
        let reads = OptionalReads()
        latency = reads.fetch("the latency") { try times.value() as LatencyDocument }
        clients = reads.fetch("the clients") { try groups.value() as ClientsDocument }
        slow_commands = reads.fetch("the slow commands") { try log.value() as SlowCommandsDocument }
        keys_by_requests = reads.fetch("the keys") { try keys[0].value() as HotKeysDocument }
        keys_by_bytes = reads.fetch("the keys") { try keys[1].value() as HotKeysDocument }
        warnings = reads.warnings
        let parts: [Any?] = [latency, clients, slow_commands, keys_by_requests, keys_by_bytes]
        // If all have failed, the error of one says why, and gives the exit status.
        if parts.allSatisfy({ $0 == nil }) { latency = try times.value() }
    }

    /// The API cannot filter these parts by node.
    private mutating func keep(_ node: String) {
        latency?.nodes.removeAll { $0.node_id != node }
        latency?.unreported_node_ids.removeAll { $0 != node }
        for part in [\Self.keys_by_requests, \.keys_by_bytes] {
            self[keyPath: part]?.keys.removeAll { !$0.node_ids.contains(node) }
            self[keyPath: part]?.unreported_node_ids.removeAll { $0 != node }
        }
    }
}

/// A request that runs on a thread of its own.
private final class BackgroundRead {
    private final class Outcome: Sendable {
        let result = Mutex<Result<APIResponse, any Error>?>(nil)
    }

    private let outcome = Outcome()
    /// Nil once it has been joined.
    private var thread: pthread_t?

    init(_ request: APIRequest, with client: APIClient) {
        thread = startThread { [outcome] in
            let result = Result { try client.send(request) }
            outcome.result.withLock { $0 = result }
        }
    }

    /// Waits for the reply.
    func value<Document: Decodable>() throws -> Document {
        if let thread = thread.take() { pthread_join(thread, nil) }
        guard let result = outcome.result.withLock({ $0 }) else {
            preconditionFailure("a request has ended without a result")
        }
        return try result.get().decode()
    }
}
