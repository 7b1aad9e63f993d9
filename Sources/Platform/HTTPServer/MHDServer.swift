internal import CMicrohttpd
internal import EmberCluster
internal import Glibc
internal import HostSystem
internal import Synchronization
internal import TransportSecurity

/// The HTTP listener: libmicrohttpd with its own threads, for a plain port, a TLS port or both.
///
/// A server that was started must be stopped before it is let go.
package final class MHDServer: Sendable {
    private let core: HTTPServerCore
    /// Nil when the server has stopped.
    private let ports: Mutex<[HTTPListener.Port]?>
    /// The port it listens on; the plain one if there are two.
    package let port: UInt16
    /// The port that speaks TLS; the same as ``port`` if there is no plain one.
    package let tlsPort: UInt16?

    private init(core: HTTPServerCore, ports: [HTTPListener.Port]) {
        self.core = core
        self.ports = Mutex(ports)
        port = ports[0].number
        tlsPort = core.configuration.tls == nil ? nil : ports.last?.number
    }

    /// Listens, and serves `application` from now on.
    package static func start(
        _ configuration: HTTPServerConfiguration, serving application: any HTTPApplication,
        observer: HTTPServerObserver = HTTPServerObserver()
    ) throws(HTTPServerError) -> MHDServer {
        if let problem = configuration.problems.first {
            throw HTTPServerError(description: problem)
        }
        let core = HTTPServerCore(configuration, application, observer)
        let numbers = [configuration.port, configuration.tls?.separatePort].compactMap { $0 }
        var ports: [HTTPListener.Port] = []
        do throws(HTTPServerError) {
            for number in numbers {
                let isTLS = configuration.tls != nil && ports.count == numbers.count - 1
                ports.append(try open(number, isTLS: isTLS, for: core))
            }
        } catch {
            core.listener.stop(ports)
            MHDDaemon.stop(ports.map(\.daemon), of: core, draining: .zero)
            throw error
        }
        core.listener.start(on: ports)
        return MHDServer(core: core, ports: ports)
    }

    private static func open(
        _ port: UInt16, isTLS: Bool, for core: HTTPServerCore
    ) throws(HTTPServerError) -> HTTPListener.Port {
        let socket = try ListenSocket(
            host: core.configuration.host, port: port, backlog: core.configuration.backlog)
        guard let daemon = MHDDaemon.start(core, isTLS: isTLS) else {
            close(socket.descriptor)
            throw HTTPServerError(description: "cannot start the HTTP server (libmicrohttpd)")
        }
        return HTTPListener.Port(socket: socket.descriptor, number: socket.port, daemon: daemon)
    }

    /// Requests between their header and the end of their reply.
    package var requestsInFlight: Int { core.inFlightCount.load(ordering: .relaxed) }

    /// Requests whose connection waits for deferred work, except those for vital paths. So a scrape
    /// of metrics does not count itself.
    package var requestsSuspended: Int { core.waitingCount.load(ordering: .relaxed) }

    /// Replies that are streams and have not ended.
    package var openStreams: Int { core.streams.count }

    /// Open connections, idle ones included.
    package var connections: Int { core.listener.connectionCount }

    /// Connections that the server has closed or refused since its start.
    package var cuts: HTTPCuts { core.listener.cuts }

    /// Ends each wait and each stream whose ``HTTPRevocation`` says so. Any thread may call it.
    package func endRevokedRequests() {
        for reply in core.deadlines.replies { reply.endIfRevoked() }
        for stream in core.streams.all { stream.endIfRevoked() }
    }

    /// Stops without cutting anybody off who can be served in time. New connections are refused at
    /// once; replies say `Connection: close`; requests that are not done within `grace` get a 503.
    /// Does nothing the second time.
    package func stop(draining grace: Duration) async {
        guard let ports = ports.withLock({ $0.take() }) else { return }
        let core = core
        // A thread of its own: the drain blocks, and deferred work needs the cooperative pool.
        await withCheckedContinuation { continuation in
            let thread = startThread {
                core.isDraining.store(true, ordering: .relaxed)
                core.listener.stop(ports)
                MHDDaemon.stop(ports.map(\.daemon), of: core, draining: grace)
                continuation.resume()
            }
            pthread_detach(thread)
        }
    }
}

