import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Testing

/// When a reply may leave that depends on effects which replicas do not have yet (see
/// "Replicas and failover" in ShardReplication/DESIGN.md).
@Suite struct HeldRepliesTests {
    /// A node with a lease of ten seconds, and what it holds.
    private struct Holder {
        let published = PublishedState(view: ClusterFixture.alone().view)
        var gate: ServingGate
        var held = HeldReplies<String>()
        var now = Instant.zero.advanced(by: .seconds(100))

        init() {
            gate = ServingGate(published.serving)
            published.publishLease(until: now.advanced(by: .seconds(10)))
            refresh()
        }

        mutating func refresh() {
            gate.refresh(published.serving, clock: { now }, follow: { _, _ in })
        }

        mutating func hold(_ reply: String, until offset: UInt64) {
            held.hold(
                reply, until: offset, primarySince: gate.routing.primarySince, at: gate.refreshedAt)
        }

        /// Everything that happens now, such as `write a` and `close b`.
        mutating func steps(
            safeOffset: UInt64, abandonedAfter: UInt64 = .max, handedOverOffset: UInt64 = 0
        ) -> [String] {
            refresh()
            var steps: [String] = []
            let marks = ReleaseMarks(
                safe: safeOffset, abandonedAfter: abandonedAfter, handedOver: handedOverOffset)
            while true {
                switch held.next(marks, gate) {
                case .write(let reply): steps.append("write \(reply)")
                case .close(let reply): steps.append("close \(reply)")
                case .wait: return steps
                }
            }
        }
    }

    @Test func `replies leave in the order of their offsets when those are safe`() {
        var holder = Holder()
        holder.hold("a", until: 3)
        holder.hold("b", until: 5)
        holder.hold("c", until: 5)
        holder.hold("d", until: 3)
        #expect(holder.steps(safeOffset: 2) == [])
        #expect(holder.steps(safeOffset: 4) == ["write a", "write d"])
        #expect(holder.steps(safeOffset: .max) == ["write b", "write c"])
        #expect(holder.held.isEmpty)
    }

    @Test func `a lost lease holds replies for two seconds and then closes`() {
        var holder = Holder()
        holder.hold("a", until: 1)
        holder.now = holder.now.advanced(by: .seconds(9))
        #expect(holder.steps(safeOffset: 0) == [])
        holder.published.publishLease(until: .zero)
        holder.now = holder.now.advanced(by: .milliseconds(1_999))
        #expect(holder.steps(safeOffset: 1) == [])
        holder.now = holder.now.advanced(by: .milliseconds(1))
        #expect(holder.steps(safeOffset: 1) == ["close a"])
    }

    @Test func `a primary that hands over lets replies go when replicas have their effects`() {
        var holder = Holder()
        holder.hold("a", until: 1)
        holder.hold("b", until: 2)
        holder.published.publishLease(until: .zero)
        #expect(holder.steps(safeOffset: 2, handedOverOffset: 0) == [])
        #expect(holder.steps(safeOffset: 2, handedOverOffset: 1) == ["write a"])
        #expect(holder.steps(safeOffset: 1, handedOverOffset: 2) == [])
    }

    @Test func `a lease that comes back in time releases`() {
        var holder = Holder()
        holder.hold("a", until: 1)
        holder.published.publishLease(until: .zero)
        #expect(holder.steps(safeOffset: 1) == [])
        holder.now = holder.now.advanced(by: .seconds(1))
        holder.published.publishLease(until: .distantFuture)
        #expect(holder.steps(safeOffset: 1) == ["write a"])
    }

    @Test func `what was executed under an earlier primaryship never leaves`() {
        var holder = Holder()
        holder.hold("a", until: 1)
        var fixture = ClusterFixture.alone()
        fixture.revision += 1
        fixture.primarySince = fixture.revision
        holder.published.publish(fixture.view, at: holder.now)
        holder.hold("b", until: 1)
        holder.refresh()
        holder.hold("c", until: 1)
        #expect(holder.steps(safeOffset: 1) == ["close a", "close b", "write c"])
    }

    @Test func `replies that depend on an abandoned write close, also without a lease`() {
        var holder = Holder()
        holder.hold("a", until: 1)
        holder.hold("b", until: 2)
        #expect(holder.steps(safeOffset: 0) == [])
        #expect(holder.steps(safeOffset: 1, abandonedAfter: 1) == ["write a", "close b"])
        holder.hold("c", until: 2)
        holder.published.publishLease(until: .zero)
        #expect(holder.steps(safeOffset: 1, abandonedAfter: 1) == ["close c"])
    }

    @Test func `many replies pass through without leaving anything behind`() {
        var holder = Holder()
        for number in 0..<5_000 {
            holder.hold("\(number)", until: UInt64(number))
            if number >= 100 {
                #expect(holder.steps(safeOffset: UInt64(number - 100)) == ["write \(number - 100)"])
            }
        }
        #expect(holder.held.removeAll() == (4_900..<5_000).map { "\($0)" })
        #expect(holder.held.isEmpty)
    }
}
