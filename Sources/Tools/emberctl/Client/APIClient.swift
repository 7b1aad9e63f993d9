import APIDocuments
import Synchronization

/// A synchronous client of the REST API. Several threads may use it at once.
///
/// A request goes to the node that answered last. If that node is gone, or says "try again", the
/// request goes to the next one. A `POST` keeps one idempotency key through all its attempts.
/// Every error is a ``CommandError``, or what a callback has thrown.
final class APIClient: Sendable {
    /// The most nodes that one request tries, of those that were learned from the cluster.
    private static let learnedLimit = 16

    private struct State {
        /// The one that answered last is the first.
        var endpoints: [Endpoint]
        /// Nodes of another cluster are skipped.
        var clusterID: String?
        /// The endpoint that is known to be of that cluster.
        var verified: Endpoint?
        /// A node that ``topology()`` does not add to the endpoints.
        var avoidedNodeID: String?
    }

    let credentials: Credentials
    /// For how long a request is repeated.
    let retryTimeout: Duration
    private let state: Mutex<State>
    private let transport: Transport

    init(
        endpoints: [Endpoint], credentials: Credentials, retryTimeout: Duration,
        transport: Transport = Transport()
    ) {
        precondition(!endpoints.isEmpty, "a client without endpoints")
        self.credentials = credentials
        self.retryTimeout = retryTimeout
        self.transport = transport
        state = Mutex(State(endpoints: endpoints))
    }

    /// The node that gets the next request.
    var endpoint: Endpoint { state.withLock { $0.endpoints[0] } }

    var endpoints: [Endpoint] { state.withLock { $0.endpoints } }

    var clusterID: String? { state.withLock { $0.clusterID } }

    var knowsCluster: Bool { clusterID != nil }

    /// From now on only nodes of this cluster get requests.
    func require(clusterID: String) { state.withLock { $0.clusterID = clusterID } }

    /// A client with the same credentials that talks to one node only.
    func pinned(to endpoint: Endpoint, retryTimeout: Duration? = nil) -> APIClient {
        // Sharing the open connections saves a TLS handshake.
        APIClient(
            endpoints: [endpoint], credentials: credentials,
            retryTimeout: retryTimeout ?? self.retryTimeout, transport: transport)
    }

    /// The API of a node: with TLS if the present endpoint has it. A token that has used only
    /// loopback, such as a tunnel, does not enter the network in clear if the node has TLS.
    func endpoint(of node: TopologyNodeDocument) -> Endpoint {
        let plain = Endpoint(host: node.host, port: node.http_port, usesTLS: false)
        let leavesLoopback = credentials.token != nil && endpoint.isLoopback && !plain.isLoopback
        let usesTLS =
            endpoint.usesTLS || node.http_tls_port == node.http_port
            || leavesLoopback && node.http_tls_port != nil
        let port = usesTLS ? node.http_tls_port ?? node.http_port : node.http_port
        return Endpoint(host: node.host, port: port, usesTLS: usesTLS)
    }

    /// Keeps retries away from a node that is about to leave the cluster.
    func avoid(nodeID: String) { state.withLock { $0.avoidedNodeID = nodeID } }

    // MARK: Requests

    func get<T: Decodable>(
        _ path: String, query: [String: String] = [:], as type: T.Type = T.self
    ) throws -> T {
        try send(APIRequest("GET", path, query: query)).decode(type)
    }

    /// The plan of a change. Nothing is changed.
    func dryRun(_ change: APIRequest) throws -> DryRunDocument {
        var request = change
        request.query["dry_run"] = "true"
        return try send(request).decode()
    }

    /// The items of all pages of a list, or its first `limit` items.
    func list<Page: Decodable, Item>(
        _ path: String, _ items: KeyPath<Page, [Item]>, query: [String: String] = [:],
        limit: Int = 1_000_000, onPage: (Page) -> Void = { _ in }
    ) throws -> [Item] {
        try list(APIRequest("GET", path, query: query), items, limit: limit, onPage: onPage)
    }

    /// The same, with the timeouts of the given request for each page.
    func list<Page: Decodable, Item>(
        _ request: APIRequest, _ items: KeyPath<Page, [Item]>, limit: Int = 1_000_000,
        onPage: (Page) -> Void = { _ in }
    ) throws -> [Item] {
        var request = request
        var all: [Item] = []
        repeat {
            request.query["page_size"] = String(min(max(limit - all.count, 1), 1_000))
            let response = try send(request)
            let page = try response.decode(Page.self)
            onPage(page)
            all += page[keyPath: items]
            guard !page[keyPath: items].isEmpty else { break }
            request.query["page_token"] = try response.decode(PageEnd.self).next_page_token
        } while request.query["page_token"] != nil && all.count < limit
        return all
    }

