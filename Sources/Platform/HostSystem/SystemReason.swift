import Glibc
import NIOCore

/// Describes an error for an operator, with the text of `strerror` if a system call has failed.
package func systemReason(of error: any Error) -> String {
    (error as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(error)"
}
