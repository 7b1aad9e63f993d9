internal import CMicrohttpd
internal import EmberCluster
package import HostSystem
internal import Synchronization

/// The body of a reply that is made while it is sent.
package final class HTTPStreamBody: Sendable {
    /// Sent when there was nothing else for a while. A body that has one never ends by itself, so
    /// the server ends it as soon as it stops.
    let heartbeat: ByteBlock?
    let produce: @Sendable (HTTPStream) async -> Void

    /// - Parameter produce: Writes the body; the reply ends when it returns. Its task is cancelled
    ///   when nobody reads any more.
    package init(
        heartbeat: ByteBlock? = nil, produce: @escaping @Sendable (HTTPStream) async -> Void
    ) {
        self.heartbeat = heartbeat
        self.produce = produce
    }
}

/// A reply in the making: one task writes, libmicrohttpd reads.
///
///     open --(producer returns, or the server stops)--> ending --(all is sent)--> closed
///     open --(producer aborts)--> aborting --(all is sent)--> closed, without the last chunk
///     open, ending, aborting --(client gone, or cut)--> closed
///
/// The connection is suspended while there is nothing to send. A client that does not read fills
/// the buffer, which holds up the producer. After the idle time-out, libmicrohttpd closes the
/// connection.
package final class HTTPStream: Sendable {
    /// Bytes that wait for the client before the producer has to wait.
    package static let bufferLimit = 64 * 1024
    /// The regular end of a body for libmicrohttpd.
    static let end = -1
    /// Closes the connection without the last chunk, so that the client notices.
    private static let failure = -2

    private enum Phase {
        case open
        case ending
        case aborting
        case cut
    }

    private struct State {
        var phase = Phase.open
        var pieces: [ByteBlock] = []
        /// Bytes of the first piece that are sent already.
        var offset = 0
        /// Bytes in `pieces` that are still to be sent.
        var pendingCount = 0
        var sentCount = 0
        /// Set while the connection is suspended, which is only while there is nothing to send.
        var reader: SuspendedConnection?
        /// Set while the producer waits for room.
        var writer: CheckedContinuation<Void, Never>?
        var task: Task<Void, Never>?
        var quietSince: Instant

        mutating func append(_ piece: ByteBlock) {
            pieces.append(piece)
            pendingCount += piece.count
            quietSince = NodeClock.now()
        }

        /// Moves bytes out of the buffer.
        mutating func take(into space: UnsafeMutableRawBufferPointer) -> Int {
            var count = 0
            while count < space.count, let piece = pieces.first {
                let part = min(space.count - count, piece.count - offset)
                space.baseAddress!.advanced(by: count)
                    .copyMemory(from: piece.start.advanced(by: offset), byteCount: part)
                count += part
                offset += part
                if offset == piece.count {
                    pieces.removeFirst()
                    offset = 0
                }
            }
            pendingCount -= count
            sentCount += count
            precondition(pendingCount >= 0, "\(pendingCount) bytes are left of a stream")
            return count
        }
    }

    private let body: HTTPStreamBody
    private let connection: SuspendedConnection
    private let streams: HTTPStreams
    private let revocation: HTTPRevocation?
    private let state: Mutex<State>

    /// - Parameter connection: Valid until ``close()``.
    init(
        _ body: HTTPStreamBody, on connection: OpaquePointer, in streams: HTTPStreams,
        revocation: HTTPRevocation?
    ) {
        self.revocation = revocation
        self.body = body
        self.connection = SuspendedConnection(connection)
        self.streams = streams
        state = Mutex(State(quietSince: NodeClock.now()))
    }

    var isEndless: Bool { body.heartbeat != nil }
    var sentCount: Int { state.withLock { $0.sentCount } }

    // MARK: The producer

    func start() {
        let task = Task {
            await body.produce(self)
            finish(.ending)
        }
        let isOver = state.withLock { state in
            state.task = task
            return state.phase != .open
        }
        if isOver { task.cancel() }
    }

    /// Hands over a piece, then waits while the client has to read more than ``bufferLimit`` bytes.
    /// Only one task may write.
    /// - Returns: False when nobody reads any more, and the producer should return.
    @discardableResult
    package func write(_ piece: ByteBlock) async -> Bool {
        guard piece.count > 0 else { return !Task.isCancelled }
        let reader = state.withLock { state -> SuspendedConnection? in
            guard state.phase == .open else { return nil }
            state.append(piece)
            return state.reader.take()
        }
        resume(reader)
        await waitForRoom()
        return !Task.isCancelled && state.withLock { $0.phase == .open }
    }

    /// Sends what is written, and then breaks the reply off, so that the client does not take it
    /// for a whole one.
    package func abort() { finish(.aborting) }

    private func waitForRoom() async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let hasRoom = state.withLock { state in
                    precondition(state.writer == nil, "two tasks write one stream")
                    if state.phase != .open || state.pendingCount <= Self.bufferLimit
                        || Task.isCancelled
                    {
                        return true
                    }
                    state.writer = continuation
                    return false
                }
                if hasRoom { continuation.resume() }
            }
        } onCancel: {
            state.withLock { $0.writer.take() }?.resume()
        }
    }

    // MARK: libmicrohttpd's thread

    /// Gives libmicrohttpd what there is. If there is nothing yet, the connection is suspended.
    func read(into space: UnsafeMutableRawBufferPointer) -> Int {
        let (count, writer) = state.withLock { state in
            if state.phase == .cut { return (Self.failure, state.writer.take()) }
            if state.pendingCount > 0 {
                let count = state.take(into: space)
                let hasRoom = state.pendingCount <= Self.bufferLimit
                return (count, hasRoom ? state.writer.take() : nil)
            }
            if state.phase == .ending { return (Self.end, nil) }
            if state.phase == .aborting { return (Self.failure, nil) }
            // Under the lock: whoever finds the reader here may resume it at once.
            MHD_suspend_connection(connection.pointer)
            streams.suspendedCount.add(1, ordering: .relaxed)
            state.reader = connection
            return (0, nil)
        }
        writer?.resume()
        return count
    }

    /// The connection is gone, or the reply is complete. Nothing may touch the connection any more.
    func close() {
        streams.remove(self)
        finish(.cut)
    }

    // MARK: The server

    /// Sends a heartbeat if nothing else was sent for `interval`.
    func beat(at now: Instant, every interval: Duration) {
        guard let heartbeat = body.heartbeat else { return }
        let reader = state.withLock { state -> SuspendedConnection? in
            guard state.phase == .open, state.reader != nil,
                state.quietSince.advanced(by: interval) <= now
            else { return nil }
            state.append(heartbeat)
            return state.reader.take()
        }
        resume(reader)
    }

    /// Ends the body behind what is written.
    func finish() { finish(.ending) }

    /// Ends the body if the client has lost its right. It learns why when it connects again.
    func endIfRevoked() {
        if revocation?() != nil { finish(isEndless ? .ending : .aborting) }
    }

    /// Ends the body here and now.
    func cut() { finish(.cut) }

    private func finish(_ phase: Phase) {
        let (reader, writer, task) = state.withLock { state in
            if state.phase == .open || phase == .cut { state.phase = phase }
            return (state.reader.take(), state.writer.take(), state.task.take())
        }
        task?.cancel()
        writer?.resume()
        resume(reader)
    }

    private func resume(_ reader: SuspendedConnection?) {
        guard let reader else { return }
        MHD_resume_connection(reader.pointer)
        streams.suspendedCount.subtract(1, ordering: .releasing)
    }
}
