// Reads the files of TLS again while the node runs, and reports what an operator must know of them.

import ClusterService
import HTTPAdapter
import HostSystem
import Logging
import Synchronization
import TransportSecurity

/// The certificates of a running node: reloads, log lines, the checks of `/readyz`, and metrics.
final class CertificateWatch: Sendable {
    /// How often expiry is checked. That reads no files.
    private static let checkInterval = Duration.seconds(1)

    private let context: TLSContext
    private let published: PublishedState
    private let log: Logger
    /// The trouble that was logged last; nil while all is well.
    private let trouble = Mutex<String?>(nil)

    init(_ context: TLSContext, reportingTo published: PublishedState, log: Logger) {
        self.context = context
        self.published = published
        self.log = log
        context.onHandshakeFailure { client, error, count in
            log.warning(
                "TLS handshake failed",
                metadata: ["client": "\(client)", "reason": "\(error)", "times": "\(count)"])
        }
        // The last reload is no guide, because a deployment copies files and restarts at once.
        published.checkRestarts {
            context.checkFiles().map {
                "would restart with TLS files that it refuses, so fix them first: \($0)"
            }
        }
        report()
    }

    /// Runs until the task is cancelled.
    ///
    /// - Parameter interval: Between two readings of the files; zero for none.
    func run(reloadingEvery interval: Duration) async throws {
        var lastReload = ContinuousClock.now
        while true {
            try await Ticker.shared.sleep(upTo: Self.checkInterval)
            let isDue = interval != .zero && lastReload.duration(to: .now) >= interval
            if isDue || context.status.renewalValidFrom ?? .max <= TLSContext.now {
                lastReload = .now
                reload(isRequested: false)
            } else {
                report()
            }
        }
    }

    /// - Parameter isRequested: By SIGHUP. Then every result is logged.
    func reload(isRequested: Bool) {
        if isRequested { trouble.withLock { $0 = nil } }
        switch context.reload() {
        case .unchanged where isRequested: log.notice("TLS files reloaded; no changes found")
        case .replaced(let closed):
            var fields: Logger.Metadata = ["connections_closed": "\(closed)"]
            for certificate in context.status.certificates {
                fields["\(certificate.use.rawValue)_serial"] = "\(certificate.serial)"
            }
            log.notice("TLS certificates replaced", metadata: fields)
        case .unchanged, .failed: break
        }
        report()
    }

    private func report() {
        // SIGHUP and the timer both report. Under the lock, an older result cannot win.
        trouble.withLock { trouble in
            let status = context.status
            guard !status.certificates.isEmpty else { return }
            if context.settings.certificateFile != nil { reportAcceptance(status) }
            let condition = Self.condition(status, at: TLSContext.now)
            published.report(condition)
            let current = condition.isWell ? nil : condition.message
            guard exchange(&trouble, with: current) != current else { return }
            log.log(level: condition.isWell ? .notice : .warning, "TLS: \(condition.message)")
        }
    }

    private func reportAcceptance(_ status: TLSStatus) {
        let faults = context.faults(at: TLSContext.now)
        var causes = faults.map(\.description)
        if let failure = status.reloadFailure {
            causes.append("cannot reload the files: \(failure)")
        }
        let condition = HostCondition(
            .certificateAccepted, isWell: faults.isEmpty,
            faults.isEmpty
                ? "the certificate is valid for new connections"
                : "clients cannot connect with TLS: \(causes.joined(separator: "; "))")
        let previous = published.condition(.certificateAccepted)
        guard condition != previous else { return }
        published.report(condition)
        guard previous != nil || !condition.isWell else { return }
        log.log(level: condition.isWell ? .notice : .error, "TLS: \(condition.message)")
    }

    /// - Parameter now: Unix seconds.
    static func condition(_ status: TLSStatus, at now: Int64) -> HostCondition {
        var troubles = status.certificates.filter { $0.isAboutToExpire(at: now) }.map {
            let days = ($0.validUntil - now) / 86_400
            let end =
                $0.validUntil <= now
                ? "has expired" : days < 2 ? "expires within two days" : "expires in \(days) days"
            return "the \($0.use.rawValue) certificate \(end)"
        }
        if let failure = status.reloadFailure {
            troubles.append(
                """
                cannot reload the certificates, so the previous ones remain in use, but a restart \
                would load these files or fail: \(failure)
                """)
        }
        return HostCondition(
            .certificate, isWell: troubles.isEmpty,
            troubles.isEmpty ? "no certificate expires soon" : troubles.joined(separator: "; "))
    }

    func write(to page: inout MetricsText) {
        let status = context.status
        guard !status.certificates.isEmpty else { return }
        page.family(
            "ember_tls_certificate_expires_in_seconds", .gauge,
            "Time until a certificate in use expires: server, client or ca. Only with TLS.")
        for certificate in status.certificates {
            page.sample(
                ["certificate": certificate.use.rawValue], certificate.validUntil - TLSContext.now)
        }
        page.counter(
            "ember_tls_reloads_total",
            "Times the TLS certificates were reloaded from changed files.",
            status.reloads)
        page.gauge(
            "ember_tls_reload_failed", "1 if the last reload of the TLS files failed.",
            status.reloadFailure == nil ? 0 : 1)
        page.counter(
            "ember_tls_handshake_failures_total", "Failed TLS handshakes with clients.",
            status.handshakeFailures)
    }
}