    /// Reads the topology, and keeps its nodes as further endpoints.
    @discardableResult
    func topology() throws -> TopologyDocument {
        let response = try send(APIRequest("GET", "/v1/topology"))
        let topology = try response.decode(TopologyDocument.self)
        // A node that announces a loopback address cannot be reached from another machine.
        let avoided = state.withLock { $0.avoidedNodeID }
        let learned = topology.nodes.filter { $0.health == "alive" && $0.id != avoided }.map {
            endpoint(of: $0)
        }
        .filter { !$0.isLoopback || response.endpoint.isLoopback }.prefix(Self.learnedLimit)
        state.withLock { state in
            let known = state.endpoints
            state.endpoints += learned.filter { !known.contains($0) }
            state.clusterID = topology.cluster_id
            state.verified = response.endpoint
        }
        return topology
    }

    /// Returns a reply with a status of 2xx, and throws for every other one.
    @discardableResult
    func send(_ request: APIRequest) throws -> APIResponse {
        try send(request, download: nil)
    }

    /// Streams the body of the reply. After `begin` the request is not repeated: a stream that
    /// breaks throws an error with the status `unavailable`.
    @discardableResult
    func download(
        _ request: APIRequest, begin: @escaping (APIResponse) throws -> Void = { _ in },
        receive: @escaping (UnsafeRawBufferPointer) throws -> Void
    ) throws -> APIResponse {
        try send(request, download: Download(begin: begin, receive: receive))
    }

    // MARK: Retries

    private func send(_ request: APIRequest, download: Download?) throws -> APIResponse {
        var request = request
        if request.method == "POST", request.needsKey, request.headers["Idempotency-Key"] == nil {
            let parts = (0..<2).map { _ in String(UInt64.random(in: 0 ... .max), radix: 16) }
            request.headers["Idempotency-Key"] = "emberctl-" + parts.joined()
        }
        var retry = RetryState(for: request, until: request.deadline ?? .now + retryTimeout)
        retry.hasToken = credentials.token != nil
        retry.wasAdmitted = state.withLock { $0.clusterID != nil }
        while true {
            for endpoint in state.withLock({ $0.endpoints }) {
                var hasBegun = false
                let watched = download.map { download in
                    let begin = { (response: APIResponse) throws in
                        hasBegun = true
                        try download.begin(response)
                    }
                    return Download(begin: begin, receive: download.receive)
                }
                do {
                    let response = try attempt(request, at: endpoint, download: watched)
                    if response.isSuccess { return response }
                    if response.status == 401 { demote(endpoint) }
                    try retry.record(response)
                } catch let error as TransportError {
                    demote(endpoint)
                    guard !hasBegun else {
                        throw CommandError(
                            "the stream from \(endpoint) was interrupted: \(error.reason)",
                            status: .unavailable)
                    }
                    try retry.record(error, at: endpoint)
                }
            }
            try Interrupt.sleep(try retry.endRound())
        }
    }

    private func attempt(
        _ request: APIRequest, at endpoint: Endpoint, download: Download?
    ) throws -> APIResponse {
        if let refusal = try verify(endpoint) { return refusal }
        let response = try transport.perform(
            request, at: endpoint, as: credentials, download: download)
        state.withLock { state in
            let others = state.endpoints.filter { $0 != endpoint }
            state.endpoints = [endpoint] + others
        }
        return response
    }

    /// A removed node still answers at its address, but for a cluster of its own.
    ///
    /// - Returns: The node's refusal, if it does not say which cluster it is of.
    private func verify(_ endpoint: Endpoint) throws -> APIResponse? {
        guard let expected = state.withLock({ $0.verified == endpoint ? nil : $0.clusterID })
        else { return nil }
        let response: APIResponse
        do {
            response = try transport.perform(
                APIRequest("GET", "/v1/cluster"), at: endpoint, as: credentials, download: nil)
        } catch var error as TransportError {
            // The request itself has not left.
            error.wasSent = false
            throw error
        }
        // A user without a role can only ask who it is.
        if response.status == 403 { return nil }
        guard response.isSuccess else { return response }
        let found = try response.decode(ClusterDocument.self).id
        guard found == expected else {
            throw TransportError(
                reason:
                    "The node belongs to cluster \(Format.id(found)), not \(Format.id(expected))",
                wasSent: false, isAboutTLS: false, isOfOtherCluster: true)
        }
        state.withLock { $0.verified = endpoint }
        return nil
    }

    /// Makes the endpoint the last one to be tried.
    func demote(_ endpoint: Endpoint) {
        state.withLock { state in
            let others = state.endpoints.filter { $0 != endpoint }
            state.endpoints = others + [endpoint]
            if state.verified == endpoint { state.verified = nil }
        }
    }
}

private struct PageEnd: Decodable {
    var next_page_token: String?
}
