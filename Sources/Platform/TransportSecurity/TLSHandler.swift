// TLS on a channel of NIO. GnuTLS works on memory here, and the channel does the waiting.

internal import CGnuTLS
internal import EmberCluster
internal import Glibc
internal import HostSystem
package import NIOCore

/// Opens what a channel reads, and seals what is written to it. It is the first handler.
///
/// Bytes are sealed when they are flushed, in as few records as they fit. So the channel's queue
/// has only flushed bytes, and an alert cannot push out a reply that must not leave yet. Bytes that
/// are flushed during the handshake leave at its end.
///
/// A server's signature takes up to some milliseconds. So a client's hello waits until the owner of
/// the event loop gives it a turn, and nothing is signed for a client that has left by then.
///
/// No call into the channel is made from within GnuTLS, because it could call back.
package final class TLSHandler: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    /// The event at the end of the handshake, before the first bytes.
    package struct Established: Sendable {
        /// The user that the client's certificate names.
        package let certificateName: String?
    }

    ///     handshake → open → closed
    private enum Phase {
        case handshake
        case open
        case closed
    }

    /// The plaintext of one record (RFC 8446, section 5.1).
    private static let recordByteLimit = 16 << 10
    /// More than any of our ciphers adds to a record.
    private static let recordOverhead = 32

    private let session: TLSSession
    private let isServer: Bool
    private let timeout: Duration
    private var phase = Phase.handshake
    private var timer: Scheduled<Void>?
    /// When the handshake must be complete. Waits for a turn move it.
    private var deadline = Instant.zero
    /// Asks for a call of ``takeTurn()``. Nil for a client, and once the server has signed.
    private var requestTurn: ((TLSHandler) -> Void)?
    /// Nil unless ``incoming`` waits for a turn.
    private var wait: (since: Instant, context: ChannelHandlerContext)?
    private var socket: SocketOutput?
    /// The ciphertext that GnuTLS is reading, or that waits for a turn.
    private var incoming = ByteBuffer()
    /// Used again for each read, unless a later handler keeps it.
    private var opened = ByteBuffer()
    private var isInputClosed = false
    /// The plaintext since the last flush, and who waits for it.
    private var unsealed: [ByteBuffer] = []
    private var promises: [EventLoopPromise<Void>] = []
    private var isFlushDue = false
    /// The ciphertext that the channel is to get.
    private var outgoing = ByteBuffer()
    /// Set while one small record is sealed. It goes from the memory of GnuTLS to the socket.
    private var sendsAtOnce = false

    /// For a connection that a listener has accepted. Its channel must allow half-closure.
    ///
    /// - Parameter requestTurn: Makes the channel's event loop call ``takeTurn()`` later.
    package convenience init(
        accepting channel: any Channel, _ context: TLSContext,
        requestTurn: @escaping (TLSHandler) -> Void
    ) throws(TLSError) {
        let address = channel.remoteAddress?.ipAddress ?? "?"
        try self.init(.client(address: address) { channel.close(promise: nil) }, context)
        self.requestTurn = requestTurn
    }

    /// For a connection to a server, whose certificate must be for one of the hosts.
    package convenience init(connectingTo hosts: [String], _ context: TLSContext) throws(TLSError) {
        try self.init(.server(hosts: hosts), context)
    }

    private init(_ peer: TLSSession.Peer, _ context: TLSContext) throws(TLSError) {
        if case .client = peer { isServer = true } else { isServer = false }
        var handle: gnutls_session_t?
        try TLSError.check(ember_tls_open(&handle, isServer), "TLS")
        do throws(TLSError) {
            session = try TLSSession(handle!, with: peer, context)
        } catch {
            gnutls_deinit(handle)
            throw error
        }
        timeout = context.settings.handshakeTimeout
        gnutls_transport_set_ptr(handle, Unmanaged.passUnretained(self).toOpaque())
        gnutls_transport_set_pull_function(handle) { TLSHandler.at($0).pull($1!, $2) }
        gnutls_transport_set_push_function(handle) { TLSHandler.at($0).push($1!, $2) }
    }

    deinit { gnutls_deinit(session.handle) }

    // MARK: Beginning and end

    package func handlerAdded(context: ChannelHandlerContext) {
        socket = SocketOutput(context.channel)
        // The channel keeps its buffer, and GnuTLS has a second one. Anonymous clients must not
        // fill both.
        if isServer, let options = context.channel.syncOptions {
            let small = AdaptiveRecvByteBufferAllocator(
                minimum: 64, initial: 2_048, maximum: 8 << 10)
            try? options.setOption(.recvAllocator, value: small)
            try? options.setOption(.maxMessagesPerRead, value: 16)
        }
        if context.channel.isActive { begin(context) }
    }

    package func channelActive(context: ChannelHandlerContext) {
        if timer == nil { begin(context) }
        context.fireChannelActive()
    }

    private func begin(_ context: ChannelHandlerContext) {
        deadline = NodeClock.now().advanced(by: timeout)
        checkDeadline(after: timeout, context)
        if !isServer { shakeHands(context) }
    }

    /// The time for which a hello waits is not the client's fault, and does not count.
    private func checkDeadline(after delay: Duration, _ context: ChannelHandlerContext) {
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: TimeAmount(delay)) { [self] in
            let rest = (wait?.since ?? NodeClock.now()).duration(to: deadline)
            guard rest > .zero else {
                return fail(TLSError("the TLS handshake timed out"), context)
            }
            checkDeadline(after: max(rest, timeout / 100), context)
        }
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        discardOutput()
        timer = nil
        socket = nil
        session.end(unreadByteCount: incoming.readableBytes)
        incoming = ByteBuffer()
    }

    package func close(
        context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?
    ) {
        guard phase == .open else {
            discardOutput()
            return context.close(promise: promise)
        }
        // Only a half-closed channel waits until its queue is written.
        sendsAtOnce = true
        gnutls_bye(session.handle, GNUTLS_SHUT_WR)
        sendsAtOnce = false
        if mode == .output { handOver(context) } else { discardOutput() }
        context.close(mode: mode, promise: promise)
    }

    private func discardOutput() {
        phase = .closed
        timer?.cancel()
        wait = nil
        unsealed = []
        outgoing = ByteBuffer()
        for promise in exchange(&promises, with: []) {
            promise.fail(ChannelError.ioOnClosedChannel)
        }
    }

    private func fail(_ error: TLSError, _ context: ChannelHandlerContext) {
        guard phase != .closed else { return }
        let error = session.failure ?? error
        session.failure = error
        phase = .closed
        // First the reason, then the writes that fail for it.
        context.fireErrorCaught(error)
        discardOutput()
        context.close(promise: nil)
    }

    /// - Parameter code: An error of GnuTLS, which the peer gets as an alert.
    private func fail(code: Int32, _ context: ChannelHandlerContext) {
        var error = TLSError("TLS", code: code)
        if code == GNUTLS_E_FATAL_ALERT_RECEIVED,
            let name = gnutls_alert_get_name(gnutls_alert_get(session.handle))
        {
            error = TLSError(
                "TLS alert from the peer: \(String(cString: name))",
                cause: isOwnCertificateRefused ? .clientCertificate : .other)
        }
        sendsAtOnce = true
        gnutls_alert_send_appropriate(session.handle, code)
        sendsAtOnce = false
        fail(error, context)
    }

    /// Whether the server's last alert is about this client's certificate. TLS 1.2 has no alert of
    /// its own for a missing one.
    private var isOwnCertificateRefused: Bool {
        let alerts = [
            GNUTLS_A_CERTIFICATE_REQUIRED, GNUTLS_A_HANDSHAKE_FAILURE, GNUTLS_A_UNKNOWN_CA,
            GNUTLS_A_BAD_CERTIFICATE, GNUTLS_A_UNSUPPORTED_CERTIFICATE,
            GNUTLS_A_CERTIFICATE_EXPIRED, GNUTLS_A_CERTIFICATE_UNKNOWN,
        ]
        return !isServer && gnutls_certificate_client_get_request_status(session.handle) != 0
            && alerts.contains(gnutls_alert_get(session.handle))
    }

    // MARK: Turns

    /// False once the connection is closed.
    package var awaitsTurn: Bool { wait != nil }

    /// Answers the hello that has waited, unless its client has left.
    package func takeTurn() {
        guard let (since, context) = wait.take() else { return }
        guard SocketProbe(context.channel).isConnected else { return context.close(promise: nil) }
        deadline = deadline.advanced(by: since.duration(to: NodeClock.now()))
        readIncoming(context)
        // A hello may come in parts, or a second time with another key share.
        if session.hasSigned { requestTurn = nil }
    }

    private func awaitTurn(with input: ByteBuffer, _ context: ChannelHandlerContext) {
        incoming.writeImmutableBuffer(input)
        if let error = session.excess(adding: incoming.readableBytes) {
            return fail(error, context)
        }
        guard wait == nil else { return }
        wait = (NodeClock.now(), context)
        requestTurn?(self)
    }

    // MARK: Input

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isInputClosed else { return }
        if phase == .handshake, requestTurn != nil {
            return awaitTurn(with: Self.unwrapInboundIn(data), context)
        }
        incoming = Self.unwrapInboundIn(data)
        readIncoming(context)
    }

    private func readIncoming(_ context: ChannelHandlerContext) {
        if phase == .handshake { shakeHands(context) }
        let end = phase == .open ? openRecords() : nil
        // NIO uses its buffer again if nobody else has it.
        incoming = ByteBuffer()
        handOver(context)
        guard let end else { return }
        deliver(context)
        if end == 0 { endInput(context) } else { fail(code: end, context) }
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        deliver(context)
        context.fireChannelReadComplete()
    }

    /// One read for each turn. Replies count towards the channel's backpressure only when they are
    /// flushed, so each further read could add as many again.
    private func deliver(_ context: ChannelHandlerContext) {
        guard opened.readableBytes > 0, phase == .open else { return }
        context.fireChannelRead(Self.wrapInboundOut(opened))
        if opened.capacity > Self.recordByteLimit { opened = ByteBuffer() } else { opened.clear() }
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event as? ChannelEvent == .inputClosed else {
            return context.fireUserInboundEventTriggered(event)
        }
        endInput(context)
    }

    /// The peer has sent `close_notify`, or has closed its side of the socket.
    private func endInput(_ context: ChannelHandlerContext) {
        guard !isInputClosed else { return }
        isInputClosed = true
        guard isServer, phase == .open else {
            return close(context: context, mode: .all, promise: nil)
        }
        context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    }

    private func shakeHands(_ context: ChannelHandlerContext) {
        var code: Int32
        repeat {
            code = gnutls_handshake(session.handle)
        } while code < 0 && gnutls_error_is_fatal(code) == 0 && incoming.readableBytes > 0
        if code < 0, gnutls_error_is_fatal(code) != 0 { return fail(code: code, context) }
        handOver(context)
        guard code >= 0, phase == .handshake else { return }
        phase = .open
        timer?.cancel()
        session.noteProgress()
        context.fireUserInboundEventTriggered(Established(certificateName: session.certificateName))
        if isFlushDue { flush(context: context) }
    }

    /// Opens all whole records of ``incoming``.
    ///
    /// - Returns: 0 after `close_notify`, or an error of GnuTLS; nil if more may come.
    private func openRecords() -> Int32? {
        let handle = session.handle
        while incoming.readableBytes > 0 || gnutls_record_check_pending(handle) > 0 {
            let room = max(incoming.readableBytes, gnutls_record_check_pending(handle))
            var result = 0
            opened.writeWithUnsafeMutableBytes(minimumWritableBytes: room) {
                result = gnutls_record_recv(handle, $0.baseAddress, $0.count)
                return max(0, result)
            }
            if result > 0 {
                session.noteProgress()
            } else if result != GNUTLS_E_AGAIN, result != GNUTLS_E_WARNING_ALERT_RECEIVED {
                // A request to negotiate again ends the connection too.
                return Int32(result)
            }
        }
        return nil
    }

    private func pull(_ bytes: UnsafeMutableRawPointer, _ capacity: Int) -> Int {
        let count = min(capacity, incoming.readableBytes)
        guard count > 0 else {
            gnutls_transport_set_errno(session.handle, EAGAIN)
            return -1
        }
        incoming.readWithUnsafeReadableBytes {
            bytes.copyMemory(from: $0.baseAddress!, byteCount: count)
            return count
        }
        return session.take(count)
    }

    // MARK: Output

    package func write(
        context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?
    ) {
        guard phase != .closed else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        if let promise { promises.append(promise) }
        let bytes = Self.unwrapOutboundIn(data)
        guard bytes.readableBytes > 0 else { return }
        if let waiting = unsealed.last?.readableBytes,
            waiting + bytes.readableBytes <= Self.recordByteLimit
        {
            unsealed[unsealed.count - 1].writeImmutableBuffer(bytes)
        } else {
            unsealed.append(bytes)
        }
    }

    package func flush(context: ChannelHandlerContext) {
        isFlushDue = phase == .handshake && !unsealed.isEmpty
        guard phase != .closed, !isFlushDue else { return }
        if let code = sealRecords() { return fail(code: code, context) }
        handOver(context, completing: exchange(&promises, with: []))
    }

    /// - Returns: An error of GnuTLS.
    private func sealRecords() -> Int32? {
        let total = unsealed.reduce(0) { $0 + $1.readableBytes }
        sendsAtOnce = total <= Self.recordByteLimit
        if !sendsAtOnce {
            let records = total / Self.recordByteLimit + unsealed.count
            outgoing.reserveCapacity(minimumWritableBytes: total + records * Self.recordOverhead)
        }
        defer {
            sendsAtOnce = false
            unsealed.removeAll(keepingCapacity: true)
        }
        for var bytes in unsealed {
            while bytes.readableBytes > 0 {
                let result = bytes.withUnsafeReadableBytes {
                    gnutls_record_send(session.handle, $0.baseAddress, $0.count)
                }
                guard result > 0 else { return Int32(result) }
                bytes.moveReaderIndex(forwardBy: result)
            }
        }
        return nil
    }

    private func push(_ start: UnsafeRawPointer, _ count: Int) -> Int {
        let bytes = UnsafeRawBufferPointer(start: start, count: count)
        let sent = sendsAtOnce && outgoing.readableBytes == 0 ? socket?.sendAtOnce(bytes) ?? 0 : 0
        if sent < count { outgoing.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[sent...])) }
        return count
    }

    /// Gives the channel the ciphertext that the socket has not taken.
    private func handOver(
        _ context: ChannelHandlerContext, completing promises: [EventLoopPromise<Void>] = []
    ) {
        guard outgoing.readableBytes > 0 || !promises.isEmpty else { return }
        socket?.noteQueued()
        context.write(Self.wrapOutboundOut(exchange(&outgoing, with: ByteBuffer())), promise: nil)
        for promise in promises {
            context.write(Self.wrapOutboundOut(ByteBuffer()), promise: promise)
        }
        context.flush()
    }

    private static func at(_ pointer: UnsafeMutableRawPointer?) -> TLSHandler {
        Unmanaged<TLSHandler>.fromOpaque(pointer!).takeUnretainedValue()
    }
}
