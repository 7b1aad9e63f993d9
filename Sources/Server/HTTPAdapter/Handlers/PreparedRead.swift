// Reads must not delay changes, and must cost the same however many clients send them. So a reply
// is prepared once, on a thread for reads, and goes to all clients that have asked for the same.
// See "Readers cannot block changes" in HTTPAdapter/DESIGN.md.

import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import Synchronization

extension ClusterView {
    /// For how long something that was rendered now stays true: until a pause ends. Other effects
    /// of the clock show within a second.
    ///
    /// - Parameter end: When the rendering has ended. The second counts from then, because a slow
    ///   reply would otherwise be out of date before anybody could reuse it.
    func validity(from now: Int64, renderedAt end: Int64) -> Range<Int64> {
        now..<state.automation.pauses.map(\.expiresAt).filter { $0 > now }.reduce(
            max(now, end) + 1_000, Swift.min)
    }
}

/// The replies of one operation that reads.
///
/// A request joins an equal one that has not begun yet, never one that runs. So its reply shows
/// everything that had happened when it came. Only a reply that follows from the content of the
/// view is reused later, because the node knows when that content changes.
final class PreparedRead: Sendable {
    /// Clients choose the queries. Replies to further ones are not kept.
    private static let keptLimit = 16

    /// For how long a local reply can be reused.
    enum Reuse {
        case never
        /// It depends only on the query and the content of the view.
        case untilChange
        /// It depends on the clock too.
        case briefly
    }

    /// The time and the content of the view for which a reply holds.
    private struct Validity {
        /// Of ``PublishedState/content``.
        var generation: UInt64 = 0
        var times: Range<Int64> = 0..<0
    }

    private struct Kept {
        var validity = Validity()
        var responses: [[HTTPRequest.QueryItem]: HTTPResponse] = [:]
    }

    private let service: ClusterService
    private let reuse: Reuse
    private let queue: ReadQueue
    private let kept = Mutex(Kept())

    /// - Parameter executor: Runs the handlers; nil for the threads of all other tasks.
    init(of service: ClusterService, reuse: Reuse, on executor: (any TaskExecutor)?) {
        self.service = service
        self.reuse = reuse
        queue = ReadQueue(on: executor)
    }

    /// Makes equal requests share one run of the handler.
    ///
    /// - Parameters:
    ///   - locate: Finds the node that has the answer; nil for the requests of other nodes.
    ///   - handler: Its reply may depend on the path, the query and the client's role.
    func sharing(
        at locate: Forwarder.Locator?, _ handler: @escaping Route.Choosing
    ) -> Route.Choosing {
        { [self] request throws(Problem) in
            let query = request.queryItems
            let consistency = try QueryParameters(query).choice("consistency", of: Consistency.self)
            let group = ReadQueue.Group(
                node: try locate?(request), consistency: consistency ?? .local)
            let isKept =
                reuse != .never && group.consistency == .local && group.node == service.view.selfID
            if isKept, let known = keptResponse(to: query) { return .ready(known) }
            return .later { () async throws(Problem) in
                try await self.queue.response(to: request, in: group) { () async throws(Problem) in
                    guard isKept else { return try await handler(request).response }
                    return try await self.keeping(request, handler)
                }
            }
        }
    }

    /// The reply that is at hand for this query. It takes constant time, so the server's thread may
    /// call it.
    func keptResponse(to query: [HTTPRequest.QueryItem]) -> HTTPResponse? {
        let generation = service.published.content.generation
        let now = service.wallMilliseconds()
        return kept.withLock { kept in
            guard kept.validity.generation == generation, kept.validity.times.contains(now)
            else { return nil }
            return kept.responses[query]
        }
    }

    private func keeping(
        _ request: HTTPRequest, _ handler: Route.Choosing
    ) async throws(Problem) -> HTTPResponse {
        // The run before this one may have rendered the same reply.
        if let known = keptResponse(to: request.queryItems) { return known }
        // The generation is read before the view that the reply shows.
        var validity = Validity(generation: service.published.content.generation)
        let start = service.wallMilliseconds()
        let view = service.localReading.view
        let response = try await handler(request).response
        validity.times =
            reuse == .briefly
            ? view.validity(from: start, renderedAt: service.wallMilliseconds()) : .min ..< .max
        keep(response, to: request.queryItems, validity)
        return response
    }

    private func keep(
        _ response: HTTPResponse, to query: [HTTPRequest.QueryItem], _ validity: Validity
    ) {
        kept.withLock { kept in
            guard validity.generation >= kept.validity.generation else { return }
            if validity.generation > kept.validity.generation
                || !kept.validity.times.contains(validity.times.lowerBound)
            {
                kept = Kept(validity: validity)
            }
            guard query.isEmpty || kept.responses.count < Self.keptLimit else { return }
            kept.responses[query] = response
        }
    }
}
