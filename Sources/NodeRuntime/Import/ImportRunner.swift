package import ClusterService
import EmberCluster
import KeyImport
package import Logging
import Synchronization

extension DataDirectory {
    package func imports(log: Logger) -> any KeyImports { ImportRunner(root, log: log) }
}

/// Runs the imports of this node. The log allows one at a time in the whole cluster.
final class ImportRunner: KeyImports {
    private struct Latest: Sendable {
        let job: JobID
        let window: ImportLoop.Window
    }

    private let disk: FileDisk
    private let log: Logger
    private let latest = Mutex<Latest?>(nil)

    init(_ disk: FileDisk, log: Logger) {
        self.disk = disk
        self.log = log
    }

    func begin(
        _ job: JobID, _ order: ImportOrder, _ credentials: SourceCredentials?,
        reportingTo service: ClusterService
    ) {
        let window = ImportLoop.Window()
        let isNew = latest.withLock { latest in
            guard latest?.job != job else { return false }
            latest = Latest(job: job, window: window)
            return true
        }
        guard isNew else { return }
        var log = log
        log[metadataKey: "job"] = "\(job)"
        let run = ImportRun(
            job: job, order: order, credentials: credentials, service: service, disk: disk,
            window: window, log: log)
        Task { await run.run() }
    }

    func progress(of job: JobID) -> ImportProgress? {
        let window = latest.withLock { latest in latest?.job == job ? latest?.window : nil }
        return window?.value.progress
    }

    func survey(
        _ source: ImportOrder.Source, _ credentials: SourceCredentials?
    ) async throws(ImportError) -> ImportSurvey {
        switch source {
        case .server(let host, let port):
            return try await withImportThread { (loop) throws(ImportError) in
                let door = SourceDoor(
                    address: ImportAddress(host: host, port: port), credentials: credentials,
                    loop: loop)
                return try await door.survey()
            }
        case .file(let name): return try await SourceFile(name, on: disk).survey()
        }
    }
}
