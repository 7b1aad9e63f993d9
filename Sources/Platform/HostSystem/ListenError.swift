import Glibc
import NIOCore

/// Why a listener could not be opened.
package protocol ListenError: Error {
    /// Whether another process listens on the port.
    var isPortBusy: Bool { get }
}

/// Whether a system call has failed because another process listens on the port.
package func isPortBusy(_ error: any Error) -> Bool {
    (error as? IOError)?.errnoCode == EADDRINUSE
}
