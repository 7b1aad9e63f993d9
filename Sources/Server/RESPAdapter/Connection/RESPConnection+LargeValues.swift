// Large requests are read straight into their buffer, and large replies reach NIO without a copy
// (see "Large values" in RESPAdapter/DESIGN.md).

import EmberCluster
import HostSystem
@_spi(CustomByteBufferAllocator) import NIOCore
import RESPCodec
import Synchronization

extension RESPConnection {
    /// Fewer missing bytes come with NIO's next read, which also brings the following requests.
    private static let directReadMin = 8 << 10
    /// The most that one turn reads. Lower: more polls. Higher: other clients wait longer.
    private static let directReadLimit = 2 << 20

    /// Makes room in the backlog for the request that has begun there. The room is a bounded
    /// multiple of what has arrived, so a client cannot take memory by announcing a size.
    ///
    /// - Parameter arriving: Bytes that NIO has read and that are not in the backlog yet.
    @inline(never)
    func reserveAnnounced(_ size: Int, arriving: Int, _ context: ChannelHandlerContext) {
        let received = backlog.readableBytes + arriving
        let capacity =
            bufferCapacity(for: size, received: received)
            ?? (received >= size / 32 ? size : 8 * received)
        guard capacity > backlog.readableBytes + backlog.writableBytes else { return }
        var larger = context.channel.allocator.buffer(capacity: max(capacity, received))
        larger.writeImmutableBuffer(backlog)
        backlog = larger
        if capacity >= size { server.defragmenter.noteTransfer(of: size) }
    }

    /// Reads more of the unfinished request from the socket into the backlog. Call it only when NIO
    /// has passed on a read, because NIO expects to find the input that its poll has reported.
    ///
    /// - Parameter size: Of the request, as far as it is announced.
    /// - Returns: Whether bytes have arrived.
    @inline(never) @discardableResult
    func readAnnounced(_ size: Int, _ context: ChannelHandlerContext) -> Bool {
        let missing = size - backlog.readableBytes
        guard missing >= Self.directReadMin, inbound.acceptsRequests, !inbound.isReadingPaused,
            !info.isTLS, access.login != nil, context.channel.isActive,
            let source = RawSocket(context.channel)
        else { return false }
        let limit = min(missing, Self.directReadLimit)
        var total = 0
        // A read that fills the backlog has earned more room.
        repeat {
            reserveAnnounced(size, arriving: 0, context)
            let count = backlog.withUnsafeMutableWritableBytes {
                source.receive(into: .init(rebasing: $0.prefix(limit - total)))
            }
            guard count > 0 else { break }
            countInput(count)
            backlog.moveWriterIndex(forwardBy: count)
            total += count
        } while total < limit && backlog.writableBytes == 0
        return total > 0
    }

    /// Whether a batch that is full goes on, because lent strings have filled it. They have cost no
    /// copy, and one large write is much cheaper than several turns with small ones.
    @inline(never)
    func extendsBatch(_ reply: inout ReplyWriter) -> Bool {
        let pause = server.settings.outputPauseBytes
        guard reply.count <= 8 * pause, server.memory.isAmple(for: 8 * pause) else { return false }
        let lent = reply.lentByteCount
        guard lent > 0, reply.count - lent <= pause else { return false }
        // The next reply may be as large as in a batch without them.
        reply.byteLimit = server.replyByteLimit.load(ordering: .relaxed) + lent
        return true
    }

    /// Empties the thread's writer, whose replies are too large for the pool of buffers.
    @inline(never)
    func takeLargeReplies(_ context: ChannelHandlerContext) -> [ByteBuffer] {
        server.defragmenter.noteTransfer(of: thread.reply.count)
        var buffers: [ByteBuffer] = []
        thread.reply.takeParts { part in
            switch part {
            case .transient(let bytes):
                buffers.append(thread.outputs.buffer(with: bytes, context.channel.allocator))
            case .lent(let bytes): buffers.append(ByteBuffer(holding: bytes))
            }
        }
        return buffers
    }
}

extension ByteBuffer {
    /// A buffer that releases the bytes when its last copy ends. Nobody may write to it.
    fileprivate init(holding bytes: LentBytes) {
        let allocator = ByteBufferAllocator(
            allocate: { _ in preconditionFailure("lent bytes are changed") },
            reallocate: { _, _, _ in preconditionFailure("lent bytes are changed") },
            deallocate: bytes.release,
            copy: { _, _, _ in preconditionFailure("lent bytes are changed") })
        self.init(
            takingOwnershipOf: .init(start: bytes.block, count: bytes.range.upperBound),
            allocator: allocator, readerIndex: bytes.range.lowerBound)
    }
}
