// A slow script keeps its I/O thread from the event loop, and soon all other threads wait for its
// partition. Clients must still get `-BUSY`, and be able to send `SCRIPT KILL` (see "Scripts" in
// DataPath/DESIGN.md). So a thread reads its sockets by itself while it is in one of three places:
//
// - in Lua's hook, if it runs the script;
// - in `PartitionLock`, if it waits for a partition;
// - in `wait(for:)`, if it has nothing to do with the script.
//
// The thread may be in the middle of any work there. So the responder locks no partition, refreshes
// no gate, and serves only connections that wait for nothing.

import DataPath
import EmberCluster
import Glibc
import HostSystem
import Keyspace
import Logging
import NIOCore
import RESPCodec
import Synchronization

/// Answers the clients of one I/O thread during a slow script. Owner: that thread.
final class BusyResponder {
    /// The least time between two polls of all sockets.
    private static let interval = Duration.milliseconds(2)

    private let server: ServerContext
    /// The thread's writer holds half a reply, and its command has exclusive access to it.
    private var reply = ReplyWriter(capacity: 256)
    private var nextPoll = Instant.zero
    /// The last scripts of this thread that have stalled the others, and that have made it busy.
    private weak var stalling: SlowScript?
    private weak var reported: SlowScript?

    init(_ server: ServerContext) { self.server = server }

    /// Is called from the hook of this thread's script.
    func attend(during script: SlowScript, at now: Instant, on thread: IOThread) {
        guard now >= nextPoll else { return }
        let elapsed = script.startedAt.duration(to: now)
        let isBusy = server.scripts.slow.busy(at: now, server.scripts.settings) != nil
        // Otherwise the other threads would accept connections for this one, which it cannot see.
        if stalling !== script, isBusy || server.scripts.slow.isStalling(at: now) {
            stalling = script
            for loop in server.acceptors.withLock({ $0.loops }) where !loop.inEventLoop {
                loop.execute { IOThread.current?.busy.wait(for: script) }
            }
        }
        if isBusy, reported !== script {
            reported = script
            server.logger.warning(
                "a script is slow; other clients get BUSY until it ends or is killed",
                metadata: [
                    "ms": "\(elapsed.wholeMilliseconds)",
                    "script": "\(script.logged?.script ?? "")",
                    "client": "\(script.logged?.clientAddress ?? "")",
                    "client_id": "\(script.logged?.clientID ?? 0)",
                    "user": "\(script.logged?.user ?? "")",
                ])
        }
        poll(on: thread)
    }

    /// Returns when the script of another thread has ended.
    private func wait(for script: SlowScript) {
        guard let thread = IOThread.current else { return }
        while server.scripts.slow.isRunning(script) {
            poll(on: thread)
            usleep(UInt32(Self.interval.wholeNanoseconds / 1_000))
        }
    }

    /// Answers the requests that have arrived, if a script has passed `busy-reply-threshold`.
    func poll(on thread: IOThread) {
        let start = NodeClock.now()
        guard start >= nextPoll else { return }
        // This also keeps a poll from starting another one.
        nextPoll = .distantFuture
        if let script = server.scripts.slow.busy(at: start, server.scripts.settings) {
            acceptConnections(on: thread)
            serveConnections(of: thread, during: script)
            thread.waits.continueHandshakes(for: WaitQueues.turnTimeLimit)
        }
        // Many connections take at most a fifth of the script's time.
        let end = NodeClock.now()
        nextPoll = end.advanced(by: max(Self.interval, start.duration(to: end) * 4))
    }

    private func acceptConnections(on thread: IOThread) {
        // The lock keeps the listeners open.
        server.acceptors.withLock { acceptors in
            for (listener, channel, kind) in acceptors.listeners {
                guard channel.eventLoop.inEventLoop else { continue }
                Self.pauseForTurn(channel)
                for _ in 0..<RESPServer.acceptLimit {
                    guard let socket = listener.accept() else { break }
                    RESPServer.adopt(socket, server, thread, kind)
                }
            }
        }
    }

    /// The event loop may already know that the listener has a connection, and NIO asserts that it
    /// finds one. It drops that event if the listener does not read until the end of the turn.
    private static func pauseForTurn(_ listener: any Channel) {
        guard (try? listener.syncOptions?.getOption(.autoRead)) == true else { return }
        _ = listener.setOption(.autoRead, value: false)
        listener.eventLoop.execute { _ = listener.setOption(.autoRead, value: true) }
    }

    private func serveConnections(of thread: IOThread, during script: SlowScript) {
        thread.held.removeSentReply()
        let idle = thread.pushes.connections.values.compactMap { connection in
            connection.mayServeWhileBusy
                ? RawSocket(connection.info.channel).map { (connection, $0) } : nil
        }
        for ((connection, socket), hasInput) in zip(idle, RawSocket.haveInput(idle.map(\.1))) {
            connection.serveWhileBusy(
                from: hasInput ? socket : nil, error: script.busyError, into: &reply)
        }
    }
}

/// Where a server takes new connections. Both lists are empty after it has stopped.
struct Acceptors: Sendable {
    var listeners: [(socket: RawSocket, channel: any Channel, kind: PortKind)] = []
    var loops: [any EventLoop] = []
}
