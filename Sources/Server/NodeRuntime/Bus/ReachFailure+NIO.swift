import EmberCluster
import Glibc
import NIOCore
import NIOPosix

extension ReachFailure {
    /// Converts the error of a NIO connection attempt.
    init(_ error: any Error) {
        switch error {
        case let error as NIOConnectionError:
            // NIO reports one error for each address of the name. The last one is used.
            if let last = error.connectionErrors.last {
                self.init(last.error)
            } else {
                self = .unknownHost
            }
        case let error as IOError: self.init(errno: error.errnoCode)
        case is SocketAddressError: self = .unknownHost
        default: self = .timedOut
        }
    }

    private init(errno code: CInt) {
        switch code {
        case ECONNREFUSED: self = .refused
        case ENETUNREACH, EHOSTUNREACH, EINVAL, EACCES, EPERM, EAFNOSUPPORT: self = .noRoute
        case ECONNRESET, EPIPE: self = .closed
        default: self = .timedOut
        }
    }
}
