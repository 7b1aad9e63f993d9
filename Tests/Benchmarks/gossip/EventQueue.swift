import HeapModule

/// What happens when: ordered by time and then by the order of scheduling, so that one seed gives
/// one run.
struct EventQueue {
    struct Event: Comparable {
        /// Nanoseconds of virtual time.
        let at: Int64
        let order: UInt64
        let node: Int32
        /// A payload's place, or ``wake``.
        let item: Int32

        static let wake: Int32 = -1

        static func < (left: Event, right: Event) -> Bool {
            left.at != right.at ? left.at < right.at : left.order < right.order
        }
    }

    private var heap = Heap<Event>()
    private var scheduled: UInt64 = 0

    var first: Event? { heap.min }

    mutating func add(_ item: Int32, for node: Int, at instant: Int64) {
        scheduled += 1
        heap.insert(Event(at: instant, order: scheduled, node: Int32(node), item: item))
    }

    mutating func removeFirst() { heap.removeMin() }
}