/// The common state of the callbacks. Only counters in it change.
final class HTTPServerCore: Sendable {
    let configuration: HTTPServerConfiguration
    let application: any HTTPApplication
    let observer: HTTPServerObserver
    let requestIDs = RequestIDGenerator()
    let deadlines = DeadlineWatch()
    let streams: HTTPStreams
    let listener: HTTPListener
    let inFlightCount = Atomic<Int>(0)
    let suspendedCount = Atomic<Int>(0)
    /// Those of `suspendedCount` that are not for vital paths.
    let waitingCount = Atomic<Int>(0)
    let isDraining = Atomic<Bool>(false)
    /// The grace is over: what comes now is refused.
    let isClosing = Atomic<Bool>(false)

    init(
        _ configuration: HTTPServerConfiguration, _ application: any HTTPApplication,
        _ observer: HTTPServerObserver
    ) {
        self.configuration = configuration
        self.application = application
        self.observer = observer
        streams = HTTPStreams(configuration)
        listener = HTTPListener(configuration, streams, onCuts: observer.cut)
    }

    /// Gives a new session our certificate and our rules. libmicrohttpd alone would ask for the
    /// client's certificate without verifying it, and could not reload its own.
    fileprivate func secure(_ connection: HTTPConnection, _ session: UnsafeMutableRawPointer) {
        guard let context = configuration.tls?.context else { return }
        let close: @Sendable () -> Void = { [listener] in listener.disconnect(connection) }
        connection.tls = try? TLSSession(
            adopting: session, on: connection.descriptor, of: connection.client.hostDescription,
            context, bufferByteCount: HeaderLimits.connectionMemory, close: close)
        if connection.tls == nil { close() }
    }
}

/// libmicrohttpd's daemon and what has to live as long as it does.
struct MHDDaemon: @unchecked Sendable {
    // `@unchecked`: libmicrohttpd's functions on a daemon may be called from any thread; it is
    // stopped once, by whoever took it out of `MHDServer.ports`.
    let pointer: OpaquePointer
    private let core: Unmanaged<HTTPServerCore>
    private let log: UnsafeMutablePointer<ember_mhd_log>

    static func start(_ core: HTTPServerCore, isTLS: Bool) -> MHDDaemon? {
        let context = Unmanaged.passRetained(core)
        let log = UnsafeMutablePointer<ember_mhd_log>.allocate(capacity: 1)
        log.initialize(to: ember_mhd_log(write: writeLog, context: context.toOpaque()))
        var options = options(core, context.toOpaque(), log)
        if isTLS { options.insert(ember_mhd_no_certificate_option(), at: options.count - 1) }
        // With epoll, libmicrohttpd 0.9.75 takes a whole core while a handshake waits.
        let mode =
            isTLS
            ? MHD_USE_POLL_INTERNAL_THREAD.rawValue | MHD_USE_TLS.rawValue
            : MHD_USE_EPOLL_INTERNAL_THREAD.rawValue
        let flags =
            mode | MHD_USE_ITC.rawValue
            | MHD_USE_NO_LISTEN_SOCKET.rawValue | MHD_ALLOW_SUSPEND_RESUME.rawValue
            | MHD_USE_ERROR_LOG.rawValue
        guard let pointer = ember_mhd_start(flags, handleAccess, context.toOpaque(), &options)
        else {
            log.deallocate()
            context.release()
            return nil
        }
        return MHDDaemon(pointer: pointer, core: context, log: log)
    }

    private static func options(
        _ core: HTTPServerCore, _ context: UnsafeMutableRawPointer,
        _ log: UnsafeMutablePointer<ember_mhd_log>
    ) -> [MHD_OptionItem] {
        let settings = core.configuration
        func item(_ option: MHD_OPTION, _ value: Int) -> MHD_OptionItem {
            MHD_OptionItem(option: option, value: value, ptr_value: nil)
        }
        var items = [
            // The logger first: it then hears complaints about the others.
            ember_mhd_log_option(log),
            ember_mhd_raw_target_option(),
            ember_mhd_unparsed_cookies_option(),
            ember_mhd_completed_option(handleCompletion, context),
            ember_mhd_connection_option(handleConnection, context),
            // No limit here, because the listener has one. In libmicrohttpd 0.9.75 a thread that
            // reaches its share of this limit keeps a lock, and hangs for ever at the next
            // connection.
            item(.CONNECTION_LIMIT, Int(Int32.max)),
            item(.CONNECTION_TIMEOUT, settings.idleTimeout),
            item(.CONNECTION_MEMORY_LIMIT, HeaderLimits.connectionMemory),
            // Refuses, among other things, HTTP/1.1 without a Host.
            item(.STRICT_FOR_CLIENT, 1),
        ]
        if settings.threads > 1 { items.append(item(.THREAD_POOL_SIZE, settings.threads)) }
        items.append(item(.END, 0))
        return items
    }

