import Glibc

/// The socket on which systemd hears from a service of `Type=notify`; see sd_notify(3).
///
/// A message is one datagram with lines of the form `NAME=value`.
package final class NotifySocket: Sendable {
    package enum Assignment: Equatable, Sendable {
        /// The start is complete.
        case ready
        case stopping
        /// One line for `systemctl status`.
        case status(String)
        /// The start may take this much longer, from now on.
        case extendTimeout(seconds: Int)

        fileprivate var line: String {
            switch self {
            case .ready: "READY=1"
            case .stopping: "STOPPING=1"
            // A line break in the text would begin another assignment.
            case .status(let text): "STATUS=" + String(text.map { $0.isNewline ? " " : $0 })
            case .extendTimeout(let seconds): "EXTEND_TIMEOUT_USEC=\(seconds * 1_000_000)"
            }
        }
    }

    private let descriptor: Int32
    /// A `sockaddr_un` of the exact length, which an abstract name needs.
    private let address: [UInt8]

    /// - Parameter name: The value of `NOTIFY_SOCKET`: a path, or `@` and an abstract name.
    /// - Returns: Nil for any other name, and if the system gives no socket.
    package init?(name: String) {
        var path = Array(name.utf8)
        guard name.hasPrefix("/") || name.hasPrefix("@"),
            path.count < MemoryLayout.size(ofValue: sockaddr_un().sun_path)
        else { return nil }
        if name.hasPrefix("@") { path[0] = 0 }
        let opened = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard opened >= 0 else { return nil }
        descriptor = opened
        address = withUnsafeBytes(of: sa_family_t(AF_UNIX)) { Array($0) } + path
    }

    deinit { close(descriptor) }

    /// Never waits. Returns false if the receiver is gone, or if its queue is full.
    @discardableResult
    package func send(_ assignments: [Assignment]) -> Bool {
        let message = Array(assignments.map(\.line).joined(separator: "\n").utf8)
        let sent = address.withUnsafeBytes { address in
            sendto(
                descriptor, message, message.count, Int32(MSG_DONTWAIT),
                address.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                socklen_t(address.count))
        }
        return sent == message.count
    }
}
