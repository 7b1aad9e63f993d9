// The entry to this target. `ember-node` knows only this type and the metrics page; the contract
// that it serves is `openapi/openapi.json`.

import APIDocuments
package import ClusterService
import EmberCluster
package import HTTPServer
import HostSystem
internal import Synchronization

/// The REST API of one node: its routes, its listener, its counters.
///
///     let api = ControlAPI(settings)
///     let port = try api.start()      // answers "not ready", since there is no service yet
///     api.open(service)               // serves
///     await api.stop(draining: .seconds(5))
///
/// The listener starts before the service, because the engine must know the port to announce it.
package final class ControlAPI: Sendable {
    package struct Settings: Sendable {
        /// The content of `/version` and of the build metric.
        package struct About: Sendable {
            package var version: String
            package var commit: String?

            package init(version: String, commit: String? = nil) {
                self.version = version
                self.commit = commit
            }
        }

        package var about: About
        package var server: HTTPServerConfiguration
        /// Gets every served request, after the metrics have counted it.
        package var observer: HTTPServerObserver
        /// Further names that requests may have in `Host`, and changes in `Origin`.
        package var allowedHosts: [String] = []
        /// The names that the node binds to and announces. Requests may have them in `Host`.
        package var ownHosts: [String] = []
        /// Whether `/metrics` and the checks of the probes are shown without credentials.
        package var hasPublicMetrics = false
        /// The lines that `GET /v1/nodes/{id}/logs` shows.
        package var log = RecentLog()
        /// Runs the handlers of reads and dry runs, so that probes and changes do not wait for
        /// them. Nil means the threads of all other tasks.
        package var readExecutor: (any TaskExecutor)?
        /// Renders the metrics and tracks the findings, which must not wait for readers either. Nil
        /// means the threads of all other tasks.
        package var monitoringExecutor: (any TaskExecutor)?

        package init(
            about: About, server: HTTPServerConfiguration = HTTPServerConfiguration(),
            observer: HTTPServerObserver = HTTPServerObserver()
        ) {
            self.about = about
            self.server = server
            self.observer = observer
        }
    }

    private let settings: Settings
    private let metrics = MetricsCollector()
    private let gate = ServiceGate()
    private let server = Mutex<MHDServer?>(nil)
    private let tracker = Mutex<Task<Void, Never>?>(nil)

    package init(_ settings: Settings) {
        self.settings = settings
    }

    /// Binds the port. Until ``open(_:metrics:usage:)``, every path but `/livez` answers 503.
    /// - Returns: The port, which matters where the settings leave it open.
    @discardableResult
    package func start() throws(HTTPServerError) -> UInt16 {
        var observer = settings.observer
        let next = observer.served
        observer.served = { [metrics] record in
            metrics.http.count(record)
            next?(record)
        }
        var configuration = settings.server
        configuration.vitalPaths = [
            "/livez", "/readyz", "/metrics", "/role/primary", "/role/replica", "/role/leader",
        ]
        configuration.anonymousPaths = configuration.vitalPaths.subtracting(["/metrics"])
        configuration.waitingShare = WaitingShare.of
        configuration.isLoggedIn = { ($0 as? AdmittedClient)?.login?.principal.role != nil }
        let started = try MHDServer.start(configuration, serving: gate, observer: observer)
        metrics.add([{ [weak started] page in started?.write(to: &page) }])
        server.withLock { $0 = started }
        return started.port
    }

    /// The port that speaks TLS, from the start on.
    package var tlsPort: UInt16? { server.withLock { $0?.tlsPort } }

    /// Serves from now on. Called once.
    /// - Parameters:
    ///   - sources: add what others count to `/metrics`.
    ///   - usage: runs for every request for this node's statistics, and for every sample.
    package func open(
        _ service: ClusterService, metrics sources: [MetricsSource] = [],
        usage: @escaping NodeUsage.Source = { NodeUsage() }
    ) {
        service.keepEvents()
        let handlers = Self.handlers(service, settings, metrics)
        let rows = handlers.routes
        let router = handlers.router(of: rows)
        service.answerNodes(usage: usage, answerClient: handlers.forwarder.answer)
        metrics.http.expect(router.routes)
        metrics.add(sources)
        let policy = AccessPolicy(
            rows, in: router, service,
            hosts: HostPolicy(allowed: settings.allowedHosts, own: settings.ownHosts),
            metrics: handlers.metricsAccess)
        service.published.access.onChange { [weak self] in
            self?.server.withLock { $0 }?.endRevokedRequests()
        }
        gate.open(router, policy)
        let findings = FindingTracker(
            service, release: settings.about.version, executor: settings.monitoringExecutor)
        let task = Task {
            var report: NodeReport?
            repeat {
                report = await findings.track(after: report)
            } while (try? await Ticker.shared.sleep(upTo: .seconds(1))) != nil
        }
        tracker.withLock { $0 = task }
    }

    /// Lets requests end for at most `grace`, then answers the rest with 503.
    package func stop(draining grace: Duration) async {
        tracker.withLock { $0.take() }?.cancel()
        guard let server = server.withLock({ $0.take() }) else { return }
        await server.stop(draining: grace)
    }

    /// The routes, as the contract test compares them with the OpenAPI document.
    package static func router(_ service: ClusterService, about: Settings.About) -> Router {
        let handlers = handlers(service, Settings(about: about), MetricsCollector())
        return handlers.router(of: handlers.routes)
    }

    private static func handlers(
        _ service: ClusterService, _ settings: Settings, _ metrics: MetricsCollector
    ) -> ControlHandlers {
        ControlHandlers(
            service: service, about: settings.about, polls: LongPolls(service),
            forwarder: Forwarder(service), metrics: metrics, log: settings.log,
            metricsAccess: settings.hasPublicMetrics ? .none : .viewer,
            readExecutor: settings.readExecutor, monitoringExecutor: settings.monitoringExecutor)
    }
}

