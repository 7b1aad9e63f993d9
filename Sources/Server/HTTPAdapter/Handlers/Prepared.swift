// Reads must cost the same in a large cluster. So what grows with the cluster is rendered once for
// each content of the view, and then reused.

import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import Synchronization

/// Values that follow from the content of a view and from the wall clock. They must not show the
/// times and counters that ``ClusterView/hasSameContent(as:)`` leaves out.
final class Prepared<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    /// Clients choose the keys. Values for further ones are not kept.
    private static var keyLimit: Int { 16 }

    private struct State {
        let view: ClusterView
        let validity: Range<Int64>
        var values: [Key: Value] = [:]

        func isValid(for other: ClusterView, at now: Int64) -> Bool {
            validity.contains(now) && view.hasSameContent(as: other)
        }
    }

    private let state = Mutex<State?>(nil)

    /// - Parameter now: Milliseconds since 1970.
    func value<Failure>(
        for key: Key, in view: ClusterView, at now: Int64, make: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let known = state.withLock { $0 }
        let isValid = known?.isValid(for: view, at: now) == true
        if isValid, let value = known?.values[key] { return value }
        // Two threads may both get here, which does no harm.
        let value = try make()
        var next = (isValid ? known : nil) ?? State(view: view, validity: view.validity(from: now))
        if next.values.count < Self.keyLimit { next.values[key] = value }
        state.withLock { [next] in $0 = next }
        return value
    }
}

extension ClusterView {
    /// For how long something that was rendered now stays true: until a pause ends. Other effects
    /// of the clock show within a second.
    fileprivate func validity(from now: Int64) -> Range<Int64> {
        now..<state.automation.pauses.map(\.expiresAt).filter { $0 > now }.reduce(
            now + 1_000, Swift.min)
    }
}

/// The replies of one read that clients poll.
final class PreparedRead: Sendable {
    private struct Plain {
        /// Of ``PublishedState/content``.
        let generation: UInt64
        let validity: Range<Int64>
        let response: HTTPResponse
    }

    private let service: ClusterService
    private let path: String
    private let read: ControlHandlers.Read
    private let replies = Prepared<[HTTPRequest.QueryItem], HTTPResponse>()
    private let plain = Mutex<Plain?>(nil)

    /// - Parameter read: Its reply may depend on nothing of the request but the query.
    init(_ path: String, of service: ClusterService, _ read: @escaping ControlHandlers.Read) {
        self.service = service
        self.path = path
        self.read = read
    }

    func response(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        try replies.value(for: request.queryItems, in: reading.view, at: service.wallMilliseconds())
        { () throws(Problem) in try read(request, reading).versioned(by: reading.view) }
    }

    /// The reply to a request without a query. It does not touch the view while that has the same
    /// content. After an error it is nil, and ``response(_:_:)`` reports the error.
    func plainResponse() -> HTTPResponse? {
        let generation = service.published.content.generation
        let now = service.wallMilliseconds()
        let known = plain.withLock { plain -> HTTPResponse? in
            guard plain?.generation == generation, plain?.validity.contains(now) == true
            else { return nil }
            return plain?.response
        }
        if let known { return known }
        let reading = service.localReading
        guard let id = RequestID("prepared"),
            let response = try? read(HTTPRequest(method: .get, path: path, requestID: id), reading)
                .versioned(by: reading.view)
        else { return nil }
        let validity = reading.view.validity(from: now)
        plain.withLock {
            $0 = Plain(generation: generation, validity: validity, response: response)
        }
        return response
    }
}
