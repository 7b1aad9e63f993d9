package import EmberCluster
package import ShardReplication

/// What a ``SlotMover`` asks its owner to do, in order.
package enum MoverAction: Sendable {
    /// Open a connection. ``SlotMover/write(_:into:limit:at:)`` has its first bytes.
    case connect(LinkID, to: NodeID)
    /// Send these last bytes if the connection takes them at once, and close it.
    case close(LinkID, farewell: [UInt8])
    /// From now on commands for exactly these slots wait, and are not redirected to their source.
    case claim(SlotSet)
    /// Propose the command to the log, and then call ``SlotMover/proposalEnded(_:isDecided:at:)``.
    case propose(ClusterCommand)
    /// Propose that the job has failed for this reason. The owner adds the wall-clock time.
    case fail(JobID, ClusterError)
}
