// `/v1/events`: a stream of changes, so that clients need not poll. A client that reconnects goes
// on from `Last-Event-ID`, at any node, or is notified of a gap.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import JSONCoding

extension ControlHandlers {
    private static let streamLifetimeLimit = Duration.seconds(86_400)

    /// Sends what changes, until the client has enough or the node stops.
    func watchEvents(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let query = try request.query("types", "duration", "tail")
        let lifetime = try query.duration(
            "duration", in: .milliseconds(1)...Self.streamLifetimeLimit)
        let formats = EventFormat.allCases.map(\.rawValue)
        guard let type = request.acceptedType(of: formats), let format = EventFormat(rawValue: type)
        else {
            throw Problem(
                .notAcceptable,
                "The Accept header must allow one of \(formats.joined(separator: ", ")).")
        }
        let reader = EventReader(
            service: service, format: format, types: try eventTypes(query),
            lastID: request.headers["Last-Event-ID"],
            tail: try query.integer("tail", in: 0...UInt64(EventHistory.limit)) ?? 0)
        let body = HTTPStreamBody(heartbeat: format.heartbeat) { stream in
            await withTaskExecutorPreference(readExecutor) {
                await reader.run(into: stream, for: lifetime)
            }
        }
        // The second field is for nginx, which would hold events back.
        let headers = [("Cache-Control", "no-cache"), ("X-Accel-Buffering", "no")]
        return .streaming(body, contentType: type, headers: headers)
    }

    private func eventTypes(_ query: QueryParameters) throws(Problem) -> Set<EventType> {
        guard let text = try query.text("types") else { return Set(EventType.allCases) }
        let types = text.split(separator: ",").map { EventType(rawValue: String($0)) }
        guard !types.isEmpty, !types.contains(nil) else {
            let known = EventType.allCases.map(\.rawValue).joined(separator: ", ")
            throw Problem(
                parameter: "types", "must be a comma-separated list of event types: \(known)")
        }
        // A reader always learns that it has missed events, whatever its filter is.
        return Set(types.compactMap(\.self)).union([.streamStarted, .gap, .clusterChanged])
    }
}

/// How events are written.
private enum EventFormat: String, CaseIterable {
    /// Server-sent events, as browsers read them (WHATWG HTML, section 9.2).
    case eventStream = "text/event-stream"
    /// One JSON document a line.
    case lines = "application/x-ndjson"

    /// A comment, or an empty line: readers of the format pass over it.
    var heartbeat: ByteBlock {
        switch self {
        case .eventStream: ByteBlock(":\n\n".utf8)
        case .lines: ByteBlock("\n".utf8)
        }
    }

    func text(of event: EventDocument) -> ByteBlock {
        let json: [UInt8]
        do { json = try JSONWriter.write(event).array } catch {
            preconditionFailure("an event has no JSON form: \(error)")
        }
        switch self {
        case .eventStream:
            let head = "id: \(event.id)\nevent: \(event.type)\ndata: "
            return ByteBlock(Array(head.utf8) + json + Array("\n\n".utf8))
        case .lines:
            return ByteBlock(json + [UInt8(ascii: "\n")])
        }
    }
}

/// Reads the journal of the node for one client.
private struct EventReader: Sendable {
    let service: ClusterService
    let format: EventFormat
    let types: Set<EventType>
    /// The last event that the client has seen before.
    let lastID: String?
    /// How many past events a new client gets.
    let tail: UInt64

    /// - Parameter lifetime: Nil means as long as the client wants.
    func run(into stream: HTTPStream, for lifetime: Duration?) async {
        guard let lifetime else { return await run(into: stream) }
        await withTimeout(lifetime) { await run(into: stream) }
    }

    private func run(into stream: HTTPStream) async {
        let journal = service.events
        let content = service.published.content
        var number = await resumedNumber()
        if RuntimeMutant.eventRepeated.isPlanted { number = number.map { max($0, 1) - 1 } }
        var markerType = lastID == nil ? EventType.streamStarted : .gap
        while !Task.isCancelled {
            let generation = content.generation
            guard let seen = number, let events = journal.events(after: seen) else {
                let end = journal.end
                guard await write(marker(markerType, at: end), to: stream) else { return }
                number = journal.number(markerType == .gap ? 0 : tail, before: end)
                markerType = .gap
                continue
            }
            for (next, event) in zip((seen + 1)..., events) {
                guard await write(document(event, number: next), to: stream) else { return }
                number = next
            }
            guard await content.wait(after: generation) else { return }
        }
    }

