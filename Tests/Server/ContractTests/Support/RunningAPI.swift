import APIDocuments
import ClusterService
@testable import HTTPAdapter
import HTTPServer
import HostSystem
import JSONCoding

/// The API over a stub, on a port of its own.
struct RunningAPI: Sendable {
    let cluster: StubCluster
    let persistence: StubPersistence
    let uploads: StubUploads
    let port: UInt16
    let router: Router
    let api: ControlAPI
    let audit: AuditBuffer
    let service: ClusterService

    func send(_ request: Request) async throws -> Reply {
        try await Client.send(request, to: port)
    }

    static let about = ControlAPI.Settings.About(version: "1.2.3", commit: "0123abc")

    /// Runs while `body` does.
    static func run(
        over cluster: StubCluster = StubCluster(), imports: (any KeyImports)? = nil,
        hasPublicMetrics: Bool = false, hasLocation: Bool = true,
        configure: (inout ControlAPI.Settings) -> Void = { _ in },
        _ body: (RunningAPI) async throws -> Void
    ) async throws {
        let persistence = cluster.persistence
        let uploads = StubUploads()
        cluster.published.clients = cluster.clients
        let service = ClusterService(
            control: cluster, keys: StubKeys(), replicas: StubReplicas(),
            persistence: persistence, imports: imports ?? uploads,
            exports: KeyExports(StubStore()), store: StubInspection(),
            archive: hasLocation ? cluster.archive.node : nil)
        var settings = ControlAPI.Settings(about: about)
        settings.allowedHosts = ["Ember.example"]
        settings.ownHosts = ["node-1.internal"]
        settings.hasPublicMetrics = hasPublicMetrics
        for line in ["node started", "leader elected"] { settings.log.append(line.utf8) }
        configure(&settings)
        let api = ControlAPI(settings)
        let port = try api.start()
        api.open(service)
        let ticking = Task {
            while !Task.isCancelled {
                cluster.tick()
                try? await Task.sleep(for: .milliseconds(5))
            }
        }
        let auditing = Task { await AuditFlusher(service).run() }
        defer { auditing.cancel() }
        let running = RunningAPI(
            cluster: cluster, persistence: persistence, uploads: uploads, port: port,
            router: ControlAPI.router(service, about: about), api: api, audit: service.audit,
            service: service)
        let result: Result<Void, any Error>
        do { result = .success(try await body(running)) } catch { result = .failure(error) }
        ticking.cancel()
        await api.stop(draining: .seconds(2))
        try result.get()
    }
}
