import ClusterService
import Glibc
import Logging
import Synchronization

/// An empty file in the data directory, which is there while the log has closed the node. A node
/// that leaves its cluster loses that log, and must not be open after its next restart.
final class ClosedMark: Sendable {
    private let directory: String
    private let path: String
    private let gate: AccessGate
    private let log: Logger
    private let isOnDisk: Mutex<Bool>

    /// Closes the gate if the file is there, and follows the gate from then on.
    init(in directory: String, for gate: AccessGate, log: Logger) {
        let path = directory + "/closed"
        let exists = access(path, F_OK) == 0
        self.directory = directory
        self.path = path
        self.gate = gate
        self.log = log
        isOnDisk = Mutex(exists)
        if exists { gate.stayClosed() }
        gate.onChange { [weak self] in
            guard let mark = self else { return }
            // The control thread must not wait for the disk.
            Task { mark.save() }
        }
    }

    /// Makes or removes the file, if the gate has changed. The next call repeats a failed attempt.
    func save() {
        isOnDisk.withLock { isOnDisk in
            let isClosed = gate.wasClosed
            guard isClosed != isOnDisk else { return }
            let isChanged =
                isClosed
                ? Self.sync(path, O_WRONLY | O_CREAT) : unlink(path) == 0 || errno == ENOENT
            if isChanged, Self.sync(directory, O_RDONLY) {
                isOnDisk = isClosed
            } else {
                let code = errno
                log.error(
                    """
                    cannot update the file that records whether this node requires authentication; \
                    check that the data directory is writable
                    """,
                    metadata: ["file": "\(path)", "errno": "\(code)"])
            }
        }
    }

    private static func sync(_ path: String, _ flags: Int32) -> Bool {
        let file = Glibc.open(path, flags | O_CLOEXEC, 0o600)
        guard file >= 0 else { return false }
        defer { _ = Glibc.close(file) }
        return fsync(file) == 0
    }
}
