import ClusterService
import EmberCluster
import KeyImport
import Synchronization

/// Runs no import, and keeps the pieces of an upload that follow each other.
final class StubUploads: KeyImports {
    private let received = Mutex<[UInt8]>([])

    /// What each primary answers to `INFO`; nil if none answers.
    let info = Mutex<String?>("")
    /// What the dry run of an export finds; nil for an empty target.
    let target = Mutex<ExportSurvey?>(nil)

    var bytes: [UInt8] { received.withLock { $0 } }

    func upload(_ bytes: [UInt8], at offset: Int, to job: JobID) async {
        received.withLock { if $0.count == offset { $0 += bytes } }
    }

    func progress(of job: JobID) -> ImportProgress? {
        guard !bytes.isEmpty else { return nil }
        var progress = ImportProgress()
        progress.nextOffset = bytes.count
        return progress
    }

    func begin(_: Job, _: ImportCredentials, reportingTo _: ClusterService) {}
    func credentials(of _: JobID) -> ImportCredentials? { nil }
    func fence(_ routes: ImportRoutes) async {}
    func survey(
        _ request: ImportRequest, _ credentials: ImportCredentials, _ routes: ImportRoutes
    ) async -> ImportSurvey {
        var survey = await NoImports().survey(request, credentials, routes)
        for address in routes.addresses {
            if let info = info.withLock({ $0 }) {
                survey.targets.append(ImportTarget(address, keyCount: 0, info: info))
            } else {
                survey.blockers.append(.notReached(address, "no answer"))
            }
        }
        return survey
    }
    func survey(
        _ request: ExportRequest, _: ImportCredentials, _: ImportRoutes, in _: ClusterState,
        countsKeys _: Bool
    ) async -> ExportSurvey {
        var empty = ExportSurvey()
        empty.targets = [request.target]
        return target.withLock { $0 } ?? empty
    }
    func connect(by delivery: KeyDelivery) async throws(ImportError) -> any KeyTarget {
        try await NoImports().connect(by: delivery)
    }
}
