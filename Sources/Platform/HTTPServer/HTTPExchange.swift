internal import CMicrohttpd
internal import EmberCluster
internal import Glibc
internal import HostSystem
internal import Synchronization
internal import TransportSecurity

/// One request and its reply, from the header to the last byte. Owned by the one thread of
/// libmicrohttpd that serves the connection; what other threads may answer is in `DeferredReply`.
///
/// The normal reply is never queued in the first call: libmicrohttpd then closes the connection,
/// which costs a poller five sixths of its speed. Replies that refuse a body unread want just that.
final class HTTPExchange {
    /// A refused body up to this size is read and dropped, so that the connection stays open and
    /// the client gets the reply and not a reset. Many clients read the reply only after they have
    /// sent the whole body. A larger body is not waited for, even if its endpoint would take it. A
    /// chunked body is cut off when it exceeds its endpoint's limit by this much.
    static let discardLimit = 1 << 20

    private let server: HTTPServerCore
    private let connection: OpaquePointer
    /// The connection of this request. The object lives as long as the connection.
    private let httpConnection: HTTPConnection?
    /// The first byte of the request in libmicrohttpd's buffer.
    private let start: UnsafePointer<CChar>
    private let method: HTTPMethod
    private let path: String
    private let header: HeaderDigest
    private let requestID: RequestID
    private let match: HTTPEndpoint.Match
    /// Nil if nobody wants to know.
    private let startedAt: Instant?

    private var refusal: HTTPRefusal?
    private var hasExcessiveHeader = false
    private var identity: (any Sendable)?
    private var revocation: HTTPRevocation?
    private var body: [UInt8] = []
    private var bodyCount = 0
    private var reply: DeferredReply?
    private var stream: HTTPStream?
    /// For the access log; 0 until a reply is queued.
    private var status = 0
    private var sentCount = 0

    init(
        _ server: HTTPServerCore, _ connection: OpaquePointer, method: UnsafePointer<CChar>,
        target: UnsafePointer<CChar>
    ) {
        self.server = server
        self.connection = connection
        self.httpConnection = ember_mhd_socket_context(connection).map {
            Unmanaged<HTTPConnection>.fromOpaque($0).takeUnretainedValue()
        }
        self.start = method
        self.startedAt = server.observer.served.map { _ in NodeClock.now() }
        self.method = HTTPMethod(rawValue: String(cString: method))
        self.path = Self.originForm(String(cString: target))
        self.header = HeaderDigest(connection)
        self.requestID = header.requestID.flatMap(RequestID.init) ?? server.requestIDs.next()
        self.match = server.application.endpoint(self.method, path: path)
        server.inFlightCount.add(1, ordering: .relaxed)
    }

    /// `http://host/path`, which a server must accept (RFC 9112, section 3.2.2), as `/path`.
    private static func originForm(_ target: String) -> String {
        guard target.utf8.first != UInt8(ascii: "/"),
            target.hasPrefix("http://") || target.hasPrefix("https://")
        else { return target }
        let authority = target.drop { $0 != ":" }.dropFirst(3)
        return authority.firstIndex(of: "/").map { String(authority[$0...]) } ?? "/"
    }

    // MARK: What libmicrohttpd calls

    /// The header is there.
    func begin() -> MHD_Result {
        httpConnection?.headerArrived()
        httpConnection?.tls?.noteProgress()
        let framing = header.framing
        let usage = HeaderUsage(connection, from: start)
        if usage.isExcessive {
            hasExcessiveHeader = true
            noteLogin()
            guard case .length(...Self.discardLimit) = framing, !header.expectsContinue,
                !usage.isNearCapacity
            else { return refuseHeader() }
            return .YES
        }
        let denial = admit()
        noteLogin()
        refusal = denial ?? refusal(of: framing)
        if lacksCertificate { refusal = .certificateRequired }
        if isCrowdedOut { refusal = .tooManyConnections }
        // A body without a length could be long, and an anonymous client's is not waited for.
        if framing == .ambiguous || denial != nil && framing == .chunked { return finish() }
        let isRefused = refusal != nil || match.endpoint.body.isDiscarded
        if isRefused, framing.isLonger(than: Self.discardLimit) || header.expectsContinue {
            return finish()
        }
        if case .length(let count) = framing, !isRefused { body.reserveCapacity(count) }
        return .YES
    }

    /// A piece of the body, or the end of the request, or a resumed connection.
    func advance(_ upload: UnsafePointer<CChar>?, _ uploadSize: inout Int) -> MHD_Result {
        if uploadSize > 0 {
            defer { uploadSize = 0 }
            return receive(UnsafeRawBufferPointer(start: upload, count: uploadSize))
        }
        if let reply {
            // Called without an answer only if libmicrohttpd is late to see the suspension.
            return reply.take().map(send) ?? .YES
        }
        return finish()
    }

