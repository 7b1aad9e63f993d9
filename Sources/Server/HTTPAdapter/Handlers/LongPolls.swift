// `?since=VERSION&wait=30s`: a read waits until its reply differs from the one that the client has.
// The read is simply repeated, so a collection needs no code for this.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import RaftConsensus
import Synchronization

/// The long polls of all collections. A poll ends when its task is cancelled.
final class LongPolls: Sendable {
    private let service: ClusterService
    private let count = Atomic<Int>(0)

    init(_ service: ClusterService) { self.service = service }

    /// Gives the replies of a read a version and an `ETag`.
    func versioning(_ read: @escaping Route.Choosing) -> Route.Choosing {
        { [service] request in
            .later { () async throws(Problem) in
                try await read(request).response.versioned(by: service.view)
            }
        }
    }

    /// Gives a read `since` and `wait`. Its replies must have a version.
    func polling(_ read: @escaping Route.Choosing) -> Route.Choosing {
        { [self] request throws(Problem) in
            var plain = request
            var own = request
            plain.queryItems.removeAll { $0.name == "since" || $0.name == "wait" }
            own.queryItems.removeAll { $0.name != "since" && $0.name != "wait" }
            let query = try own.query("since", "wait")
            let wait = try query.duration("wait", in: .zero...ControlHandlers.waitLimit) ?? .zero
            guard let since = try Since(query) else { return try read(plain) }
            return .later { [plain] () async throws(Problem) in
                try await self.poll(since: since, for: wait) { () throws(Problem) in try read(plain)
                }
            }
        }
    }

    private func poll(
        since: Since, for wait: Duration, _ read: () throws(Problem) -> Route.Answer
    ) async throws(Problem) -> HTTPResponse {
        count.add(1, ordering: .relaxed)
        defer { count.subtract(1, ordering: .relaxed) }
        let end = service.now().advanced(by: wait)
        var since = since
        while true {
            let generation = service.published.content.generation
            let isBehind = since.isAhead(of: service.view)
            let response = try await read().response
            if response.status != 200 || !isBehind && since.isOutdated(by: response) {
                return response
            }
            guard await waitForChange(after: generation, until: end) else {
                guard isBehind else { return response }
                throw Problem(
                    ClusterError.notReady(
                        """
                        this node has not caught up with the cluster version given in the \
                        parameter 'since'; retry, or omit the parameter
                        """))
            }
        }
    }

    /// Gives the read of the plan its `wait`. The client's node waits, and asks whichever node
    /// leads at the time. So the wait outlasts a change of leader.
    func waitingForShape(_ read: @escaping Route.Choosing) -> Route.Choosing {
        { [self] request throws(Problem) in
            var plain = request
            var own = request
            plain.queryItems.removeAll { $0.name == "wait" }
            own.queryItems.removeAll { $0.name != "wait" }
            let wait = try own.query("wait").duration("wait", in: .zero...ControlHandlers.waitLimit)
            guard let wait, wait > .zero else { return try read(plain) }
            return .later { [plain] () async throws(Problem) in
                try await self.pollShape(for: wait) { () throws(Problem) in try read(plain) }
            }
        }
    }

    private func pollShape(
        for wait: Duration, _ read: () throws(Problem) -> Route.Answer
    ) async throws(Problem) -> HTTPResponse {
        count.add(1, ordering: .relaxed)
        defer { count.subtract(1, ordering: .relaxed) }
        let end = service.now().advanced(by: wait)
        while true {
            let generation = service.published.content.generation
            do throws(Problem) {
                var response = try await read().response
                // A node that has just lost the lead answers 503.
                let isPending = response.isUnconverged || response.status == 503
                guard isPending, await waitForChange(after: generation, until: end) else {
                    if response.isUnconverged { response.status = 202 }
                    return response
                }
            } catch {
                guard error.isRetryable, await waitForChange(after: generation, until: end) else {
                    throw error
                }
            }
        }
    }

    /// Waits until the read may have another reply. The more polls there are, the longer each one
    /// pauses: together they read at most 1,000 times a second, and 100 times in a quiet cluster.
    ///
    /// - Returns: False if the time was over already, the task is cancelled or the node stops.
    private func waitForChange(after generation: UInt64, until end: Instant) async -> Bool {
        let left = service.now().duration(to: end)
        let polls = count.load(ordering: .relaxed)
        guard left > .zero else { return false }
        let content = service.published.content
        // Keys, files and the clock are not part of the view.
        let hasChanged = await withTimeout(min(left, .milliseconds(max(1_000, 10 * polls)))) {
            try? await Task.sleep(for: .milliseconds(max(5, polls)))
            return await content.wait(after: generation)
        }
        return hasChanged ?? !Task.isCancelled
    }
}

/// What the client has.
private enum Since: Sendable {
    case version(CollectionVersion)
    /// A revision of the topology, and the content of the first reply at that revision.
    case revision(Revision, content: UInt64?)

    /// Nil without the parameter, or if it is empty, as in the first round of a loop.
    init?(_ query: QueryParameters) throws(Problem) {
        guard let text = try query.text("since"), !text.isEmpty else { return nil }
        if let revision = Revision(decimal: text) {
            self = .revision(revision, content: nil)
        } else if let version = CollectionVersion(text) {
            self = .version(version)
        } else {
            throw Problem(
                parameter: "since",
                "must be a revision or the X-Version header of a response")
        }
    }

    func isAhead(of view: ClusterView) -> Bool {
        switch self {
        case .version(let version):
            version.cluster == EntityTag.digest(of: view.state.id)
                && version.index > view.reportedIndex
        case .revision: false
        }
    }

    mutating func isOutdated(by response: HTTPResponse) -> Bool {
        guard let new = response.version else { return true }
        switch self {
        case .version(let old): return new.cluster != old.cluster || new.content != old.content
        case .revision(let old, let content):
            guard response.revision == old else { return true }
            self = .revision(old, content: new.content)
            return content != nil && content != new.content
        }
    }
}

extension HTTPRoute.Answer {
    var response: HTTPResponse {
        get async throws(Failure) {
            switch self {
            case .ready(let response): response
            case .later(let work): try await work()
            }
        }
    }
}
