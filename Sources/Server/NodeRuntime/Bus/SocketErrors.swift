import EmberCluster
import Glibc
import HostSystem
import NIOCore

/// The name of a system error, as manual pages use it.
package func errorName(_ code: Int32) -> String {
    errorNames[code] ?? "errno \(code)"
}

/// Errors that sending, binding and connecting can return.
private let errorNames: [Int32: String] = [
    EPERM: "EPERM", ENOMEM: "ENOMEM", EACCES: "EACCES", EINVAL: "EINVAL", ENFILE: "ENFILE",
    EMFILE: "EMFILE", EPIPE: "EPIPE", EAGAIN: "EAGAIN", EMSGSIZE: "EMSGSIZE",
    EAFNOSUPPORT: "EAFNOSUPPORT", EADDRINUSE: "EADDRINUSE", EADDRNOTAVAIL: "EADDRNOTAVAIL",
    ENETDOWN: "ENETDOWN", ENETUNREACH: "ENETUNREACH", ECONNABORTED: "ECONNABORTED",
    ECONNRESET: "ECONNRESET", ENOBUFS: "ENOBUFS", ETIMEDOUT: "ETIMEDOUT",
    ECONNREFUSED: "ECONNREFUSED", EHOSTDOWN: "EHOSTDOWN", EHOSTUNREACH: "EHOSTUNREACH",
]

/// The bus cannot listen at the configured address.
struct BusPortError: ListenError, CustomStringConvertible {
    let description: String
    let isPortBusy: Bool

    /// - Parameter transport: TCP or UDP; the bus needs both on one port.
    init(host: String, port: Int, _ transport: String, _ error: any Error) {
        let endpoint = NodeAddress.authority(host, UInt16(clamping: port))
        description =
            "cannot listen on \(endpoint) for the bus (\(transport)): "
            + systemReason(of: error)
        isPortBusy = HostSystem.isPortBusy(error)
    }
}
