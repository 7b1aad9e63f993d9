import HeapModule

/// The future events, by true time in nanoseconds; at one instant in the order of scheduling.
///
/// The heap has small keys, so that it moves three words. The events stay where they are until
/// they are due. No two keys are equal, so the order does not depend on the heap.
struct EventQueue<Event> {
    private struct Key: Comparable {
        let time: Int64
        let sequence: UInt64
        let slot: Int

        static func < (left: Key, right: Key) -> Bool {
            left.time != right.time ? left.time < right.time : left.sequence < right.sequence
        }
    }

    private var keys = Heap<Key>()
    private var events: [Event?] = []
    private var free: [Int] = []
    private var lastSequence: UInt64 = 0

    var count: Int { keys.count }

    /// Of the next event; nil when nothing is scheduled.
    var nextTime: Int64? { keys.min?.time }

    mutating func schedule(_ event: Event, at time: Int64) {
        lastSequence += 1
        let slot: Int
        if let reused = free.popLast() {
            slot = reused
            events[slot] = event
        } else {
            slot = events.count
            events.append(event)
        }
        keys.insert(Key(time: time, sequence: lastSequence, slot: slot))
    }

    mutating func next() -> (time: Int64, event: Event)? {
        guard let first = keys.popMin() else { return nil }
        guard let event = events[first.slot].take() else {
            preconditionFailure("event \(first.sequence) is gone")
        }
        free.append(first.slot)
        return (first.time, event)
    }
}
