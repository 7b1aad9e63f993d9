import EmberCluster
import Keyspace

/// Slots that have moved away or failed to arrive, and whose keys are still to be dropped.
struct LeftBehindSlots: Sendable {
    private var parts: [(slots: SlotSet, since: Instant)] = []

    var isEmpty: Bool { parts.isEmpty }

    /// Schedules the keys of these slots for removal. The delay restarts for slots added before.
    mutating func add(_ slots: SlotSet, at now: Instant) {
        for index in parts.indices { parts[index].slots = parts[index].slots.subtracting(slots) }
        parts.append((slots, now))
    }

    /// Drops the keys of the slots that were added at least `time` ago.
    mutating func drop<Partitions>(
        from keyspace: EmbeddedKeyspace<Partitions>, after time: Duration, at now: Instant
    ) {
        for index in parts.indices where parts[index].since.duration(to: now) >= time {
            parts[index].slots = keyspace.dropOutdated(in: parts[index].slots)
        }
        // Stop after ten times the delay. By then the store knows the owner of each slot, and drops
        // or serves the remaining keys itself.
        parts.removeAll { $0.slots.isEmpty || $0.since.duration(to: now) >= time * 10 }
    }
}
