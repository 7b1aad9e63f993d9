import APIDocuments

/// Reads `/v1/events`. Each request resumes after the last event, so it may go to any node.
final class EventStream {
    /// The number of events that a node keeps.
    static let historyLimit = 1_000
    /// Fewer events fit into a node's send buffer, so the reply is whole however slow the link is.
    private static let shortReplyLimit = 100
    /// A node is asked to end its reply after this time. One that is silent for longer is stuck.
    private static let replyDuration = Duration.seconds(3)

    /// By node id. Nodes that were removed stay, because past events name them.
    private(set) var addresses: [String: String] = [:]
    private var client: APIClient
    private var topology: TopologyDocument
    private var hasOldTopology = false
    private var lastID: String?

    /// The node has left the cluster, so its further events are not wanted.
    private struct NodeHasLeft: Error {
        var endpoint: Endpoint
    }

    init(_ client: APIClient) throws {
        self.client = client
        topology = try client.topology()
        for node in topology.nodes { addresses[node.id] = topology.name(ofNode: node.id) }
    }

    /// The last events that the node has, the oldest first.
    func history(limit: Int) throws -> [EventDocument] {
        var events: [EventDocument] = []
        // On a slow link the time can end before a long reply does. The next one has the rest.
        for _ in 0..<Self.historyLimit / Self.shortReplyLimit {
            let count = events.count
            try read(for: .milliseconds(200), tail: limit) { event, _ in events.append(event) }
            if events.count - count < Self.shortReplyLimit { break }
        }
        return events
    }

    /// Passes on the events after those that were read before. It ends only with an error, such as
    /// that no node has answered for the client's retry timeout.
    func follow(_ receive: @escaping (EventDocument) throws -> Void) throws {
        var lastSuccess = ContinuousClock.now
        while true {
            do {
                try read(for: Self.replyDuration) { [self] event, endpoint in
                    if EventType(rawValue: event.type) == .clusterChanged, topology.nodes.count > 1
                    {
                        throw NodeHasLeft(endpoint: endpoint)
                    }
                    try receive(event)
                }
                lastSuccess = .now
                if hasOldTopology { try readTopology() }
            } catch let left as NodeHasLeft {
                leave(left.endpoint)
            } catch let error as CommandError where error.status == .unavailable {
                let limit = client.retryTimeout + Self.replyDuration * 2
                guard ContinuousClock.now - lastSuccess < limit else { throw error }
                Terminal.showTransientLine("\(error.message); retrying")
            }
            try Interrupt.sleep(.milliseconds(50))
        }
    }

    private func readTopology() throws {
        topology = try client.topology()
        hasOldTopology = false
    }

    /// Goes on at the other members.
    private func leave(_ endpoint: Endpoint) {
        let others = topology.nodes.map { client.endpoint(of: $0) }.filter { $0 != endpoint }
        guard !others.isEmpty else { return }
        client = APIClient(
            endpoints: others, credentials: client.credentials, retryTimeout: client.retryTimeout)
    }

    private func read(
        for duration: Duration, tail: Int = 0,
        _ receive: @escaping (EventDocument, Endpoint) throws -> Void
    ) throws {
        var request = APIRequest(
            "GET", "/v1/events",
            query: ["duration": "\(duration.milliseconds)ms", "tail": "\(tail)"])
        request.headers["Accept"] = "application/x-ndjson"
        request.headers["Last-Event-ID"] = lastID
        request.timeout = duration + .seconds(2)
        var reply = APIResponse(endpoint: client.endpoint)
        try client.download(request) {
            reply = $0
        } receive: { [self] bytes in
            for byte in bytes {
                guard byte == UInt8(ascii: "\n") else {
                    reply.body.append(byte)
                    continue
                }
                // An empty line is a heartbeat.
                guard !reply.body.isEmpty else { continue }
                let event: EventDocument = try reply.decode()
                reply.body = []
                learn(from: event)
                try receive(event, reply.endpoint)
                lastID = event.id
            }
        }
    }

    private func learn(from event: EventDocument) {
        let types: [EventType?] = [.nodeAdded, .nodeRemoved, .addressChanged]
        guard types.contains(EventType(rawValue: event.type)), let subject = event.subject else {
            return
        }
        addresses[String(subject.dropFirst("node:".count))] = event.new ?? event.old
        hasOldTopology = true
    }
}
