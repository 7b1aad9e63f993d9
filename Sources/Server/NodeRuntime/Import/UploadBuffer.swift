import EmberCluster
import HostSystem
import NIOCore
import Synchronization

/// Hands the pieces of an upload from the tasks of HTTP requests to the thread of the import. It
/// holds one piece, so a client is as fast as the cluster takes its keys.
final class UploadBuffer: PieceSource {
    private struct State {
        var nextOffset = 0
        var piece: [UInt8]?
        /// Waits for a piece. It is called under the lock, so never after ``close()``.
        var reader: (@Sendable ([UInt8]) -> Void)?
    }

    private let state = Mutex(State())

    /// A request waits so long for room. Then its client is asked for the same piece again.
    private static let waitLimit = Duration.seconds(5)

    /// The first byte that has not arrived.
    var nextOffset: Int { state.withLock { $0.nextOffset } }

    /// Ignores a piece that does not begin at ``nextOffset``.
    func write(_ bytes: [UInt8], at offset: Int) async {
        let end = NodeClock.now().advanced(by: Self.waitLimit)
        var delay = Duration.milliseconds(1)
        while !offer(bytes, at: offset), NodeClock.now() < end, !Task.isCancelled {
            try? await Task.sleep(for: delay)
            delay = min(delay + .milliseconds(1), .milliseconds(50))
        }
    }

    /// - Returns: False if the piece is the next one, and there is no room for it.
    private func offer(_ bytes: [UInt8], at offset: Int) -> Bool {
        state.withLock { state in
            guard offset == state.nextOffset else { return true }
            guard state.piece == nil else { return false }
            state.nextOffset += bytes.count
            if let reader = state.reader.take() { reader(bytes) } else { state.piece = bytes }
            return true
        }
    }

    /// The client must begin again with the first byte.
    func rewind() { state.withLock { $0 = State() } }

    /// Frees the waiting piece when the import has ended. The offset stays, because a client that
    /// still sees the import running would take a lower one as a request to start again.
    func finish() { state.withLock { $0 = State(nextOffset: $0.nextOffset) } }

    // MARK: PieceSource

    func read(at offset: Int, on loop: any EventLoop, then take: @escaping Taker) {
        let reader: @Sendable ([UInt8]) -> Void = { piece in loop.execute { take(.success(piece)) }
        }
        state.withLock { state in
            if let piece = state.piece.take() { reader(piece) } else { state.reader = reader }
        }
    }

    func close() { state.withLock { $0.reader = nil } }
}
