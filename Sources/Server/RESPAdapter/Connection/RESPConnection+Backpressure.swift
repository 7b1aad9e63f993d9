// Some clients write all requests before they read a reply, as redis-py does with a pipeline. Their
// replies fill the buffers of both sides. If the server then stopped reading, both sides would wait
// for ever. So the server keeps further requests in memory, up to a limit per client and a total
// limit. In most pipelines the requests are smaller than the replies. Above the limit the server
// stops reading the socket. If the client still does not read, and the memory is needed, the server
// closes the connection and writes a log line.

import EmberCluster
import HostSystem
import Logging
import NIOCore
import RESPCodec

/// Finds a client that does not get further, while it leaves its replies unread.
struct StallDetector {
    /// What waits in memory for the client.
    struct Sample: Equatable {
        let unreadBytes: Int
        let heldBytes: Int
    }

    /// The last check, and when the client last got further; nil while no timer runs.
    private var last: (sample: Sample, since: Instant)?

    var isRunning: Bool { last != nil }

    mutating func start(with sample: Sample, at now: Instant) { last = (sample, now) }

    mutating func stop() { last = nil }

    mutating func noteProgress(at now: Instant) { last?.since = now }

    /// - Returns: For how long the client has not got further; nil if it has since the last check.
    mutating func check(_ sample: Sample, at now: Instant) -> Duration? {
        if let last, last.sample == sample { return last.since.duration(to: now) }
        start(with: sample, at: now)
        return nil
    }
}

extension RESPConnection {
    /// How often a client that does not read is checked.
    private static let checkInterval = Duration.seconds(1)

    /// See ``PushBuffer/isProtected``.
    var isProtected: Bool { info.pushes.isProtected }

    /// Whether the server accepts more requests from a client that does not read. A timer checks
    /// the client until it reads.
    func mayHoldMore(_ context: ChannelHandlerContext) -> Bool {
        let held = backlog.readableBytes
        memory.holdInput(held)
        let mayHold = held < server.settings.heldInputLimit && !server.memory.isUsedUp
        if !stall.isRunning, !mayHold || held > 0 || memory.outputBytes > 0 {
            stall.start(with: sample(context), at: NodeClock.now())
            checkStallLater()
        }
        return mayHold
    }

    /// Refuses a large request that has not arrived whole, if those of other clients take too much.
    func limitIncomplete(_ byteCount: Int, _ context: ChannelHandlerContext) {
        guard !memory.holdIncomplete(byteCount, isProtected: isProtected) else { return }
        thread.reply.error(
            """
            ERR not enough memory to buffer this request: other clients have used up \
            --max-memory-clients; try again, or raise the limit
            """)
        write(context)
        backlog = ByteBuffer()
        ending = .atBufferLimit
        inbound.close()
    }

    private func sample(_ context: ChannelHandlerContext) -> StallDetector.Sample {
        StallDetector.Sample(unreadBytes: unreadBytes(context) ?? 0, heldBytes: memory.inputBytes)
    }

    private func checkStallLater() {
        let interval = min(Self.checkInterval, server.settings.stallLimit / 4)
        thread.eventLoop.run(after: interval, checkStall)
    }

    /// Reads the socket again if other clients have made room. Closes the connection if the client
    /// has not got further for too long and its memory is needed. A client whose replies are held
    /// here has nothing to read.
    private func checkStall() {
        guard let context, inbound.isOutputFull else { return stall.stop() }
        let wasPaused = inbound.isReadingPaused
        if !inbound.isClosing { finishBatch(context) }
        let sample = sample(context)
        let now = NodeClock.now()
        if inbound.isReadingPaused != wasPaused {
            stall.start(with: sample, at: now)
        } else if let time = stall.check(sample, at: now), time >= server.settings.stallLimit,
            isMemoryNeeded, !outbound.hasHeldReplies
        {
            warnOfClose(
                "connection closed: the client sends requests and does not read the replies",
                ["unread_bytes": sample.unreadBytes, "held_request_bytes": sample.heldBytes])
            return context.close(promise: nil)
        }
        checkStallLater()
    }

    private var isMemoryNeeded: Bool {
        guard !isProtected else { return memory.inputBytes >= server.settings.heldInputLimit }
        return inbound.isReadingPaused || server.memory.isUsedUp || memory.crowdsOutReplies
    }
}
