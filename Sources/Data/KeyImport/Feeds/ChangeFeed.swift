package import EmberCluster
package import RDBFormat

/// What a ``ChangeFeed`` reports.
package enum FeedEvent: Hashable {
    /// The source waits for these bytes.
    case ask([UInt8])
    /// A key of the snapshot.
    case key(ImportedKey)
    case leftOut(LeftOut)
    case libraries(LibraryCommand)
    case keyCount(Int)
    /// Every key of the snapshot was read.
    case copied
    case changed([KeyName])
    /// As `changed`, with the words of the command.
    case command([[UInt8]], changes: [KeyName])
    /// Any stream may have changed in a way that the feed does not name.
    case changedStreams
    /// The source may have lost all its keys, for this reason. The copy must restart.
    case changedAll(String)
    /// These databases have lost their keys. They have others now, unless they are empty.
    case replaced([Database], areEmpty: Bool)
    /// This database has its first keys, which the feed has not named.
    case appeared(Database)
    /// The source has removed keys of slots that it does not own.
    case trimmed(SlotSet)
    /// The source has removed all keys of these slots.
    case emptied(SlotSet)
    /// The feed names all changes from now on, but may have missed earlier ones.
    case began
    /// The feed has named all changes that the source made before this time.
    case caughtUp(Instant)
    /// The source has further changes, which the next heartbeat asks for.
    case hasMore
}

/// Names the keys that change on one primary of a source. It reads one connection at a time.
protocol ChangeFeed: AnyObject {
    /// Whether the connection brings changes.
    var isLive: Bool { get }
    /// False until the snapshot is read. True for a feed that has none.
    var hasCopied: Bool { get }
    /// Bytes that were received.
    var byteCount: Int { get }
    /// So many databases are copied, and each key names its own. Nil if only database 0 is copied.
    var databaseCount: Int? { get set }
    /// Whether all changes before the last call of ``drain(to:at:)`` were reported.
    var isDrained: Bool { get }

    /// Returns the first bytes for a new connection.
    func greeting(_ credentials: SourceCredentials?, at now: Instant) -> [UInt8]
    func receive(_ bytes: [UInt8])
    /// The connection has ended.
    func disconnect()
    /// Returns the next event, or nil when more bytes are needed.
    ///
    /// - Parameter isLarge: Whether the commands on a key are wanted, if the feed has them.
    func next(at now: Instant, isLarge: (KeyName) -> Bool) throws(ImportError) -> FeedEvent?
    /// Returns the requests that are due. To be called several times a second.
    func heartbeat(at now: Instant) -> [UInt8]
    /// Begins to wait for the changes that the source has made so far, and returns the requests
    /// that this takes.
    ///
    /// - Parameter report: The latest one of a foreign source.
    func drain(to report: SourceReport?, at now: Instant) -> [UInt8]
    /// Whether the feed comes from the data that this server has now.
    func follows(_ report: SourceReport) -> Bool
}
