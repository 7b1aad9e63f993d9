import NIOCore
import RESPCodec
import Synchronization

/// The bytes that wait for a connection and answer none of its requests: messages, invalidations
/// and the lines of `MONITOR`.
///
/// Any thread may append, also under a lock of its own. The I/O thread of the connection writes the
/// bytes in their order, behind all replies that it has composed and never inside one. Bytes that
/// were appended before a request arrived leave before its reply. `CLIENT REPLY` drops none.
///
/// Owner: the mutex.
final class PushBuffer: Sendable {
    /// The content, as the I/O thread takes it.
    struct Batch {
        /// They come before ``tail``, and other connections may share them.
        var chunks: [ByteBuffer] = []
        var tail = ByteBuffer()
        fileprivate(set) var byteCount = 0
        /// Whether bytes were dropped at a limit. The connection must close then.
        fileprivate(set) var hasOverflowed = false

        func forEach(_ body: (ByteBuffer) -> Void) {
            for chunk in chunks { body(chunk) }
            if tail.readableBytes > 0 { body(tail) }
        }

        /// - Parameter count: Less than ``byteCount``.
        fileprivate mutating func removeFirst(_ count: Int) -> Batch {
            var first = Batch()
            func split(_ buffer: inout ByteBuffer) {
                let length = min(count - first.byteCount, buffer.readableBytes)
                guard length > 0, let slice = buffer.readSlice(length: length) else { return }
                first.chunks.append(slice)
                first.byteCount += length
            }
            for index in chunks.indices { split(&chunks[index]) }
            split(&tail)
            chunks.removeAll { $0.readableBytes == 0 }
            byteCount -= count
            return first
        }
    }

    private struct State {
        var batch = Batch()
        var version = RESPVersion.two
        /// Nil unless the connection is open.
        var queue: PushQueue?
        /// The limits are checked when the batch has this size.
        var nextCheck = checkInterval
        /// A body that connections share counts for only one of them.
        var memoryByteCount = 0
        var share = MemoryShare()
        var isProtected = false
    }

    /// The limits are checked after so many bytes, so that a small push touches no shared counter.
    private static let checkInterval = 16 << 10

    private let id: UInt64
    private let state = Mutex(State())
    private let isDue = Atomic<Bool>(false)

    init(id: UInt64) { self.id = id }

    // MARK: Any thread

    /// The protocol that the client speaks.
    var version: RESPVersion { state.withLock { $0.version } }

    /// Whether pushes can still reach the client.
    var isOpen: Bool { state.withLock { $0.queue != nil } }

    /// `CLIENT NO-EVICT`: only its own limits close the connection, and not those of all clients.
    var isProtected: Bool {
        get { state.withLock { $0.isProtected } }
        set { state.withLock { $0.isProtected = newValue } }
    }

    /// Appends whole RESP values as they are. A closed connection drops them.
    func append(_ bytes: UnsafeRawBufferPointer) {
        _ = append(byteCount: bytes.count) { state in
            state.batch.tail.writeBytes(bytes)
            state.memoryByteCount &+= bytes.count
        }
    }

    /// Appends the form that fits the client's protocol.
    ///
    /// - Returns: The number of bytes that wait for the I/O thread.
    func append(_ message: inout PushMessage) -> Int {
        append(byteCount: message.byteCount) { state in
            state.memoryByteCount &+= message.write(as: state.version, to: &state.batch)
        }
    }

    @inline(__always)
    private func append(byteCount: Int, _ write: (inout State) -> Void) -> Int {
        state.withLock { state in
            guard state.queue != nil, !state.batch.hasOverflowed, byteCount > 0 else { return 0 }
            if state.batch.byteCount == 0 {
                isDue.store(true, ordering: .releasing)
                state.queue?.schedule(id)
            }
            write(&state)
            state.batch.byteCount &+= byteCount
            if state.batch.byteCount >= state.nextCheck { Self.checkLimits(&state) }
            return state.batch.byteCount
        }
    }

    @inline(never)
    private static func checkLimits(_ state: inout State) {
        guard let limits = state.queue?.limits else { return }
        state.nextCheck = state.batch.byteCount + checkInterval
        state.share.update(to: state.memoryByteCount, in: limits.bufferedBytes)
        let byteCount = state.batch.byteCount
        if state.isProtected ? limits.admits(byteCount) : limits.admitsBuffer(of: byteCount) {
            return
        }
        state.batch = Batch(byteCount: state.batch.byteCount, hasOverflowed: true)
        state.share.update(to: 0, in: limits.bufferedBytes)
    }

    // MARK: The I/O thread of the connection

    var isEmpty: Bool { !isDue.load(ordering: .acquiring) }

    var byteCount: Int { state.withLock { $0.batch.byteCount } }

    func open(on queue: PushQueue) { state.withLock { $0.queue = queue } }

    func close() {
        state.withLock { state in
            _ = take(from: &state)
            state.queue = nil
        }
    }

    /// - Returns: The number of bytes that wait in the former protocol.
    func setVersion(_ version: RESPVersion) -> Int {
        state.withLock { state in
            state.version = version
            return state.batch.byteCount
        }
    }

    /// - Parameter byteLimit: A push must end there.
    func take(upTo byteLimit: Int) -> Batch {
        state.withLock { state in
            state.batch.byteCount <= byteLimit || state.batch.hasOverflowed
                ? take(from: &state) : state.batch.removeFirst(byteLimit)
        }
    }

    private func take(from state: inout State) -> Batch {
        if state.share.bytes > 0, let limits = state.queue?.limits {
            state.share.update(to: 0, in: limits.bufferedBytes)
        }
        isDue.store(false, ordering: .relaxed)
        state.memoryByteCount = 0
        state.nextCheck = Self.checkInterval
        let batch = state.batch
        state.batch = Batch()
        return batch
    }
}
