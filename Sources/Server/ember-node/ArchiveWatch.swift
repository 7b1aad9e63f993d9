// Reads the key file of the archive again while the node runs, and logs when the archive's trouble
// begins and ends.

import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import Logging
import ObjectStorage
import Synchronization

/// The archive of a running node: reloads and log lines.
final class ArchiveWatch: Sendable {
    private struct State {
        var keyProblem: String?
        var trouble: ArchiveTrouble?
        var damage: String?
        var maintenanceError: String?
        /// The message of a lasting trouble may change often.
        var changes = Recurrence()
    }

    private let keys: ArchiveKeys?
    private let log: Logger
    private let logged = Mutex(State())

    init(keys: ArchiveKeys?, log: Logger) {
        self.keys = keys
        self.log = log
    }

    /// Runs until the task is cancelled.
    func run(following service: ClusterService) async throws {
        log.info(
            "archive configured",
            metadata: ["location": "\(service.archive?.url ?? "")", "key_ids": keyIDs])
        while true {
            try await Ticker.shared.sleep(upTo: .seconds(1))
            reloadKeys(isRequested: false)
            report(service.view.state.archive.trouble, at: service.now())
            report(service.view.state.archive.summary)
        }
    }

    /// - Parameter isRequested: By SIGHUP. Then every result is logged.
    func reloadKeys(isRequested: Bool) {
        guard let keys else { return }
        logged.withLock { logged in
            let earlier = logged.keyProblem.take()
            do throws(SecretError) {
                guard try keys.reload() || isRequested || earlier != nil else { return }
                log.notice(
                    "archive encryption keys reloaded",
                    metadata: ["file": "\(keys.file)", "key_ids": keyIDs])
            } catch {
                logged.keyProblem = error.description
                guard isRequested || error.description != earlier else { return }
                log.error(
                    "cannot reload the archive encryption keys; keeping the previous keys",
                    metadata: ["error": "\(error)"])
            }
        }
    }

    /// - Parameter trouble: As the leader has recorded it for the whole cluster.
    func report(_ trouble: ArchiveTrouble?, at now: Instant) {
        logged.withLock { logged in
            guard trouble != logged.trouble else { return }
            if trouble?.kind != logged.trouble?.kind { logged.changes.reset() }
            guard logged.changes.happened(at: now) != nil else { return }
            logged.trouble = trouble
            guard let trouble else { return log.notice("archive has recovered") }
            log.log(
                level: trouble.kind == .diverged ? .error : .warning, "archive is \(trouble.kind)",
                metadata: ["reason": "\(trouble.message)"])
        }
    }

    private func report(_ summary: ArchiveSummary) {
        logged.withLock { logged in
            if let damage = summary.damage, damage != logged.damage {
                log.error("archive is damaged", metadata: ["reason": "\(damage)"])
            }
            if let error = summary.maintenanceError, error != logged.maintenanceError {
                log.warning("archive maintenance failed", metadata: ["reason": "\(error)"])
            }
            logged.damage = summary.damage
            logged.maintenanceError = summary.maintenanceError
        }
    }

    private var keyIDs: Logger.MetadataValue {
        .array((keys?.ids ?? []).map { "\($0.hexadecimal)" })
    }
}