    /// No new connections are accepted any more. 1) End the streams that have no end of their own.
    /// 2) Let requests end. 3) Answer those that do not, and cut streams. 4) Stop.
    static func stop(_ daemons: [MHDDaemon], of core: HTTPServerCore, draining grace: Duration) {
        core.streams.endEndless()
        Self.wait(atMost: grace) { core.inFlightCount.load(ordering: .acquiring) == 0 }

        core.isClosing.store(true, ordering: .sequentiallyConsistent)
        for reply in core.deadlines.shut() {
            reply.abandon(.shuttingDown(isRead: reply.isRead, wasStarted: true))
        }
        core.streams.cutAll()
        // Time for those answers to get out: the local kernel takes them at once.
        Self.wait(atMost: .seconds(1)) { core.inFlightCount.load(ordering: .acquiring) == 0 }
        // A daemon with a suspended connection must not be stopped. All are answered, so this can
        // only be a thread between its answer and its resume.
        while core.suspendedCount.load(ordering: .acquiring) > 0
            || core.streams.suspendedCount.load(ordering: .acquiring) > 0
        { sched_yield() }

        for daemon in daemons { MHD_stop_daemon(daemon.pointer) }
        core.deadlines.stop()
        for daemon in daemons {
            daemon.log.deallocate()
            daemon.core.release()
        }
    }

    /// Polls every 2 ms: the end of a process is not worth a condition variable in every request.
    private static func wait(atMost limit: Duration, until isDone: () -> Bool) {
        let end = NodeClock.now().advanced(by: limit)
        while !isDone(), NodeClock.now() < end { poll(nil, 0, 2) }
    }
}

// MARK: Callbacks

private let writeLog: @convention(c) (UnsafeMutableRawPointer?, UnsafePointer<CChar>?) -> Void = {
    context, message in
    let core = Unmanaged<HTTPServerCore>.fromOpaque(context!).takeUnretainedValue()
    guard let complained = core.observer.complained, let message else { return }
    complained(String(String(cString: message).drop(while: \.isWhitespace).trimmedEnd))
}

/// libmicrohttpd calls this when it takes a connection over, and before it closes it.
private let handleConnection: MHD_NotifyConnectionCallback = { context, connection, slot, event in
    guard let connection, let slot else { return }
    let core = Unmanaged<HTTPServerCore>.fromOpaque(context!).takeUnretainedValue()
    if event == .CONNECTION_NOTIFY_STARTED {
        guard let known = core.listener.connection(on: ember_mhd_descriptor(connection)) else {
            return
        }
        slot.pointee = Unmanaged.passRetained(known).toOpaque()
        known.isServed.store(true, ordering: .releasing)
        if let session = ember_mhd_tls_session(connection) { core.secure(known, session) }
    } else if let known = slot.pointee {
        slot.pointee = nil
        let known = Unmanaged<HTTPConnection>.fromOpaque(known).takeRetainedValue()
        known.tls.take()?.end()
        core.listener.ended(known)
    }
}

/// libmicrohttpd calls this when a request's header is there, for each piece of its body, at its
/// end, and again when a suspended connection was resumed.
private let handleAccess: MHD_AccessHandlerCallback = {
    context, connection, url, method, _, upload, uploadSize, exchangeSlot in
    guard let exchangeSlot, let uploadSize else { return .NO }
    if let exchange = exchangeSlot.pointee {
        return Unmanaged<HTTPExchange>.fromOpaque(exchange)._withUnsafeGuaranteedRef {
            $0.advance(upload, &uploadSize.pointee)
        }
    }
    let core = Unmanaged<HTTPServerCore>.fromOpaque(context!).takeUnretainedValue()
    let exchange = HTTPExchange(core, connection!, method: method!, target: url!)
    exchangeSlot.pointee = Unmanaged.passRetained(exchange).toOpaque()
    return exchange.begin()
}

private let handleCompletion: MHD_RequestCompletedCallback = { _, _, exchangeSlot, reason in
    guard let exchange = exchangeSlot?.pointee else { return }
    exchangeSlot?.pointee = nil
    Unmanaged<HTTPExchange>.fromOpaque(exchange).takeRetainedValue()
        .finish(isComplete: reason == .REQUEST_TERMINATED_COMPLETED_OK)
}

extension Substring {
    fileprivate var trimmedEnd: Substring {
        lastIndex { !$0.isWhitespace }.map { self[...$0] } ?? ""
    }
}
