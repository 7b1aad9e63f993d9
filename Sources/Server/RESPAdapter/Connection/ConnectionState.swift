import DataPath
import EmberCluster
import Keyspace
import NIOCore
import RESPCodec
import Synchronization

/// The memory of one connection between two reads. Reached through a pointer, as
/// ``IOThread/State``.
struct ConnectionState: ~Copyable {
    /// Where the connection is with its requests.
    ///
    ///     serving ⇄ waiting        for the reply of a command that answers later, or for keys
    ///     serving ⇄ yielding       complete requests wait: other connections have their turn, or
    ///                              this node expects a lease, or a slot changes hands
    ///     serving → closing        QUIT, or a request that cannot be read: flush, then close
    enum Phase {
        case serving
        case waiting
        case yielding
        case closing
    }

    /// Why the last batch ended.
    enum Pause {
        case inputUsed
        case outputFull
        case turnOver
        case phaseChanged
    }

    /// A client that does not read while it has requests in memory.
    struct Stall {
        var unreadBytes: Int
        var heldBytes: Int
        /// When the client last got further.
        var since: Instant
    }

    var parser: RequestParser
    var phase = Phase.serving
    var isTLS = false
    /// Set by a request that cannot be executed yet. It stays in the input.
    var isPostponed = false
    /// The size of the last such request.
    var postponedByteCount = 0
    /// Input that waits: an unfinished request, or requests behind one that answers later.
    var backlog = ByteBuffer()
    /// The backlog, while complete requests in it wait.
    var heldInput = MemoryShare()
    /// Large replies that the client has not read.
    var unreadOutput = MemoryShare()
    var unreadPushes = UnreadPushes()
    /// A large request that has not arrived whole.
    var incompleteInput = MemoryShare()
    /// Queued commands and watches.
    var sessionMemory = MemoryShare()
    /// The command that waits for keys.
    var waiterMemory = MemoryShare()
    /// The replies that are written and not flushed.
    var unsent = UnsentReplies()
    /// The lease of the client's last write, for `WAIT`; nil before its first one.
    var writeLease: ReplyLease?
    /// Replies that wait in the I/O thread until their effects are safe, and their size. The
    /// server's total includes them.
    var heldReplies = 0
    var heldReplyBytes = 0
    /// Set while the client leaves too many replies unread. No more of its requests are executed
    /// then.
    var isOutputFull = false
    /// The last check of a client that does not read its replies; nil while no timer runs.
    var stall: Stall?
    /// Set while requests are being executed, when NIO may call back from within a write.
    var isBusy = false
    /// Set while the connection has no request in hand, so that ``BusyResponder`` may read on.
    var isIdle = true
    /// Whether the error of the present script is one that its command has counted.
    var isErrorCounted = false
    /// Set while no input is taken from the socket.
    var isReadingPaused = false
    /// Set while complete requests wait because the client does not read its replies.
    var isBehind = false
    /// Set when the client sends nothing more, or when the server stops. The connection closes
    /// after all replies are written.
    var closesWhenServed = false
    var options = ClientOptions()
    var access = ConnectionAccess()
    var lastCommand = CommandID.hello
    /// Transaction and watched keys. Nil until the client needs one.
    var session: ClientSession?
    /// The subscriptions, and the sum of their costs.
    var topics = TopicTable<Void>()
    var topicCost = 0
    /// The names of the present request that earlier turns have subscribed or unsubscribed.
    var takenNameCount = 0
    /// Whether ``topics`` has any.
    var isSubscribed = false
    var announcement = Announcement.done
    /// The present command has composed pushes up to here, which `CLIENT REPLY` must not drop.
    var pushEnd = 0
    var execPushes = TransactionPushes()
    /// The messages of a script or a transaction share them.
    var publishBudgets = PublishBudgets(steps: 0)
    /// Whether commands are queued and not executed.
    var isInTransaction = false
    /// Set while `EXEC` executes a command of the server. Such a command cannot answer later.
    var isInExec = false
    /// The last `WAIT`. It is cancelled when the client's input ends.
    var wait: Task<Void, Never>?
    /// Set while ``wait`` has not ended, or a command waits for keys.
    var isBlocked = false
    /// Whether `CLIENT UNBLOCK` has asked for an error in place of the reply of ``wait``.
    var isUnblockedWithError = false
    /// Nil until the client sends a command that may wait for keys.
    var blocking: BlockingState?
    /// The waiter of ``blocking``. Each call carries it, without counting references.
    var waiter: Unmanaged<Waiter>?
    /// Whether monitors have seen the present command when it blocked.
    var isMonitoredEarly = false
    /// The command that answers later, unless it is a blocking one.
    var lateCall: LateCall?
    /// The commands of a transaction that answers later.
    var lateCommands: [CommandID] = []
    /// Nil before the connection is active and after it is gone.
    var context: ChannelHandlerContext?

    init(limits: RequestLimits) {
        parser = RequestParser(limits: limits)
    }
}

/// One connection's part of a total of bytes that the server keeps for all connections.
struct MemoryShare {
    private(set) var bytes = 0

    @inline(__always)
    mutating func update(to count: Int, in total: borrowing Atomic<Int>) {
        guard count != bytes else { return }
        precondition(count >= 0, "a share of \(count) bytes")
        total.wrappingAdd(count - bytes, ordering: .relaxed)
        bytes = count
    }
}
