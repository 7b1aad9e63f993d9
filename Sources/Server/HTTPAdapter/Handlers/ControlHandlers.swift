// The operations of the API. Each is a function named like the contract's operationId, in the file
// of its resource: it decodes, calls one function of the service layer, and encodes.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import JSONCoding

struct ControlHandlers: Sendable {
    /// During a change it acts for the client, and on its terms.
    var service: ClusterService
    let about: ControlAPI.Settings.About
    let polls: LongPolls
    let forwarder: Forwarder
    let metrics: MetricsCollector
    let log: RecentLog
    /// Who may read `/metrics`.
    let metricsAccess: AccessRequirement
    /// See ``ControlAPI/Settings/readExecutor``.
    var readExecutor: (any TaskExecutor)?
    /// See ``ControlAPI/Settings/monitoringExecutor``.
    var monitoringExecutor: (any TaskExecutor)?

    /// Long polls end before the connection's deadline, and before common proxies time out.
    static let waitLimit = Duration.seconds(60)
    static let waitDeadline = Duration.seconds(75)
}

// MARK: What the operations share

extension ControlHandlers {
    /// Calls the service, and turns its error into a problem.
    func result<Value>(
        of call: @autoclosure () async throws(ClusterError) -> Value
    ) async throws(Problem) -> Value {
        do { return try await call() } catch { throw problem(error) }
    }

    /// The same for a call that does not wait.
    func value<Value>(of call: @autoclosure () throws(ClusterError) -> Value) throws(Problem)
        -> Value
    {
        do { return try call() } catch { throw problem(error) }
    }

    /// The reply to a deletion, and to any other change that has no resource to show.
    ///
    /// - Parameter pending: The nodes that have not confirmed a change that waits for all nodes.
    func changeResult(pending: [String] = []) throws(Problem) -> HTTPResponse {
        try reply(ChangeResultDocument(pending_node_ids: pending), from: localReading)
    }

    /// Starts an operation, and waits for it as long as `wait` asks.
    ///
    /// - Parameter decode: Runs when the query has been checked. A repeat does not need it.
    func submit(
        _ decode: @autoclosure () throws -> JobSubmission, by request: HTTPRequest
    ) async throws -> Change {
        let wait = try wait(request.query("wait"))
        return try await service.submit(decode(), createdBy: origin(of: request), waiting: wait)
            .replying(accepted)
    }

    func problem(_ error: ClusterError) -> Problem { Problem(error).at(service.view) }

    /// For a thing that the service layer has no error for.
    func missing(_ detail: String) -> Problem { Problem(.notFound, detail).at(service.view) }

    /// A reply of this version of the API: JSON, dated with the topology that it shows.
    func reply(
        _ document: some Encodable, status: Int = 200, from reading: Reading,
        taggedBy revision: Revision? = nil, headers: [(name: String, value: String)] = []
    ) throws(Problem) -> HTTPResponse {
        let body: ByteBlock
        do { body = try JSONWriter.write(document) } catch {
            throw Problem(.internalError, "Cannot encode the response as JSON: \(error).")
        }
        let tag = revision.map {
            EntityTag(revision: $0, of: reading.view.state.id, body: body)
        }
        return HTTPResponse(
            status: status, contentType: "application/json", etag: tag?.description,
            headers: reading.headers + headers, body: body)
    }
}

extension Problem {
    /// The same problem, with the revision and the leader of the view.
    func at(_ view: ClusterView) -> Problem {
        var problem = self
        problem.revision = view.state.revision
        problem.leader = view.leader?.baseURL
        return problem
    }
}

extension Reading {
    /// How fresh the reply is; on every reply that shows the committed state.
    var headers: [(name: String, value: String)] {
        var headers = [
            ("X-Revision", String(view.state.revision)),
            ("X-Consistency", view.isStale ? "stale" : consistency.rawValue),
        ]
        if let leader = view.leader { headers.append(("X-Leader", leader.id.description)) }
        return headers
    }
}

extension ControlHandlers {
    /// A read that answers from a view. It does not wait.
    typealias Read = @Sendable (HTTPRequest, Reading) throws(Problem) -> HTTPResponse
    /// The same for a read that may have to wait for more than its view.
    typealias WaitingRead = @Sendable (HTTPRequest, Reading) throws(Problem) -> Route.Answer

    func reading(_ read: @escaping Read) -> Route.Choosing {
        reading { request, reading throws(Problem) in .ready(try read(request, reading)) }
    }

    /// Reads from the view that `?consistency=` asks for. Only a linearizable one has to wait.
    func reading(_ read: @escaping WaitingRead) -> Route.Choosing {
        { request throws(Problem) in
            let query = QueryParameters(request.queryItems)
            switch try query.choice("consistency", of: Consistency.self) ?? .local {
            case .local:
                return try read(request, localReading)
            case .linearizable:
                return .later { () async throws(Problem) in
                    let reading = try await result(of: await service.linearizableReading())
                    return try await read(request, reading).response
                }
            }
        }
    }

    var localReading: Reading { service.localReading }

    /// The id of an operation out of the path.
    func jobID(in request: HTTPRequest) throws(Problem) -> JobID {
        guard let id = JobID(request.parameter("id")) else {
            throw Problem(parameter: "id", "must be a UUID")
        }
        return id
    }

    /// The name of the client, for the record of a job.
    func origin(of request: HTTPRequest) -> String {
        let user = (try? caller(of: request))?.principal.name ?? User.defaultName
        let address = request.clientAddress.hostDescription
        return Job.Creator.client(.rest, user: user, address: address).text
    }
}

extension ClusterNode {
    /// Where its API is; with TLS if it has a port for that.
    var baseURL: String {
        (tls == nil ? "http://" : "https://")
            + NodeAddress.authority(address.host, tls?.http ?? address.httpPort)
    }

    /// The same, but a client without TLS gets the plain port if there is one.
    func baseURL(forTLS isTLS: Bool) -> String {
        guard !isTLS, tls?.http != address.httpPort else { return baseURL }
        return "http://" + NodeAddress.authority(address.host, address.httpPort)
    }
}
