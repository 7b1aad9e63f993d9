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

    @Test func `replies leave in order when their offsets are safe`() {
        var holder = Holder()
        holder.hold("a", until: 3)
        holder.hold("b", until: 5)
        // An error behind writes depends on nothing, and waits for its turn.
        holder.hold("c", until: 0)
        #expect(holder.steps(safeOffset: 2) == [])
        #expect(holder.steps(safeOffset: 4) == ["write a"])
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

    @Test func `writes that no replica has are given up, and reads go on`() {
        var holder = Holder()
        for (reply, offset, isOfWrite) in [("a", 1, true), ("b", 2, true), ("c", 2, false)] {
            holder.held.hold(
                reply, until: UInt64(offset), isOfWrite: isOfWrite,
                primarySince: holder.gate.routing.primarySince, at: holder.gate.refreshedAt)
        }
        #expect(holder.steps(safeOffset: 0) == [])
        let steps = holder.steps(safeOffset: .max, abandonedAfter: 1)
        #expect(steps == ["write a", "close b", "write c"])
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
