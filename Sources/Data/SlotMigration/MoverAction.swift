package import EmberCluster
package import ShardReplication

/// What a ``SlotMover`` asks its owner to do, in order.
package enum MoverAction: Sendable {
    /// Open a connection to the node, and then call ``SlotMover/write(_:into:limit:at:)`` to get
    /// the first bytes to send.
    case connect(LinkID, to: NodeID)
    /// Send these last bytes if the connection takes them at once, and close it.
    case close(LinkID, farewell: [UInt8])
    /// Make commands for these slots wait during the cutover, instead of redirecting them to the
    /// source. The set replaces that of the previous claim.
    case claim(SlotSet)
    /// Propose the command to the log, and then call ``SlotMover/proposalEnded(_:isDecided:at:)``.
    case propose(ClusterCommand)
    /// Propose that the job has failed for this reason. The owner adds the wall-clock time.
    case fail(JobID, ClusterError)
}
