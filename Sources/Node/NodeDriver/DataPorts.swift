package import DataPath
package import EmberCluster
package import ShardReplication

/// A connection that carries keys between two nodes.
package struct DataLink: Hashable, Sendable {
    package enum Kind: Hashable, Sendable, CaseIterable {
        /// From a replica to its primary.
        case replication
        /// From the source of slots to their target.
        case migration
        /// From the source of open slots to their target.
        case keys
    }

    package let kind: Kind
    /// Identifies the link among those of its kind.
    package let id: LinkID

    package init(_ kind: Kind, _ id: LinkID) {
        self.kind = kind
        self.id = id
    }
}

/// The environment of a ``DataDriver``: links, a disk, a timer and the control thread.
///
/// The runtime implements it with sockets and threads, the simulator with virtual ones. A port may
/// report an event of a link before it returns.
package protocol DataPorts: AnyObject {
    /// Opens a connection. The outcome is ``DataDriver/becameWritable(_:at:)`` or
    /// ``DataDriver/closed(_:_:at:)``.
    func connect(_ link: DataLink, to node: NodeID)
    /// Whether the connection is open and can accept more bytes.
    func isWritable(_ link: DataLink) -> Bool
    func send(_ bytes: [UInt8], on link: DataLink)
    /// Lets other threads write to a link that a replica has opened.
    ///
    /// - Returns: Nil while the kernel has not accepted all earlier bytes. Once it has,
    ///   ``DataDriver`` is notified that the link is writable.
    func lend(_ link: DataLink) -> (any LinkOutlet)?
    /// Takes a lent link back, and sends the bytes that its outlet still buffers. Call it only when
    /// no feed uses the outlet any more.
    func takeBack(_ link: DataLink)
    /// Whether bytes of the peer wait in the kernel.
    func hasInput(_ link: DataLink) -> Bool
    /// Stops or resumes reading from a link. While it is stopped, bytes queue up in the socket
    /// buffers, and then at the peer.
    func setReading(_ isReading: Bool, on link: DataLink)
    /// Sends these last bytes if the connection takes them at once, and closes it.
    func close(_ link: DataLink, farewell: [UInt8])

    /// The key files; nil when the keys are in memory only.
    var disk: (any KeyDiskPort)? { get }

    /// Calls ``DataDriver/timerFired(at:)`` at the instant or soon after, instead of the time that
    /// was set before.
    func setTimer(to deadline: Instant)
    /// The time of day in Unix milliseconds.
    var wallMilliseconds: Int64 { get }
    /// A gate with the routing and the lease of this moment; nil if the node serves no clients.
    func refreshedGate() -> ServingGate?
    /// Asks for the right to lock partitions, until ``endKeyWork()``.
    ///
    /// - Returns: False while a slow script may hold one.
    func beginKeyWork(at now: Instant) -> Bool
    func endKeyWork()
    /// Yields the processor to other threads. Background work calls it between its steps.
    func giveWay()

    /// Hands a change to the log, and answers with ``DataTask/proposalEnded(_:isDecided:)``.
    func propose(_ command: ClusterCommand)
    /// Makes commands for these slots wait instead of being redirected. The set replaces the one
    /// claimed before.
    func claim(_ slots: SlotSet)
    func report(_ report: DataReport)
    func note(_ event: DataEvent)
}

/// An event for operators, metrics and checkers. The driver does not depend on its handling.
package enum DataEvent: Sendable {
    /// The role has changed, or the links were checked.
    case statusChanged
    case replicationEnded(EndedLink)
    /// A migration from this node is interrupted, and goes on by itself.
    case migrationInterrupted(LinkEnd)
    /// All outputs of an input are carried out.
    case stepped
}

/// The key files of a node, as the data thread uses them. Their writer decides what is due.
package protocol KeyDiskPort {
    /// The number of journal bytes that are flushed to disk.
    var flushed: UInt64 { get }
    /// Whether keys should be copied for a rewrite now.
    var mayRewrite: Bool { get }
    /// Hands the journal to the kernel.
    ///
    /// - Returns: Whether the kernel has it.
    @discardableResult
    func commit() -> Bool
    /// Requests a flush of the journal. ``KeyDiskEvent/changed`` follows when ``flushed`` has
    /// grown.
    func requestFlush(through byteCount: UInt64)
    /// Queues a ``KeyDiskEvent/rewriteMayContinue`` behind the tasks that are already waiting.
    func requestRewriteStep()
}

package enum KeyDiskEvent: Sendable {
    /// More bytes are flushed, or the disk admits other writes than before.
    case changed
    case rewriteMayContinue
}
