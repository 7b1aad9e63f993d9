// Clients record their calls and answers in true time, which no node of the cluster knows.

package import EmberCluster

/// One operation as its client saw it.
package struct RecordedOperation<Operation, Outcome> {
    package struct Answer {
        package let at: Instant
        package let outcome: Outcome
    }

    package let client: Int
    package let operation: Operation
    package let calledAt: Instant

    /// Nil when the outcome is unknown: it may take effect at any later time, or never.
    package var answer: Answer?
}

extension RecordedOperation: CustomStringConvertible {
    /// `client 2  1.250000…1.255000  write(5) → done`, times in seconds.
    package var description: String {
        let end = answer.map { Self.seconds($0.at) } ?? "?"
        let outcome = answer.map { "\($0.outcome)" } ?? "unknown"
        return "client \(client)  \(Self.seconds(calledAt))…\(end)  \(operation) → \(outcome)"
    }

    private static func seconds(_ instant: Instant) -> String {
        let micros = instant.nanoseconds / 1_000
        let fraction = String(micros % 1_000_000)
        return "\(micros / 1_000_000).\(String(repeating: "0", count: 6 - fraction.count))"
            + fraction
    }
}

extension RecordedOperation: Sendable where Operation: Sendable, Outcome: Sendable {}
extension RecordedOperation.Answer: Sendable where Operation: Sendable, Outcome: Sendable {}
