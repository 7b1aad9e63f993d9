import ClusterEngine
package import ClusterService
import EmberCluster
import KeyImport
package import Logging
import Synchronization
package import TransportSecurity

extension DataDirectory {
    /// The runner of imports and exports. It reads RDB files only from this directory.
    package func imports(tls: TLSContext, log: Logger) -> any KeyImports {
        ImportRunner(root, tls: tls, log: log)
    }
}

/// Runs the imports and exports of this node. The log allows one at a time in the whole cluster.
final class ImportRunner: KeyImports {
    private struct Latest: Sendable {
        let job: JobID
        let window: CopyRun.Window
        let upload: UploadBuffer?
        /// Nil once the job has ended.
        var credentials: ImportCredentials?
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

    func begin(_ job: Job, _ credentials: ImportCredentials, reportingTo service: ClusterService) {
        let window = CopyRun.Window()
        let upload = job.importRequest?.upload.map { _ in UploadBuffer() }
        let isNew = current.withLock { latest in
            guard latest?.job != job.id else { return false }
            latest = Latest(job: job.id, window: window, upload: upload, credentials: credentials)
            return true
        }
        guard isNew else { return }
        var log = log
        log[metadataKey: "job"] = "\(job.id)"
        let noun = job.exportRequest == nil ? "import" : "export"
        let security = ImportSecurity(context: tls, for: job.kind)
        Task { [self, log] in
            log.info("\(noun) started")
            await withImportThread { loop in
                await CopyLoop.run(
                    CopyRun(
                        of: job, credentials, service: service, disk: disk, security: security,
                        window: window, upload: upload, log: log, on: loop))
            }
            upload?.finish()
            current.withLock { if $0?.job == job.id { $0?.credentials = nil } }
            switch service.view.state.jobs[job.id]?.status {
            case .succeeded: log.info("\(noun) succeeded")
            case .failed(let error): log.warning("\(noun) failed", metadata: ["reason": "\(error)"])
            default: log.notice("\(noun) cancelled")
            }
        }
    }

    func progress(of job: JobID) -> ImportProgress? {
        guard let latest = latest(of: job) else { return nil }
        var progress = latest.window.progress
        progress.nextOffset = latest.upload?.nextOffset
        return progress
    }

    func credentials(of job: JobID) -> ImportCredentials? { latest(of: job)?.credentials }

    func upload(_ bytes: [UInt8], at offset: Int, to job: JobID) async {
        await latest(of: job)?.upload?.write(bytes, at: offset)
    }

    private func latest(of job: JobID) -> Latest? { current.withLock { $0?.job == job ? $0 : nil } }

    func fence(_ routes: ImportRoutes) async {
        let security = ImportSecurity(context: tls)
        await withImportThread { loop in
            await OwnPrimaries(loop: loop, security: security) { routes }.fence()
        }
    }

    func survey(
        _ request: ImportRequest, _ credentials: ImportCredentials, _ routes: ImportRoutes
    ) async -> ImportSurvey {
        let security = ImportSecurity(context: tls, for: .keyImport(request))
        return await withImportThread { loop in
            var survey = ImportSurvey(sources: ["\(request.source)"])
            do throws(ImportError) {
                switch request.source {
                case .server, .sentinels:
                    guard let topology = SourceTopology(of: .keyImport(request)) else { break }
                    survey = try await ForeignClient(credentials, security, on: loop)
                        .survey(
                            topology, merges: request.merges, databaseCount: routes.databaseCount)
                case .file(let name):
                    survey = try await SourceFile(name, on: disk)
                        .survey(databaseCount: routes.databaseCount)
                // Its bytes are not here yet.
                case .upload: break
                }
            } catch {
                survey.blockers.append(error)
            }
            let targets = OwnPrimaries(loop: loop, security: security) { routes }
            for result in await targets.survey() {
                switch result {
                case .success(let target): survey.targets.append(target)
                case .failure(let error): survey.blockers.append(error)
                }
            }
            return survey
        }
    }

    func survey(
        _ request: ExportRequest, _ credentials: ImportCredentials, _ routes: ImportRoutes,
        in state: ClusterState, countsKeys: Bool
    ) async -> ExportSurvey {
        let security = ImportSecurity(context: tls, for: .keyExport(request))
        return await withImportThread { loop in
            let client = ForeignClient(credentials, security, on: loop)
            let own = OwnPrimaries(loop: loop, security: security) { routes }
            var survey = ExportSurvey()
            guard var topology = SourceTopology(of: .keyExport(request)) else { return survey }
            do throws(ImportError) {
                let target: ExportTarget
                (target, survey) = try await client.inspectTarget(&topology, beside: own, state)
                if countsKeys { try await client.countKeys(of: topology, target, own, in: &survey) }
            } catch {
                survey.blockers.append(error)
            }
            return survey
        }
    }
}
