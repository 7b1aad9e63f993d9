public import EmberCluster
public import RESPCodec

// Public, as is everything that `EmbeddedKeyspace.execute` touches, so that the adapter's compiler
// can specialise it for the adapter's locks: it inlines no other module's `package` functions.
// Nothing here is part of a library product.

/// One data command of one connection, resolved and checked: it has the right number of arguments,
/// and its keys are all in `slot`.
public struct KeyspaceCall {
    /// Names the row of the command table that `arguments` was resolved to.
    public let command: CommandID
    /// Valid during the call only.
    public let arguments: CommandFrame
    /// The slot of the keys; of no meaning for commands without keys.
    public let slot: HashSlot
    /// The database that the client has selected; nil in the keyspace `slots`. Commands without
    /// keys, such as `SCAN` and `FLUSHDB`, concern only this one.
    public let database: Database?
    /// Wall clock in Unix milliseconds, read once for a batch of commands.
    public let time: Int64
    /// Set if the client can wait for keys. The caller keeps it alive.
    public var waiter: Unmanaged<Waiter>?
    /// Set if the client uses `CLIENT TRACKING`.
    public var tracker: Tracker
    /// Set if the caller wants to hear what a flush has removed. The caller keeps it alive.
    public var flushReport: Unmanaged<FlushReport>?
    /// Set if the caller has hashed a key with the seed of this store.
    public var hashedKey: HashedKey
    /// Whether a script has sent the command.
    public var isScripted: Bool
    /// Whether an import or a restore executes the command.
    public var isImported: Bool
    /// The disk has room for fewer bytes than this. It concerns commands that store more than their
    /// request has; the caller checks the size of the request itself.
    public let diskByteLimit: Int

    /// Checks nothing: the caller has resolved and routed the request.
    ///
    /// - Parameter now: Unix milliseconds. Keys that expire before it count as missing.
    @inlinable @inline(__always)
    public init(
        _ command: CommandID, _ arguments: CommandFrame, slot: HashSlot,
        in database: Database? = nil, now: Int64, diskByteLimit: Int = .max
    ) {
        self.command = command
        self.arguments = arguments
        self.slot = slot
        self.database = database
        time = now
        waiter = nil
        tracker = Tracker()
        flushReport = nil
        hashedKey = HashedKey()
        isScripted = false
        isImported = false
        self.diskByteLimit = diskByteLimit
    }

    /// The database to which a command without keys confines itself. Nil if it may concern all
    /// slots, as `FLUSHALL` does.
    package var soleDatabase: Database? {
        database != nil && command.staysInDatabase ? database : nil
    }

    /// Whether the command comes from another store or from the disk. Such a call has no time.
    var isEffect: Bool { time == .min }

    /// False if another server has executed the command already. Sizes differ between stores, and
    /// one that follows another must not refuse its writes.
    var hasWorkLimit: Bool { !isEffect && !isImported }
}

/// Tells the sender of `FLUSHALL` or `FLUSHDB` what the command has done. The reply does not.
///
/// Owner: the thread that executes the command.
public final class FlushReport {
    /// The keys that the last flush has removed, served or not.
    package internal(set) var keyCount = 0
    /// The time of the ``TimeMark`` before it; nil if the stream has no marks.
    package internal(set) var markTime: Int64?

    package init() {}
}

/// Where keys and values live.
///
/// The adapter names its keyspace's type, so that a command costs no indirect call. May be called
/// from several threads at once.
public protocol KeyspacePort {
    /// Executes a command for which ``CommandID/isExecutedByKeyspace`` holds.
    func execute(_ call: KeyspaceCall, into reply: inout ReplyWriter)

    // Maintenance. A keyspace elsewhere may block its caller: not for I/O threads.

    /// The number of keys in the slot, even if another node serves it.
    func keyCount(in slot: HashSlot) -> Int
    /// Up to `limit` keys of the slot, even if another node serves it.
    func keys(in slot: HashSlot, limit: Int) -> [[UInt8]]
    /// Keys in all slots that are served here.
    func totalKeyCount() -> Int
    /// Removes every key, served or not.
    func removeAll()
}

extension CommandID {
    /// See ``CommandSpec/diskUse``.
    package var diskUse: DiskUse {
        isKeyspaceWrite ? CommandTable.standard[self].diskUse : .grows
    }

    /// Whether the command names no key and concerns only the selected database, if there is one.
    /// So a unit needs to hold only that slot.
    package var staysInDatabase: Bool { Self.withinDatabase.contains(self) }

    private static let withinDatabase = CommandTable.standard.all.filter {
        ["dbsize", "scan", "keys", "randomkey", "flushdb"].contains($0.fullName)
    }.map(\.id)

    /// Whether the command reads or writes keys without naming them. Such a command needs a lease,
    /// like commands that name keys. Redis differs: there a primary that is cut off still answers
    /// `SCAN` and executes `FLUSHALL`. Counts need no lease, as in Redis.
    package var touchesAllKeys: Bool {
        isExecutedByKeyspace && CommandTable.standard[self].touchesAllKeys
    }
}