    /// The reply is out, or the connection is gone.
    func finish(isComplete: Bool) {
        defer { server.inFlightCount.subtract(1, ordering: .releasing) }
        if let stream {
            stream.close()
            sentCount = stream.sentCount
        }
        httpConnection?.replied()
        guard let served = server.observer.served, let startedAt else { return }
        served(
            AccessRecord(
                method: method, template: match.endpoint.template, path: path, status: status,
                bytes: sentCount, duration: startedAt.duration(to: NodeClock.now()),
                requestID: requestID,
                clientAddress: PeerAddress(ember_mhd_client_address(connection)),
                isComplete: isComplete))
    }

    // MARK: The request

    /// - Returns: Why the application refuses the client; nil if it does not.
    private func admit() -> HTTPRefusal? {
        let head = HTTPRequestHead(
            method: method, path: path, template: match.endpoint.template, host: header.host,
            origin: header.origin, bearerToken: header.bearerToken,
            certificateName: httpConnection?.tls?.certificateName,
            lacksCertificate: lacksCertificate,
            connection: connection)
        switch server.application.admit(head, to: match.endpoint) {
        case .granted(let client): identity = client
        case .refused(let refusal): return refusal
        }
        return nil
    }

    private func noteLogin() {
        guard let httpConnection, !httpConnection.hasLoggedIn else { return }
        guard server.configuration.isLoggedIn(identity) else {
            return server.listener.noteAnonymous(httpConnection)
        }
        httpConnection.hasLoggedIn = true
        httpConnection.isAnonymous.store(false, ordering: .relaxed)
    }

    private var bodyLimit: Int {
        switch match.endpoint.body {
        case .json(let limit?), .bytes(let limit): limit
        case .json(nil), .none, .discarded: server.configuration.bodyLimit
        }
    }

    private func refusal(of framing: BodyFraming) -> HTTPRefusal? {
        switch (framing, match.endpoint.body) {
        case (.ambiguous, _):
            return .ambiguousLength
        case (.none, _), (.length(0), _), (_, .discarded):
            return nil
        case (.chunked, _):
            // The body may turn out empty, which is the same as none. Its first byte decides.
            return nil
        case (.length, _):
            let isTooLong = framing.isLonger(than: bodyLimit)
            return refusalOfContent ?? (isTooLong ? .payloadTooLarge(limit: bodyLimit) : nil)
        }
    }

    /// Why the endpoint does not take a body of the request's type; nil if it does.
    private var refusalOfContent: HTTPRefusal? {
        switch match.endpoint.body {
        case .discarded:
            break
        case .none:
            return .bodyNotAllowed
        case .json:
            guard let type = header.contentType, Self.isJSON(type) else {
                return .unsupportedMediaType(received: header.contentType)
            }
        case .bytes:
            let expected = "application/octet-stream"
            guard header.contentType?.isEqualIgnoringASCIICase(to: expected) == true else {
                return .unsupportedMediaType(received: header.contentType, expected: expected)
            }
        }
        return nil
    }

    /// `application/json` and, for PATCH, `application/merge-patch+json`; parameters are ignored,
    /// since JSON is always UTF-8 (RFC 8259, section 8.1).
    private static func isJSON(_ contentType: String) -> Bool {
        let type = String(contentType.prefix { $0 != ";" }.trimmingSpaces())
        return type.isEqualIgnoringASCIICase(to: "application/json")
            || type.isEqualIgnoringASCIICase(to: "application/merge-patch+json")
    }

    private func receive(_ bytes: UnsafeRawBufferPointer) -> MHD_Result {
        if refusal == nil, bodyCount == 0, header.framing == .chunked { refusal = refusalOfContent }
        bodyCount += bytes.count
        httpConnection?.tls?.noteProgress()
        let isDiscarded = hasExcessiveHeader || match.endpoint.body.isDiscarded
        if refusal == nil, !isDiscarded, bodyCount > bodyLimit {
            refusal = .payloadTooLarge(limit: bodyLimit)
            body = []
        }
        if refusal == nil, !isDiscarded {
            body.append(contentsOf: bytes)
        } else if bodyCount > bodyLimit + Self.discardLimit {
            return .NO
        }
        return .YES
    }

    /// Whether the request must be refused, because its connection may only request vital paths.
    private var isCrowdedOut: Bool {
        guard let httpConnection, httpConnection.isSurplus else { return false }
        return !isVital
    }

    private var isVital: Bool { server.configuration.vitalPaths.contains(match.endpoint.template) }

    private var lacksCertificate: Bool {
        httpConnection?.tls?.lacksRequiredCertificate == true
            && !server.configuration.anonymousPaths.contains(path)
    }

