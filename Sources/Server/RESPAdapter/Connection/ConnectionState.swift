import DataPath
import EmberCluster
import Keyspace
import NIOCore
import RESPCodec

/// The memory of one connection between two reads. Reached through a pointer, as
/// ``IOThread/State``.
struct ConnectionState: ~Copyable {
    /// Where the connection is with its requests.
    ///
    ///     serving ⇄ waiting        for the reply of a command that answers later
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

    /// `CLIENT REPLY`.
    enum ReplyMode {
        case on
        case off
        /// The reply to the next command is left out.
        case skipNext
        case skipThis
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
    /// Set by a request that cannot be executed yet. It stays in the input.
    var isPostponed = false
    /// Input that waits: an unfinished request, or requests behind one that answers later.
    var backlog = ByteBuffer()
    /// The part of this connection's backlog that the server's total includes.
    var heldBytes = 0
    /// The part of this connection's unread replies that the server's total includes.
    var unreadBytes = 0
    /// The same for a request that has not arrived whole.
    var incompleteBytes = 0
    /// Whether a reply that is written and not released tells of a write.
    var acknowledgesWrite = false
    /// Replies that wait in the lane until their effects are safe, and their size. The server's
    /// total includes them.
    var heldReplies = 0
    var heldReplyBytes = 0
    /// The lease under which the first reply was composed that is written and not flushed. Nil if
    /// these replies depend on no key.
    var replyLease: ReplyLease?
    /// Set while the client leaves too many replies unread. No more of its requests are executed
    /// then.
    var isOutputFull = false
    /// The observation of a client that does not read its replies; nil while no timer looks at it.
    var stall: Stall?
    /// Set while requests are being executed, when NIO may call back from within a write.
    var isBusy = false
    /// Set while no input is taken from the socket.
    var isReadingPaused = false
    /// Set while complete requests wait because the client does not read its replies.
    var isBehind = false
    /// Set when the client sends nothing more, or when the server stops. The connection closes
    /// after all replies are written.
    var closesWhenServed = false
    var version = RESPVersion.two
    var lastCommand = CommandID(.hello)
    var replyMode = ReplyMode.on
    /// `READONLY`: the client reads from replicas, and knows that they may be behind.
    var readsCopies = false
    /// Whether the client is a server of Redis that wants to be a replica.
    var isReplica = false
    /// Transaction and watched keys. Nil until the client needs one.
    var session: ClientSession?
    /// Whether commands are queued and not executed.
    var isInTransaction = false
    /// Set by `ASKING`, until the next command or the next transaction has ended.
    var isAsking = false
    /// Memory of the queued commands. The server's total includes it.
    var transactionBytes = 0
    /// Set while `EXEC` executes a command of the server. Such a command cannot answer later.
    var isInExec = false
    /// The last `WAIT`. It ends with the client's input.
    var wait: Task<Void, Never>?
    /// Nil before the connection is active and after it is gone.
    var context: ChannelHandlerContext?

    init(limits: RequestLimits) {
        parser = RequestParser(limits: limits)
    }
}
