import ClusterEngine
package import EmberCluster
package import KeyImport

/// Runs imports and exports, and sends keys to other servers. The runtime implements it.
package protocol KeyImports: Sendable {
    /// Starts a job that is assigned to this node and this process. A second call for the same job
    /// does nothing.
    func begin(_ job: Job, _ credentials: ImportCredentials, reportingTo service: ClusterService)

    /// The live progress of a job; nil unless this process runs the job, or it is the last one that
    /// this process ran.
    func progress(of job: JobID) -> ImportProgress?

    /// The login of a job at the other server; nil unless this process runs the job.
    func credentials(of job: JobID) -> ImportCredentials?

    /// Gives a job of this process the next piece of its upload, and waits some seconds for room.
    /// ``ImportProgress/nextOffset`` says whether the piece was taken.
    func upload(_ bytes: [UInt8], at offset: Int, to job: JobID) async

    /// Makes the primaries stop executing requests of any import, and returns once those that
    /// answer have stopped.
    func fence(_ routes: ImportRoutes) async

    /// Probes the source and the primaries of this cluster for some seconds, without changing
    /// anything. The caller compares the results.
    func survey(
        _ request: ImportRequest, _ credentials: ImportCredentials, _ routes: ImportRoutes
    ) async -> ImportSurvey

    /// Probes the target of an export, without changing anything.
    ///
    /// - Parameter countsKeys: Whether to visit its keys too, which takes up to 20 seconds.
    func survey(
        _ request: ExportRequest, _ credentials: ImportCredentials, _ routes: ImportRoutes,
        in state: ClusterState, countsKeys: Bool
    ) async -> ExportSurvey

    /// Opens a connection to a server that is to get keys.
    func connect(by delivery: KeyDelivery) async throws(ImportError) -> any KeyTarget
}

extension ClusterService {
    /// Where an import writes or an export reads, and how it logs in there.
    package func importRoutes(_ state: ClusterState) -> ImportRoutes {
        var routes = ImportRoutes(state, own: published.listener.map { (view.selfID, $0) })
        routes.credentials = published.access.importPassword.map {
            SourceCredentials(username: User.importName, password: $0)
        }
        return routes
    }
}

/// A connection to a server that gets keys.
package protocol KeyTarget: Sendable {
    /// Returns when the server has accepted the request.
    func send(_ request: [UInt8]) async throws(ImportError)
    /// The answer to `CLUSTER MYID`; nil for a server that is in no cluster.
    func nodeID() async throws(ImportError) -> NodeID?
    func close()
}

/// For nodes and tests without a network.
package struct NoImports: KeyImports {
    package init() {}
    package func begin(
        _ job: Job, _ credentials: ImportCredentials, reportingTo service: ClusterService
    ) {}
    package func progress(of job: JobID) -> ImportProgress? { nil }
    package func credentials(of job: JobID) -> ImportCredentials? { nil }
    package func upload(_ bytes: [UInt8], at offset: Int, to job: JobID) async {}
    package func fence(_ routes: ImportRoutes) async {}
    package func survey(
        _ request: ImportRequest, _ credentials: ImportCredentials, _ routes: ImportRoutes
    ) async -> ImportSurvey {
        ImportSurvey(sources: ["\(request.source)"])
    }
    package func survey(
        _ request: ExportRequest, _ credentials: ImportCredentials, _ routes: ImportRoutes,
        in state: ClusterState, countsKeys: Bool
    ) async -> ExportSurvey {
        ExportSurvey()
    }
    package func connect(by delivery: KeyDelivery) async throws(ImportError) -> any KeyTarget {
        throw .notReached(delivery.address, "there is no network")
    }
}