    private func finish() -> MHD_Result {
        httpConnection?.requestArrived()
        // Trailer fields follow a chunked body.
        if header.framing == .chunked {
            hasExcessiveHeader = HeaderUsage(connection, from: start).isExcessive
        }
        if hasExcessiveHeader { return refuseHeader() }
        if refusal == nil, server.isClosing.load(ordering: .sequentiallyConsistent) {
            refusal = .shuttingDown(isRead: method.isRead, wasStarted: false)
        }
        if refusal == nil, let ready = preparedResponse { return send(ready) }
        guard let request = refusal == nil ? request() : nil else {
            return send(
                server.application.response(to: refusal ?? .malformedTarget, requestID))
        }
        switch match.endpoint.work(request) {
        case .ready(let response) where response.stream == nil: return send(response)
        case .ready(let response) where mayWait(request, isStream: true):
            revocation = server.application.revocation(of: request)
            return send(response)
        case .later(let work) where mayWait(request, isStream: false):
            revocation = server.application.revocation(of: request)
            return suspend(for: work)
        case .ready, .later:
            return send(server.application.response(to: .tooManyWaiting, requestID))
        }
    }

    /// Threads that check at the same moment may each admit one request above the limit.
    private func mayWait(_ request: HTTPRequest, isStream: Bool) -> Bool {
        let configuration = server.configuration
        if isVital { return true }
        let share = configuration.waitingShare(request, isStream)
        let count = server.waitingCount.load(ordering: .relaxed) + server.streams.count
        return Double(count) < share * Double(configuration.connectionsOfAddress)
    }

    private var preparedResponse: HTTPResponse? {
        guard let prepared = match.endpoint.prepared, method.isRead, !header.needsHandler,
            MHD_get_connection_values(connection, .GET_ARGUMENT_KIND, nil, nil) == 0
        else { return nil }
        return prepared()
    }

    /// Nil if the query does not decode.
    private func request() -> HTTPRequest? {
        guard let queryItems = connection.queryItems,
            let path = PercentCoding.decodeText(path[...])
        else { return nil }
        defer { body = [] }
        var request = HTTPRequest(
            method: method, path: path, parameters: match.parameters, queryItems: queryItems,
            headers: connection.headers, body: body,
            clientAddress: PeerAddress(ember_mhd_client_address(connection)), requestID: requestID)
        request.identity = identity
        request.isTLS = httpConnection?.tls != nil
        request.certificateName = httpConnection?.tls?.certificateName
        return request
    }

    private func suspend(for work: @escaping @Sendable () async -> HTTPResponse) -> MHD_Result {
        MHD_suspend_connection(connection)
        let reply = DeferredReply(
            SuspendedConnection(connection), server: server, requestID: requestID,
            isRead: method.isRead, isVital: isVital, revocation: revocation)
        self.reply = reply
        let limit = match.endpoint.deadline ?? server.configuration.deadline
        guard server.deadlines.add(reply, within: limit) else {
            reply.abandon(.shuttingDown(isRead: method.isRead, wasStarted: false))
            return .YES
        }
        // The client may have lost its right since the header came.
        if reply.endIfRevoked() { return .YES }
        reply.attach(Task { reply.complete(await work()) })
        return .YES
    }

    // MARK: The reply

    /// Writes the refusal to the socket and closes the connection, because libmicrohttpd may have
    /// no memory left for a reply. All earlier replies are with the kernel by now.
    private func refuseHeader() -> MHD_Result {
        let reply = HeaderLimits.refusal(requestID, hasBody: method != .head)
        status = 431
        if let tls = httpConnection?.tls {
            tls.sendLast(reply)
        } else {
            _ = Glibc.send(
                ember_mhd_descriptor(connection), reply, reply.count, Int32(MSG_NOSIGNAL))
        }
        return .NO
    }

    private func send(_ full: HTTPResponse) -> MHD_Result {
        var response = full
        if method.isRead, let known = header.ifNoneMatch, full.isCurrent(for: known) {
            response = full.notModified
        }
        if let body = response.stream, method != .head {
            let stream = HTTPStream(
                body, on: connection, in: server.streams, revocation: revocation)
            if let refusal = server.streams.admit(stream) {
                response = server.application.response(to: refusal, requestID)
            } else {
                self.stream = stream
            }
        }
        guard let reply = MHDReply.make(response, stream) else { return .NO }
        defer { MHD_destroy_response(reply) }
        MHDReply.add("X-Request-Id", requestID.description, to: reply)
        if server.isDraining.load(ordering: .relaxed) || httpConnection?.isSurplus == true
            || httpConnection?.isLeaving.load(ordering: .relaxed) == true
        {
            MHDReply.add("Connection", "close", to: reply)
        }
        status = response.status
        let isBodyless = method == .head || response.status == 304
        sentCount = isBodyless ? 0 : response.body?.count ?? 0
        httpConnection?.replyBegins(isStream: stream != nil)
        let result = MHD_queue_response(connection, UInt32(response.status), reply)
        stream?.endIfRevoked()
        if result == .YES { stream?.start() }
        return result
    }
}
