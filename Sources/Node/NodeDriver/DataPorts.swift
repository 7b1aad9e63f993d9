package import DataPath
package import EmberCluster
package import ShardReplication

/// A connection that carries keys between two nodes.
package struct DataLink: Hashable, Sendable {
    package enum Kind: Hashable, Sendable, CaseIterable {
        /// A connection that a replica opens to its primary.
        case replication
        /// A connection from the source of a slot migration to its target.
        case migration
        /// A connection for key-by-key moves with `MIGRATE`, from the source to the target.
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

/// The interface through which a ``DataDriver`` reaches the outside: connections to other nodes,
/// the disk, a timer and the control thread.
///
/// The server implements it with sockets and threads, the simulator with virtual ones. A method may
/// call back into the driver with an event of a connection before it returns.
package protocol DataPorts: AnyObject {
    /// Opens a connection. The outcome is ``DataDriver/becameWritable(_:at:)`` or
    /// ``DataDriver/closed(_:_:at:)``.
    func connect(_ link: DataLink, to node: NodeID)
    /// Whether the connection is open and can accept more bytes.
    func isWritable(_ link: DataLink) -> Bool
    func send(_ bytes: [UInt8], on link: DataLink)
    /// Lets other threads write to a link between a primary and its replica.
    ///
    /// - Returns: Nil while the kernel has not accepted all earlier bytes. Once it has,
    ///   ``DataDriver`` is notified that the link is writable.
    func lend(_ link: DataLink) -> (any LinkOutlet)?
    /// Undoes ``lend(_:)``, so that only the data thread writes to the connection, and sends the
    /// bytes that are still buffered. Call it only when no other thread uses the connection any
    /// more.
    func takeBack(_ link: DataLink)
    /// Whether the socket has received bytes that are not read yet.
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
    /// Returns an up-to-date check of which slots this node may serve, based on the current routing
    /// and lease; nil if the node serves no clients.
    func refreshedGate() -> ServingGate?
    /// Requests access to the keys, which lasts until ``endKeyWork()``.
    ///
    /// - Returns: False while a slow script may have some of the keys locked.
    func beginKeyWork(at now: Instant) -> Bool
    func endKeyWork()
    /// Yields the processor to other threads. Background work calls it between its steps.
    func giveWay()

    /// Proposes a change to the Raft log. The outcome arrives as
    /// ``DataTask/proposalEnded(_:isDecided:)``.
    func propose(_ command: ClusterCommand)
    /// Makes commands for these slots wait instead of being redirected. The set replaces the one
    /// claimed before.
    func claim(_ slots: SlotSet)
    func report(_ report: DataReport)
    func note(_ event: DataEvent)
}

/// An event for operators, metrics and checkers. The driver does not depend on its handling.
package enum DataEvent: Sendable {
    /// The replication status may have changed, after a new role or a periodic check of the
    /// connections.
    case statusChanged
    case replicationEnded(EndedLink)
    /// A migration from this node is interrupted, and goes on by itself.
    case migrationInterrupted(LinkEnd)
    /// The driver has finished handling an event, including all resulting writes and answers.
    case stepped
}

/// The data thread's interface to the files in which a node persists its keys. The writer behind it
/// decides when to flush and when to rewrite them.
package protocol KeyDiskPort: FlushControl {
    /// Whether the cluster's durability decides about flushes, and no option of this node.
    var followsCluster: Bool { get }
    /// Whether the driver should now copy more keys for a rewrite (compaction) of the files.
    var mayRewrite: Bool { get }
    /// Writes the buffered records of the append-only log to the file, without waiting for a flush.
    ///
    /// - Returns: Whether the kernel has accepted the records.
    @discardableResult
    func commit() -> Bool
    /// Queues a ``KeyDiskEvent/rewriteMayContinue`` behind the tasks that are already waiting.
    func requestRewriteStep()
}

package enum KeyDiskEvent: Sendable {
    /// More bytes are flushed, or the disk has begun or ceased to refuse or delay writes.
    case changed
    case rewriteMayContinue
}
