import HostSystem
import NIOCore
import ShardReplication

/// The sending half of a data connection, which other threads than its event loop can use.
///
/// `@unchecked`: while the link is lent, the lock of the feeds guards it. Otherwise it belongs to
/// the event loop.
final class DataOutlet: LinkOutlet, @unchecked Sendable {
    var output: DataOutput
    /// A descriptor of its own, because NIO may close its one during a write of another thread. Nil
    /// until the link is lent.
    var socket: NIOBSDSocket.Handle?
    /// Sealed bytes that the kernel has not taken. They precede all others.
    var unsent: [UInt8] = []

    init(_ output: DataOutput) { self.output = output }

    deinit { socket.map(closeSocket) }

    func send(_ bytes: [UInt8]) -> Bool {
        guard let socket else { preconditionFailure("the link is not lent") }
        let sealed = output.seal(bytes)
        let count = sealed.withUnsafeBytes { sendWithoutBlocking($0, on: socket) }
        if count == sealed.count { return true }
        unsent = Array(sealed[count...])
        return false
    }
}
