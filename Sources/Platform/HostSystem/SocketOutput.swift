import Glibc
package import NIOCore

/// The output of a TCP channel. It writes past the outbound handlers, so a channel with TLS needs
/// ``share()`` before the first write.
///
/// Most flushes carry one small buffer, and the kernel takes it at once. That buffer goes straight
/// to the socket, which saves the work of NIO's pipeline and queue. Everything else goes through
/// the channel: more bytes, a full socket, errors.
///
/// Confined to the channel's event loop. Before ``share()``, nobody else may write to the channel.
package final class SocketOutput {
    /// The channel does not count a buffer that waits here, so a large one would hide a slow peer.
    private static let byteLimit = 16 << 10

    private let channel: any Channel
    /// Valid only while the channel is active.
    private var socket: NIOBSDSocket.Handle?
    /// The only buffer since the last flush.
    private var single: ByteBuffer?
    /// Whether the channel may still have bytes. Later ones must not overtake them.
    package private(set) var isQueueing = true

    /// Must be called on the event loop of the channel.
    package init(_ channel: any Channel) {
        self.channel = channel
        socket = channel.socketHandle
    }

    /// Whether the kernel has taken all bytes.
    package var isDrained: Bool { single == nil && isQueueEmpty() }

    /// Nothing leaves before ``flush()``.
    package func write(_ bytes: ByteBuffer) {
        if single == nil, socket != nil, bytes.readableBytes <= Self.byteLimit, isQueueEmpty() {
            single = bytes
            return
        }
        if let earlier = single.take() { enqueue(earlier) }
        enqueue(bytes)
    }

    /// Never blocks. The channel queues what the kernel does not take.
    package func flush() {
        if var bytes = single.take() {
            bytes.moveReaderIndex(forwardBy: bytes.withUnsafeReadableBytes { send($0) })
            if bytes.readableBytes > 0 { enqueue(bytes) }
        }
        if isQueueing { channel.flush() }
    }

    /// Drops the buffer that waits here. Closing the channel drops the others.
    package func discard() { single = nil }

    /// From now on everything goes through the channel, so that others may write to it too.
    package func share() {
        socket = nil
        if let earlier = single.take() { enqueue(earlier) }
    }

    /// For a handler that writes the rest to the channel itself, after ``noteQueued()``.
    ///
    /// - Returns: The number of bytes that the kernel has taken; 0 while earlier ones wait.
    package func sendAtOnce(_ bytes: UnsafeRawBufferPointer) -> Int {
        isDrained ? send(bytes) : 0
    }

    package func noteQueued() { isQueueing = true }

    /// Whether another thread may send the next bytes. Only one of the two may write at a time.
    /// It is false while earlier bytes wait, and after ``share()``.
    package var isLendable: Bool { socket != nil && channel.isActive && isDrained }

    /// - Returns: A descriptor for the caller to close; nil unless ``isLendable``, or without a
    ///   free descriptor.
    package func duplicateDescriptor() -> NIOBSDSocket.Handle? {
        guard let socket, isLendable else { return nil }
        return try? duplicate(socket)
    }

    private func isQueueEmpty() -> Bool {
        if isQueueing {
            isQueueing = (try? channel.syncOptions?.getOption(.bufferedWritableBytes)) != 0
        }
        return !isQueueing
    }

    private func enqueue(_ bytes: ByteBuffer) {
        isQueueing = true
        channel.write(bytes, promise: nil)
    }

    /// - Returns: The number of bytes that the kernel has taken.
    private func send(_ bytes: UnsafeRawBufferPointer) -> Int {
        guard let socket, channel.isActive else { return 0 }
        return sendWithoutBlocking(bytes, on: socket)
    }
}

/// - Returns: The number of bytes that the kernel has taken; 0 after an error, which the socket's
///   event loop learns of by itself.
package func sendWithoutBlocking(
    _ bytes: UnsafeRawBufferPointer, on socket: NIOBSDSocket.Handle
) -> Int {
    max(0, send(socket, bytes.baseAddress, bytes.count, Int32(MSG_DONTWAIT | MSG_NOSIGNAL)))
}

/// Another descriptor of the socket, which stays open when NIO closes its own.
package func duplicate(_ socket: NIOBSDSocket.Handle) throws -> NIOBSDSocket.Handle {
    let copy = fcntl(socket, F_DUPFD_CLOEXEC, 0)
    guard copy >= 0 else { throw IOError(errnoCode: errno, reason: "dup") }
    return copy
}

package func closeSocket(_ socket: NIOBSDSocket.Handle) { _ = close(socket) }
