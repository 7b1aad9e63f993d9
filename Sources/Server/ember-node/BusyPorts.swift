// A supervisor may start a node while its old process still listens. The new one waits for the
// ports, so that such a restart does not fail.

import HostSystem
import Logging

/// Opens listeners on ports that another process may still hold.
struct BusyPorts {
    /// For all listeners together. A node that stops keeps its bus port until it has notified
    /// the others, which takes up to two seconds.
    static let timeout = Duration.seconds(5)

    private let shutdown: Shutdown
    private let log: Logger
    private let deadline: ContinuousClock.Instant
    private var hasLogged = false

    init(timeout: Duration = timeout, until shutdown: Shutdown, log: Logger) {
        self.shutdown = shutdown
        self.log = log
        deadline = .now + timeout
    }

    /// Tries again while the port is busy, and logs that once.
    mutating func wait<Listener>(
        for open: () async throws -> Listener
    ) async throws -> Listener {
        while true {
            do {
                return try await open()
            } catch let error as any ListenError {
                guard error.isPortBusy, ContinuousClock.now < deadline else { throw error }
                if !hasLogged { log.notice("waiting for a port: \(error)") }
                hasLogged = true
            }
            try await shutdown.interrupting { try await Task.sleep(for: .milliseconds(100)) }
        }
    }
}
