package import EmberCluster

/// Decides which node is asked for which slots, until each slot is in exactly one part of a backup.
///
/// The topology only says where to ask, and may be out of date: the nodes decide what they confirm.
/// Each shard has at most one fetch at a time.
package struct BackupPlan {
    /// A shard, as the topology shows it.
    package struct Shard: Sendable {
        package let id: ShardID
        package let slots: SlotSet
        package let primary: NodeID
        /// The replicas that are in sync and alive.
        package let replicas: [NodeID]

        package init(_ id: ShardID, slots: SlotSet, primary: NodeID, replicas: [NodeID]) {
            self.id = id
            self.slots = slots
            self.primary = primary
            self.replicas = replicas
        }
    }

    /// A slot whose keys move one by one, as the topology shows it.
    package struct Opening: Sendable {
        package let slot: HashSlot
        package let target: ShardID
        /// `ClusterState.revision(ofOpen:)`. While it is nil, the plan waits for the slot.
        package let revision: Revision?

        package init(of slot: HashSlot, to target: ShardID, revision: Revision?) {
            self.slot = slot
            self.target = target
            self.revision = revision
        }
    }

    /// Slots of one shard.
    package struct Fetch: Hashable, Sendable {
        /// A node, and the shard whose keys it is asked for.
        package struct Source: Hashable, Sendable {
            package let shard: ShardID
            package let node: NodeID
        }

        package let slots: SlotSet
        /// To be asked one after the other. There are two for an open slot.
        package let sources: [Source]
        /// Nil for closed slots.
        package let openRevision: Revision?

        /// The owner of the slots.
        package var shard: ShardID { sources[0].shard }
    }

    /// The ranges of one fetch must fit into the head of a request.
    private static let rangeLimit = 256

    /// The slots that are in no part yet.
    package private(set) var missing: SlotSet
    package private(set) var running: [Fetch] = []
    /// How many fetches from each node have brought nothing.
    private var failures: [NodeID: Int] = [:]

    package init(slots: SlotSet) { missing = slots }

    package var isComplete: Bool { missing.isEmpty }

    /// Returns the fetches to begin now. Call ``end(_:confirmed:)`` for each.
    ///
    /// - Parameter limit: The number of fetches that may run at a time.
    package mutating func start(
        in shards: [Shard], openings: [Opening], limit: Int
    ) -> [Fetch] {
        let before = running.count
        var wanted = running.reduce(missing) { $0.subtracting($1.slots) }
        for shard in shards where running.count < limit {
            guard !running.contains(where: { $0.shard == shard.id }) else { continue }
            let slots = wanted.intersection(shard.slots)
            guard
                let fetch = fetchClosed(of: slots, from: shard, openings)
                    ?? fetchOpen(of: slots, from: shard, openings, shards)
            else { continue }
            running.append(fetch)
            wanted = wanted.subtracting(fetch.slots)
        }
        return Array(running[before...])
    }

    /// - Parameter confirmed: The slots that the fetch has brought.
    package mutating func end(_ fetch: Fetch, confirmed: SlotSet) {
        running.removeAll { $0 == fetch }
        missing = missing.subtracting(confirmed)
        if fetch.slots.intersection(confirmed).isEmpty {
            failures[fetch.sources[0].node, default: 0] += 1
        }
    }

    /// A replica comes before the primary, unless it has failed more often.
    private func fetchClosed(of slots: SlotSet, from shard: Shard, _ openings: [Opening]) -> Fetch?
    {
        let closed = slots.subtracting(SlotSet(openings.map { SlotRange($0.slot) }))
        guard !closed.isEmpty else { return nil }
        let node = (shard.replicas + [shard.primary]).min {
            failures[$0, default: 0] < failures[$1, default: 0]
        }
        return Fetch(
            slots: SlotSet(closed.ranges.prefix(Self.rangeLimit)),
            sources: [Fetch.Source(shard: shard.id, node: node ?? shard.primary)], openRevision: nil
        )
    }

    private func fetchOpen(
        of slots: SlotSet, from shard: Shard, _ openings: [Opening], _ shards: [Shard]
    ) -> Fetch? {
        for opening in openings where slots.contains(opening.slot) && opening.revision != nil {
            guard let target = shards.first(where: { $0.id == opening.target }) else { continue }
            return Fetch(
                slots: SlotSet(opening.slot),
                sources: [shard, target].map { Fetch.Source(shard: $0.id, node: $0.primary) },
                openRevision: opening.revision)
        }
        return nil
    }
}