    /// The number of the last event that the client has; nil if it cannot go on from there.
    private func resumedNumber() async -> UInt64? {
        guard let id = lastID.flatMap(EventID.init) else { return nil }
        if let local = id.local, local.process == service.view.boot.nonce,
            service.events.events(after: local.number) != nil
        {
            return local.number
        }
        guard id.position.entry != .unknown else { return nil }
        return await service.eventNumber(resumingAt: id.position)
    }

    private func write(_ event: EventDocument, to stream: HTTPStream) async -> Bool {
        guard let type = EventType(rawValue: event.type), types.contains(type) else { return true }
        return await stream.write(format.text(of: event))
    }

    // MARK: Documents

    /// An event that speaks of the stream itself.
    private func marker(_ type: EventType, at cursor: EventJournal.Cursor) -> EventDocument {
        let view = service.view
        let id = EventID(
            position: cursor.position ?? EventPosition(in: view.state.id, .unknown),
            local: (view.boot.nonce, cursor.number))
        return EventDocument(
            id: id.description, type: type.rawValue,
            occurred_at: RFC3339.string(milliseconds: service.wallMilliseconds()),
            revision: view.lastKnown.state.revision, subject: nil, old: nil, new: nil, slots: [])
    }

    private func document(_ event: ClusterEvent, number: UInt64) -> EventDocument {
        let detail = EventDetail(event.change)
        let id = EventID(
            position: event.position,
            local: event.isOfLog ? nil : (service.view.boot.nonce, number))
        return EventDocument(
            id: id.description, type: detail.type.rawValue,
            occurred_at: RFC3339.string(milliseconds: event.time), revision: event.revision,
            subject: detail.subject, old: detail.old, new: detail.new,
            slots: detail.slots.ranges.map(SlotRangeDocument.init))
    }
}

/// A change as the fields of an ``EventDocument``.
private struct EventDetail {
    let type: EventType
    var subject: String?
    let old: String?
    let new: String?
    var slots = SlotSet()

    init(_ change: ClusterEvent.Change) {
        switch change {
        case .clusterChanged(let old, let new):
            self.init(.clusterChanged, nil, "\(old)", "\(new)")
        case .nodeAdded(let id, let address):
            self.init(.nodeAdded, "node:\(id)", nil, address.respAuthority)
        case .nodeRemoved(let id, let address):
            self.init(.nodeRemoved, "node:\(id)", address.respAuthority, nil)
        case .addressChanged(let id, let old, let new):
            self.init(.addressChanged, "node:\(id)", old.respAuthority, new.respAuthority)
        case .shardChanged(let id, let old, let new):
            self.init(.shardChanged, "node:\(id)", "\(old)", "\(new)")
        case .hostChanged(let id, let old, let new): self.init(.hostChanged, "node:\(id)", old, new)
        case .leavingChanged(let id, let isLeaving):
            self.init(.leavingChanged, "node:\(id)", "\(!isLeaving)", "\(isLeaving)")
        case .keysFlushed(let flush):
            let subject = flush.database.map { "database:\($0)" } ?? "shard:\(flush.shard)"
            self.init(.keysFlushed, subject, "\(flush.keyCount)", "0")
        case .specChanged(let old, let new):
            self.init(.specChanged, nil, old?.description, new?.description)
        case .primaryChanged(let id, let old, let new):
            self.init(.primaryChanged, "shard:\(id)", "\(old)", "\(new)")
        case .slotsChanged(let slots, let old, let new):
            self.init(.slotsChanged, nil, old?.description, new?.description)
            self.slots = slots
        case .leaderChanged(let old, let new):
            self.init(.leaderChanged, nil, old?.description, new?.description)
        case .healthChanged(let id, let old, let new):
            self.init(.healthChanged, "node:\(id)", old.name, new.name)
        case .jobChanged(let id, let old, let new):
            self.init(.operationChanged, "operation:\(id)", old?.name.rawValue, new.name.rawValue)
        case .jobProgressed(let id, let old, let new):
            self.init(
                .operationProgressed, "operation:\(id)", old.description,
                new.description)
        }
    }

    private init(_ type: EventType, _ subject: String?, _ old: String?, _ new: String?) {
        self.type = type
        self.subject = subject
        self.old = old
        self.new = new
    }
}