/// The application of the listener. Until the service is there, it only says that the process
/// is alive.
private final class ServiceGate: HTTPApplication {
    private final class Opened: Sendable {
        let router: Router
        let policy: AccessPolicy

        init(_ router: Router, _ policy: AccessPolicy) {
            self.router = router
            self.policy = policy
        }
    }

    /// Set once, and then owned by this object. Every request reads it. An `AtomicLazyReference`
    /// would cost 2 % of its time.
    private let opened = Atomic<Unmanaged<Opened>?>(nil)

    deinit { opened.load(ordering: .acquiring)?.release() }

    func open(_ router: Router, _ policy: AccessPolicy) {
        let new = Unmanaged.passRetained(Opened(router, policy))
        let former = opened.exchange(new, ordering: .acquiringAndReleasing)
        precondition(former == nil, "the API was opened twice")
    }

    func endpoint(_ method: HTTPMethod, path: String) -> HTTPEndpoint.Match {
        if let opened = opened.load(ordering: .acquiring) {
            return opened._withUnsafeGuaranteedRef { $0.router.endpoint(method, path: path) }
        }
        return HTTPEndpoint.Match(path == "/livez" && method.isRead ? Self.alive : Self.starting)
    }

    func response(to refusal: HTTPRefusal, _ requestID: RequestID) -> HTTPResponse {
        Problem(refusal).response(requestID)
    }

    func admit(_ head: HTTPRequestHead, to endpoint: HTTPEndpoint) -> HTTPAdmission {
        guard let opened = opened.load(ordering: .acquiring) else { return .granted(nil) }
        return opened._withUnsafeGuaranteedRef { $0.policy.admit(head, to: endpoint) }
    }

    func revocation(of request: HTTPRequest) -> HTTPRevocation? {
        opened.load(ordering: .acquiring)?.takeUnretainedValue().policy.revocation(of: request)
    }

    private static let alive = HTTPEndpoint(
        template: "/livez", body: .none, work: { _ in .ready(ControlHandlers.liveness) })

    private static let starting = HTTPEndpoint(
        template: "-", body: .discarded,
        work: { request in
            var problem = Problem(.notReady, "The node is starting.")
            problem.retryAfter = .seconds(1)
            return .ready(problem.response(request.requestID))
        })
}

extension MHDServer {
    fileprivate func write(to page: inout MetricsText) {
        page.gauge(
            "ember_http_requests_in_flight", "HTTP requests in progress.",
            requestsInFlight)
        page.gauge(
            "ember_http_requests_suspended",
            "HTTP requests waiting for a change, a Raft commit, another node or their turn.",
            requestsSuspended)
        page.gauge(
            "ember_http_streams",
            "Open streaming responses, such as event streams.", openStreams)
        page.gauge("ember_http_connections", "Open connections, idle ones included.", connections)
        page.family(
            "ember_http_connections_dropped_total", .counter,
            "Connections that the node dropped: idle ones to make room, slow ones after a "
                + "timeout, and refused ones at the connection limit.")
        page.sample(["reason": "idle"], cuts.idle)
        page.sample(["reason": "slow"], cuts.slow)
        page.sample(["reason": "refused"], cuts.refused)
    }
}
