// `/v1/archive` and `/v1/restore_points`: the times that can be restored. They are read from the
// last manifest in the location.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import KeyArchive

extension ControlHandlers {
    /// After this time, the reply about the own archive has only what the log knows.
    private static let locationTimeout = Duration.seconds(5)

    func getArchive(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let cluster = try request.query("cluster_id").cluster
        let reading = localReading
        let state = reading.view.state
        var document: ArchiveDocument
        if let cluster, cluster != state.id {
            document = ArchiveDocument(
                cluster_id: "\(cluster)", state: ArchiveStateName.ok.rawValue, is_continuous: false)
            _ = try await result(of: await service.checkedCatalog(of: cluster, isFresh: false))
            let catalog = try await catalog(of: cluster)
            document.add(catalog, in: state)
            if let damage = catalog.damage.last {
                document.state = ArchiveStateName.degraded.rawValue
                document.message = damage.message
            }
            document.is_continuous = !document.windows.isEmpty
            document.cluster_ids = try await result(of: await service.archivedClusters()).map {
                "\($0)"
            }
        } else {
            document = await ownArchive(in: state)
        }
        document.location = service.archive?.url
        return try reply(document, from: reading)
    }

    private func ownArchive(in state: ClusterState) async -> ArchiveDocument {
        var document = ArchiveDocument(
            state, hasLocation: service.archive != nil, at: service.wallMilliseconds())
        guard service.archive != nil else { return document }
        typealias Contents = Result<(Catalog?, [ClusterID]), ClusterError>
        let contents = await withTimeout(Self.locationTimeout) { [service] () -> Contents in
            do throws(ClusterError) {
                return .success(
                    (try await service.catalog(of: nil), try await service.archivedClusters()))
            } catch {
                return .failure(error)
            }
        }
        let reason =
            "the archive location is not responding; check the server or directory in --archive-url"
        switch contents ?? .failure(.notReady(reason)) {
        case .success((let catalog, let clusters)):
            document.add(catalog ?? Catalog(of: state.id), in: state)
            document.cluster_ids = clusters.map { "\($0)" }
        case .failure(let error) where state.archive.trouble == nil:
            document.state = ArchiveStateName.unavailable.rawValue
            document.message = "this node cannot read the archive location: \(error.clause)"
        case .failure: break
        }
        return document
    }

    func resetArchive(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let reset = try await service.resetArchive()
        return reset.then { await ownArchive(in: service.view.state) }.replying {
            var document = $0
            document.location = service.archive?.url
            return try reply(document, from: localReading)
        }
    }

    /// The last manifest of a cluster. That of this cluster is empty before the first one.
    func catalog(of cluster: ClusterID?) async throws(Problem) -> Catalog {
        let own = service.view.state.id
        if let catalog = try await result(of: await service.catalog(of: cluster)) { return catalog }
        guard cluster ?? own == own else {
            throw missing(
                """
                Cluster not found in the archive location; 'emberctl archive status' \
                (GET /v1/archive) lists the archived clusters.
                """)
        }
        return Catalog(of: own)
    }

    // MARK: Restore points

    func listRestorePoints(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let catalog = try await catalog(of: request.listQuery("cluster_id").cluster)
        let page = try request.page(of: catalog.points.filter(catalog.has), descending: true) {
            PageKey(UInt64(clamping: $0.time).hexadecimal + $0.id)
        }
        let document = RestorePointListDocument(
            restore_points: page.items.map(RestorePointDocument.init),
            next_page_token: page.nextToken)
        return try reply(document, from: localReading)
    }

    func getRestorePoint(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let catalog = try await catalog(of: request.query("cluster_id").cluster)
        let name = request.parameter("name")
        guard let point = catalog.points.first(where: { $0.id == name }), catalog.has(point) else {
            throw missingRestorePoint
        }
        return try reply(RestorePointDocument(point), from: localReading)
    }

    func createRestorePoint(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let name = try request.json(RestorePointRequestDocument.self).name
        return try await service.createRestorePoint(named: name, createdBy: origin(of: request))
            .replying { point in
                try reply(
                    RestorePointDocument(point), status: 201, from: localReading,
                    headers: [("Location", "/v1/restore_points/\(point.id)")])
            }
    }

