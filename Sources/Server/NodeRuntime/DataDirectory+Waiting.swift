// Slow operations on the data directory: waiting until another process releases it, and detecting
// its removal.

import Glibc
import HostSystem
package import ClusterService
package import Logging
import NIOPosix

extension DataDirectory {
    /// How long to wait for the directory's lock. The kernel releases the locks of a killed process
    /// only after it has freed the memory: about one second per one or two gigabytes. A supervisor
    /// may restart the node earlier.
    package static let timeout = Duration.seconds(10)

    /// Locks a directory. While another process has the lock, it waits.
    package static func claim(
        _ path: String, timeout: Duration = timeout, log: Logger
    ) async throws -> DataDirectory {
        let deadline = ContinuousClock.now + timeout
        var hasLogged = false
        while true {
            do throws(DataDirectoryError) {
                return try DataDirectory(path)
            } catch {
                guard error.isInUse, ContinuousClock.now < deadline else { throw error }
            }
            if !hasLogged {
                log.notice(
                    """
                    the data directory is still locked by another process; waiting for that \
                    process to exit
                    """,
                    metadata: ["directory": "\(path)", "seconds": "\(timeout.components.seconds)"])
                hasLogged = true
            }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Logs once when the path leads to another directory. The node continues in the directory that
    /// it has open, even if that was moved.
    ///
    /// - Parameter checkFiles: Is called at each interval, and may block.
    package func watch(
        every interval: Duration = .seconds(5), on published: PublishedState, log: Logger,
        checkFiles: @escaping @Sendable () -> Void
    ) async throws {
        published.report(
            HostCondition(
                .dataDirectory, isWell: true,
                "the data directory is at its configured path"))
        // The check may block on a faulty file system, so it runs on a thread for blocking work.
        let check: @Sendable () -> Bool = {
            guard self.isInPlace else { return false }
            checkFiles()
            return true
        }
        while try await NIOThreadPool.singleton.runIfActive(check) {
            try await Ticker.shared.sleep(upTo: interval)
        }
        published.report(
            HostCondition(
                .dataDirectory, isWell: false,
                "\(path) was moved, removed or replaced while the node was running"))
        log.error(
            """
            the data directory was moved, removed or replaced while the node was running; the \
            node still uses the original directory, but will use the configured path after a \
            restart
            """,
            metadata: ["directory": "\(path)"])
    }
}
