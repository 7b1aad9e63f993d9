import ClusterEngine
import ClusterService
import EmberCluster
import KeyImport
import Logging
import NIOCore
import NIOPosix
import RDBFormat
import Synchronization

/// Makes the calls of one import's or export's ``CopyControl``. It decides nothing.
final class CopyRun: Sendable {
    /// The progress, for other threads.
    final class Window: Sendable {
        private let latest = Mutex(ImportProgress())

        var progress: ImportProgress { latest.withLock { $0 } }

        func show(_ progress: ImportProgress) { latest.withLock { $0 = progress } }
    }

    let job: Job
    let credentials: ImportCredentials
    let service: ClusterService
    let security: ImportSecurity
    let window: Window
    /// Nil unless a client sends the keys.
    let upload: UploadBuffer?
    let log: Logger
    let loop: any EventLoop
    private let disk: FileDisk
    private let foreign: ForeignClient
    private let primaries: OwnPrimaries
    /// The file of the data directory that the last inspection has opened.
    private let file = Mutex<SourceFile?>(nil)
    private let libraries = Mutex(ImportedLibraries())

    init(
        of job: Job, _ credentials: ImportCredentials, service: ClusterService, disk: FileDisk,
        security: ImportSecurity, window: Window, upload: UploadBuffer?, log: Logger,
        on loop: any EventLoop
    ) {
        self.job = job
        self.credentials = credentials
        self.service = service
        self.disk = disk
        self.security = security
        self.window = window
        self.upload = upload
        self.log = log
        self.loop = loop
        foreign = ForeignClient(credentials, security, on: loop)
        primaries = OwnPrimaries(loop: loop, security: security) {
            service.importRoutes(service.view.state)
        }
    }

    /// The bytes of an import of files.
    var pieces: (any PieceSource)? { upload ?? file.withLock { $0 } }

    func answer(_ call: CopyCall) async -> CopyAnswer {
        switch call {
        case .inspect(let topology, let isFirst):
            do throws(ImportError) {
                return .inspected(.success(try await inspect(topology, isFirst: isFirst)))
            } catch {
                return .inspected(.failure(error))
            }
        case .poll(var topology):
            let sentinels = await foreign.pollSentinels().compactMap { try? $0.get() }
            topology.update(sentinels: sentinels)
            return .polled(await foreign.poll(topology.addresses).reports, sentinels: sentinels)
        case .pause(let addresses, let time):
            return .paused(await foreign.pauseWriters(of: addresses, for: time))
        case .readLog: return .logRead(isConfirmed: (try? await service.linearizableView()) != nil)
        case .commit(let command): return .committed(hasAnswered: await commit(command))
        case .writeLibraries(let commands):
            var pending = libraries.withLock { $0 }
            for (command, source) in commands { pending.note(command, of: source) }
            let refused = await pending.write(with: service)
            libraries.withLock { [pending] in $0 = pending }
            return .librariesWritten(isComplete: pending.isWritten, refused: refused)
        case .fence:
            await primaries.fence()
            return .fenced
        }
    }

    private func commit(_ command: ClusterCommand) async -> Bool {
        do throws(ClusterError) {
            try await service.record(command)
            return true
        } catch {
            log.warning(
                "cannot record the progress of the operation in the Raft log; retrying",
                metadata: ["reason": "\(error)"])
            return false
        }
    }

    /// For an upload whose closure is in force, and that has written nothing yet.
    private func requireNoClientKeys() async throws(ImportError) {
        let count: UInt64
        do throws(ClusterError) {
            count = try await service.clientKeyCount(beside: job)
        } catch {
            throw .interrupted("cannot count the keys of the cluster: \(error.clause)")
        }
        guard count == 0 else { throw .notEmpty(Int(clamping: count)) }
    }

    /// A job may inspect several times, and verifies the same file only once.
    private func openFile(_ name: String) async throws(ImportError) -> SourceFile {
        let opened = try SourceFile(name, on: disk)
        if file.withLock({ $0?.isSame(as: opened) }) != true {
            try await opened.verify(
                isPartial: job.importRequest?.isPartial == true,
                databaseCount: primaries.routes().databaseCount
            ) { [self] in service.view.state.jobs[job.id]?.status == .running }
        }
        file.withLock { $0 = opened }
        return opened
    }

    private func inspect(
        _ known: SourceTopology?, isFirst: Bool
    ) async throws(ImportError) -> Inspection {
        let state = service.view.state
        if let request = job.exportRequest, var topology = known {
            let (target, survey) = try await foreign.inspectTarget(
                &topology, beside: primaries, state)
            if let blocker = survey.blockers.first { throw blocker }
            let isEmpty = survey.targetKeyCount + survey.targetLibraryCount == 0
            guard request.overwrites || !isFirst || isEmpty else {
                throw .targetNotEmpty(
                    keyCount: survey.targetKeyCount, libraryCount: survey.targetLibraryCount)
            }
            return Inspection(.target(topology, target), keyCount: try await primaries.keyCount())
        }
        await primaries.fence()
        let subject: Inspection.Subject
        if var topology = known {
            let abilities = try await foreign.inspectSource(
                &topology, isFirst: isFirst, merges: job.importRequest?.merges == true,
                databaseCount: primaries.routes().databaseCount)
            subject = .source(topology, abilities)
        } else if case .file(let name)? = job.importRequest?.source {
            subject = .file(byteCount: try await openFile(name).byteCount)
        } else {
            if isFirst { try await requireNoClientKeys() }
            subject = .upload(mayEvict: await primaries.hasCache())
        }
        let needsCount = job.importRequest?.closesEmptyCluster == true
        return Inspection(subject, keyCount: needsCount ? try await primaries.keyCount() : 0)
    }
}

/// A thread for the length of the work.
func withImportThread<Value: Sendable>(_ work: (any EventLoop) async -> Value) async -> Value {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let value = await work(group.next())
    try? await group.shutdownGracefully()
    return value
}
