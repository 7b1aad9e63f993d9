package import EmberCluster

/// The keys that a part of a primary's stream has changed. An export asks for them (see
/// "One copier, in both directions" in KeyImport/DESIGN.md).
package struct ChangedKeys: Hashable, Sendable {
    /// The raw values are in the reply to `CHANGEDKEYS`.
    package enum State: Int, Sendable {
        case hasMore
        /// Every write that was executed before the request is named, now or by an earlier reply.
        case isAtEnd
        /// The backlog does not have the position of the request, so any key may have changed.
        case isLost
        /// The same, because damage to the primary's files has cut the stream before that position.
        case isCut
    }

    /// Changes only when the shard begins again without its keys.
    package var origin = ""
    /// For the next request.
    package var position = ""
    package var state = State.isLost
    /// The slots, or databases, whose keys were all removed.
    package var emptied = SlotSet()
    /// In the keyspace `slots` all names are in database 0. A name may repeat.
    package var names: [Database: [[UInt8]]] = [:]

    package init() {}
}