    func deleteRestorePoint(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await service.deleteRestorePoint(named: request.parameter("name")).replying {
            if $0 { return try changeResult() }
            throw missingRestorePoint
        }
    }

    private var missingRestorePoint: Problem {
        missing(
            """
            Restore point not found; 'emberctl restore-point list' (GET /v1/restore_points) \
            lists the restore points.
            """
        )
    }
}

extension QueryParameters {
    /// The cluster in `cluster_id`.
    var cluster: ClusterID? {
        get throws(Problem) { try ClusterID(ifGiven: text("cluster_id"), at: "cluster_id") }
    }
}

extension ClusterID {
    init?(ifGiven text: String?, at location: String) throws(Problem) {
        guard let text else { return nil }
        guard let id = ClusterID(hex: text) else {
            throw Problem(fault: "must be 40 hexadecimal digits", at: location)
        }
        self = id
    }
}

extension ClusterState {
    /// - Parameter now: In Unix milliseconds.
    func archiveStateName(at now: Int64) -> ArchiveStateName {
        switch archive.trouble?.kind {
        case nil where !archive.isOn: .off
        case nil: archiveDefect(at: now) == nil ? .ok : .degraded
        case .unavailable: .unavailable
        case .diverged: .diverged
        }
    }
}

extension ArchiveDocument {
    /// As far as the log knows it.
    fileprivate init(_ state: ClusterState, hasLocation: Bool, at now: Int64) {
        let archive = state.archive
        let summary = state.archive.summary
        self.init(
            cluster_id: "\(state.id)", state: state.archiveStateName(at: now).rawValue,
            is_continuous: state.archivesStreams)
        guard archive.isOn else {
            message =
                hasLocation
                ? """
                archiving has not started yet; it requires assigned slots, and a Raft leader that \
                was started with --archive-url
                """
                : "this node was started without --archive-url"
            return
        }
        message = archive.trouble?.message ?? state.archiveDefect(at: now)
        windows = summary.window.map { [TimeSpanDocument($0.lowerBound, $0.upperBound)] } ?? []
        add(summary)
    }

    fileprivate mutating func add(_ catalog: Catalog, in state: ClusterState) {
        let spans = catalog.window
        windows = spans.map { TimeSpanDocument($0.start, $0.end) }
        gaps = zip(spans, spans.dropFirst()).map { TimeSpanDocument($0.end, $1.start) }
        flushes = catalog.flushes.filter { catalog.isRestorable($0.time) }.map {
            var flush = FlushDocument(
                occurred_at: RFC3339.string(milliseconds: $0.time), shard_id: "\($0.shard)")
            flush.is_undone = state.archive.hasUndoneFlush(of: $0.shard, at: $0.time)
            return flush
        }
        add(catalog.summary)
    }

    private mutating func add(_ summary: ArchiveSummary) {
        last_backup_at = summary.lastBackupAt.map(RFC3339.string)
        backup_count = summary.backupCount
        byte_count = summary.byteCount
    }
}

extension ArchiveSummaryDocument {
    /// Nil while the archive is off.
    init?(_ state: ClusterState, at now: Int64) {
        let archive = state.archive
        guard archive.isOn else { return nil }
        self.init(state: state.archiveStateName(at: now).rawValue)
        last_backup_at = archive.summary.lastBackupAt.map(RFC3339.string)
        window_start_at = (archive.summary.window?.lowerBound).map(RFC3339.string)
        window_end_at = (archive.summary.window?.upperBound).map(RFC3339.string)
    }
}

extension TimeSpanDocument {
    fileprivate init(_ start: Int64, _ end: Int64) {
        self.init(
            start_at: RFC3339.string(milliseconds: start), end_at: RFC3339.string(milliseconds: end)
        )
    }
}

extension RestorePointDocument {
    fileprivate init(_ point: RestorePoint) {
        self.init(
            name: point.id, at: RFC3339.string(milliseconds: point.time),
            created_by: point.createdBy)
    }
}
