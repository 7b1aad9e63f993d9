import EmberCluster

/// All suspicions, and the earliest of their deadlines. That deadline is cached, because it is read
/// after every packet and rarely changes.
struct SuspicionTable: Sendable {
    private var table = OrderedTable<Suspicion>()
    /// The earliest deadline; ``Instant/distantFuture`` while nobody is suspected.
    private(set) var nextDeadline = Instant.distantFuture

    var isEmpty: Bool { table.isEmpty }
    /// Ordered by the suspect's id.
    var all: OrderedTable<Suspicion> { table }

    subscript(id: NodeID) -> Suspicion? {
        get { table.isEmpty ? nil : table[id] }
        set {
            if newValue == nil, table.isEmpty { return }
            table[id] = newValue
            findDeadline()
        }
    }

    /// Restarts the timeouts of all suspicions.
    mutating func restart(at now: Instant) {
        for var suspicion in table.elements {
            suspicion.restart(at: now)
            table[suspicion.id] = suspicion
        }
        findDeadline()
    }

    private mutating func findDeadline() {
        nextDeadline = table.reduce(.distantFuture) { min($0, $1.deadline) }
    }
}
