// Any node answers everything (see "Any node answers" in ClusterService/DESIGN.md). If only another
// node has the answer, the request goes there over the bus, and the client gets that node's reply.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import Synchronization

/// Both ends of forwarding. The node that the client has called checks the credentials. The other
/// node only runs the handler, and never forwards again.
final class Forwarder: Sendable {
    /// Finds the node that has the answer.
    typealias Locator = @Sendable (HTTPRequest) throws(Problem) -> NodeID

    /// For a request that takes no time at the other node.
    static let timeout = Duration.seconds(3)

    /// When this node answers by itself after all.
    enum Fallback {
        case never
        /// The other node does not answer.
        case withoutReply
        /// Also if it answers with an error. It may run an older release, or its reply may be too
        /// large for the bus.
        case withoutSuccess
    }

    private struct Operation {
        let method: HTTPMethod
        let handler: Route.Choosing
    }

    private let service: ClusterService
    /// By `operationId`, which must stay the same in later releases. It is filled
    /// while the routes are made.
    private let operations = Mutex<[String: Operation]>([:])

    init(_ service: ClusterService) { self.service = service }

    // MARK: Asking

    /// Makes the handler of the row run at the node that `locate` finds.
    func route(
        _ row: RouteRow, to locate: @escaping Locator, within timeout: Duration = Forwarder.timeout,
        fallback: Fallback, _ handler: @escaping Route.Choosing
    ) -> Route.Choosing {
        let id = row.id
        return { [self] request throws(Problem) in
            let node = try locate(request)
            guard node != service.view.selfID else { return try handler(request) }
            return .later { () async throws(Problem) in
                do throws(Problem) {
                    let reply = try await self.forward(request, as: id, to: node, within: timeout)
                    if reply.status == 200 || fallback != .withoutSuccess { return reply }
                } catch {
                    guard fallback != .never else { throw error.at(self.service.view) }
                }
                return try await handler(request).response
            }
        }
    }

    private func forward(
        _ request: HTTPRequest, as id: String, to node: NodeID, within timeout: Duration
    ) async throws(Problem) -> HTTPResponse {
        guard let bus = service.view.state.nodes[node]?.address.busAuthority else {
            throw Problem(
                service.view.remembered == nil ? ClusterError.unknownNode(node) : .noLeader)
        }
        var request = request
        if request.parameters["id"] == "self" {
            request.parameters["id"] = "\(service.view.selfID)"
        }
        let forwarded = try ForwardedRequest(request, as: id, to: node)
        let outcome: ForwardOutcome
        do { outcome = try await service.forward(.client(forwarded), within: timeout) } catch {
            throw Problem(error)
        }
        switch outcome {
        case .answered(.client(let reply)): return HTTPResponse(reply)
        case .answered(.answer): throw Problem(needing: node, "sent an unexpected response")
        case .notReached(.closed):
            throw Problem(
                needing: node,
                "closed the cluster bus connection at \(bus)")
        case .notReached(let failure):
            throw Problem(needing: node, "cannot be reached: \(failure.explanation(of: bus))")
        case .silent: throw Problem(needing: node, "is not responding at \(bus)")
        }
    }

    // MARK: Answering

    /// Lets the handler answer the requests that other nodes forward for this row.
    func serve(_ row: RouteRow, by handler: @escaping Route.Choosing) {
        operations.withLock { $0[row.id] = Operation(method: row.method, handler: handler) }
    }

    func answer(_ forwarded: ForwardedRequest) async -> ForwardedReply {
        let operation = operations.withLock { $0[forwarded.operation] }
        let request = HTTPRequest(forwarded, method: operation?.method ?? .get)
        do throws(Problem) {
            guard let operation else { throw Problem(needingNewer: forwarded.node) }
            return try ForwardedReply(limiting: await operation.handler(request).response)
        } catch {
            return ForwardedReply(error.response(request.requestID))
        }
    }
}

extension Problem {
    /// Only this node has the answer.
    ///
    /// - Parameter trouble: A clause about the node, without its subject.
    init(needing node: NodeID, _ trouble: String, blocker: BlockerCode = .nodeUnreachable) {
        self.init(
            .nodeUnreachable,
            "This request must be served by node \(node), which \(trouble).")
        block(blocker, "node:\(node)", "the node \(trouble)")
        retryAfter = .seconds(1)
    }

    fileprivate init(needingNewer node: NodeID) {
        self.init(
            needing: node,
            """
            runs an older release that cannot serve this request when it is forwarded; upgrade \
            that node and retry
            """,
            blocker: .olderRelease)
    }
}

