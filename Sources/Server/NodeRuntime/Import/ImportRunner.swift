import ClusterEngine
package import ClusterService
import EmberCluster
import KeyImport
package import Logging
import Synchronization
package import TransportSecurity

extension DataDirectory {
    /// The runner of imports. It reads RDB files only from this directory.
    package func imports(tls: TLSContext, log: Logger) -> any KeyImports {
        ImportRunner(root, tls: tls, log: log)
    }
}

/// Runs the imports of this node. The log allows one at a time in the whole cluster.
final class ImportRunner: KeyImports {
    private struct Latest: Sendable {
        let job: JobID
        let window: ImportLoop.Window
        let upload: UploadBuffer?
    }

    let tls: TLSContext
    private let disk: FileDisk
    private let log: Logger
    private let current = Mutex<Latest?>(nil)

    init(_ disk: FileDisk, tls: TLSContext, log: Logger) {
        self.disk = disk
        self.tls = tls
        self.log = log
    }

    func begin(
        _ job: JobID, _ request: ImportRequest, _ credentials: ImportCredentials,
        reportingTo service: ClusterService
    ) {
        start(job, request, credentials, service, isResumed: false)
    }

    func resume(_ job: JobID, _ request: ImportRequest, reportingTo service: ClusterService) {
        start(job, request, ImportCredentials(), service, isResumed: true)
    }

    private func start(
        _ job: JobID, _ request: ImportRequest, _ credentials: ImportCredentials,
        _ service: ClusterService, isResumed: Bool
    ) {
        let window = ImportLoop.Window()
        let upload = request.upload.map { _ in UploadBuffer() }
        let isNew = current.withLock { latest in
            guard latest?.job != job else { return false }
            latest = Latest(job: job, window: window, upload: upload)
            return true
        }
        guard isNew else { return }
        var log = log
        log[metadataKey: "job"] = "\(job)"
        // A cancellation replaces the phase, so it may hide a cutover.
        let inheritsPause =
            isResumed && service.view.state.jobs[job]?.phase != ImportRequest.resumePhase
        let run = ImportRun(
            job: job, request: request, credentials: credentials, service: service, disk: disk,
            security: ImportSecurity(context: tls, request: request), window: window,
            upload: upload, log: log, isResumed: isResumed, inheritsPause: inheritsPause)
        Task {
            await run.run()
            upload?.finish()
            // The job has gone to another process, and may come back.
            if run.hasMoved { current.withLock { if $0?.job == job { $0 = nil } } }
        }
    }

    func progress(of job: JobID) -> ImportProgress? {
        guard let latest = latest(of: job) else { return nil }
        var progress = latest.window.value.progress
        progress.nextOffset = latest.upload?.nextOffset
        return progress
    }

    func upload(_ bytes: [UInt8], at offset: Int, to job: JobID) async {
        await latest(of: job)?.upload?.write(bytes, at: offset)
    }

    private func latest(of job: JobID) -> Latest? { current.withLock { $0?.job == job ? $0 : nil } }

    func fence(_ routes: ImportRoutes) async {
        let security = ImportSecurity(context: tls)
        await withImportThread { loop in
            await ImportTargets(loop: loop, security: security) { routes }.fence()
        }
    }

    func survey(
        _ request: ImportRequest, _ credentials: ImportCredentials, _ routes: ImportRoutes
    ) async -> ImportSurvey {
        let security = ImportSecurity(context: tls, request: request)
        return await withImportThread { loop in
            var survey = ImportSurvey(sources: ["\(request.source)"])
            do throws(ImportError) {
                switch request.source {
                case .server, .sentinels:
                    guard let topology = SourceTopology(of: request, nil) else { break }
                    survey = try await SourceClient(credentials, security, on: loop)
                        .survey(topology, databaseCount: routes.databaseCount)
                case .file(let name):
                    survey = try await SourceFile(name, on: disk)
                        .survey(databaseCount: routes.databaseCount)
                // Its bytes are not here yet.
                case .upload: break
                }
            } catch {
                survey.blockers.append(error)
            }
            let targets = ImportTargets(loop: loop, security: security) { routes }
            for result in await targets.survey() {
                switch result {
                case .success(let target): survey.targets.append(target)
                case .failure(let error): survey.blockers.append(error)
                }
            }
            return survey
        }
    }
}
