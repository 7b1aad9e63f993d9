import EmberCluster

/// The leader repeats its confirmation to each admitted node until the node arrives, cancels, or is
/// removed by the operator.
struct ArrivalReminders: Sendable {
    private struct Reminder: Identifiable {
        let id: NodeID
        let sentAt: Instant
    }

    private var reminders = OrderedTable<Reminder>()

    /// The time between two reminders, and so the longest wait of a node that has missed its
    /// confirmation.
    private static let interval = Duration.seconds(1)

    /// The nodes that must be reminded now.
    mutating func due(for arrivals: OrderedTable<Arrival>, at now: Instant) -> [NodeID] {
        reminders.removeAll { arrivals[$0.id] == nil }
        return arrivals.map(\.id).filter { node in
            // The answer to the admission request was the first confirmation.
            let sentAt = reminders[node]?.sentAt ?? now
            let isDue = sentAt.advanced(by: Self.interval) <= now
            reminders[node] = Reminder(id: node, sentAt: isDue ? now : sentAt)
            return isDue
        }
    }
}