// MARK: Between HTTP and the bus

/// The client of a forwarded request, as the first node has admitted it. A change is made and
/// audited in its name. No header field of the client's own can set this.
struct ForwardedClient: Sendable {
    let principal: Principal
    let address: String
}

extension ForwardedClient {
    fileprivate var fields: [ForwardedField] {
        [
            ForwardedField("Client-Name", principal.name.utf8),
            ForwardedField("Client-Role", (principal.role?.name ?? "").utf8),
            ForwardedField("Client-Address", address.utf8),
        ]
    }

    fileprivate init?(_ headers: HTTPRequest.Headers) {
        guard let name = headers["Client-Name"], let address = headers["Client-Address"] else {
            return nil
        }
        let role = AccessRole.allCases.first { $0.name == headers["Client-Role"] }
        self.init(principal: Principal(name: name, role: role), address: address)
    }
}

extension ForwardedRequest {
    fileprivate init(_ request: HTTPRequest, as id: String, to node: NodeID) throws(Problem) {
        var headers = [ForwardedField("X-Request-Id", request.requestID.description.utf8)]
        if let principal = request.login?.principal {
            headers +=
                ForwardedClient(principal: principal, address: "\(request.clientAddress)").fields
        }
        for name in ["Accept", "If-Match", "Idempotency-Key", "X-Reason"] {
            if let value = request.headers[name] {
                headers.append(ForwardedField(name, value.utf8))
            }
        }
        self.init(
            to: node, operation: id, path: request.path,
            parameters: request.parameters.map { ForwardedField($0.key, $0.value.utf8) },
            query: request.queryItems.map { ForwardedField($0.name, $0.value ?? []) },
            headers: headers)
        // The other node would close the stream.
        let lengths = (parameters + query + headers).flatMap {
            [$0.name.utf8.count, $0.value.count]
        }
        guard query.count <= Self.fieldLimit, path.utf8.count <= Self.textByteLimit,
            lengths.allSatisfy({ $0 <= Self.textByteLimit })
        else {
            throw Problem(
                .invalidArgument,
                """
                The request is too large to forward to node \(node). Use fewer or shorter \
                parameters, or send the request directly to that node.
                """)
        }
    }
}

extension HTTPRequest {
    init(_ request: ForwardedRequest, method: HTTPMethod) {
        let headers = Headers(request.headers.map(\.pair))
        let id = headers["X-Request-Id"].flatMap(RequestID.init) ?? .forwarded
        // Handlers rely on the parameters of their path. Those that are missing are empty.
        let given = request.parameters.map { ($0.name, $0.pair.value) }
        self.init(
            method: method, path: request.path,
            parameters: Dictionary(given + [("id", ""), ("slot", "")]) { first, _ in first },
            queryItems: request.query.map { QueryItem(name: $0.name, value: $0.value) },
            headers: headers, requestID: id)
        identity = ForwardedClient(headers)
    }
}

extension RequestID {
    /// For a request of another node that has no id of a client.
    static var forwarded: RequestID {
        guard let id = RequestID("forwarded") else {
            preconditionFailure("a word is no request id")
        }
        return id
    }
}

extension ForwardedReply {
    /// - Throws: If the body is too large for the bus.
    init(limiting response: HTTPResponse) throws(Problem) {
        guard response.body?.count ?? 0 <= Self.bodyByteLimit else {
            throw Problem(
                parameter: "page_size",
                """
                must be lower, because a response forwarded from another node is limited to \
                \(Self.bodyByteLimit) bytes
                """)
        }
        self.init(response)
    }

    init(_ response: HTTPResponse) {
        let own = [("Content-Type", response.contentType), ("ETag", response.etag)]
        self.init(
            status: response.status,
            headers: own.compactMap { name, value in value.map { ForwardedField(name, $0.utf8) } }
                + response.headers.map { ForwardedField($0.name, $0.value.utf8) },
            body: response.body?.array ?? [])
    }
}

extension HTTPResponse {
    fileprivate init(_ reply: ForwardedReply) {
        self.init(status: reply.status, body: reply.body.isEmpty ? nil : ByteBlock(reply.body))
        for field in reply.headers.map(\.pair) {
            switch field.name {
            case "Content-Type": contentType = field.value
            case "ETag": etag = field.value
            default: headers.append(field)
            }
        }
    }
}

extension ForwardedField {
    fileprivate var pair: (name: String, value: String) {
        (name, String(decoding: value, as: UTF8.self))
    }
}
