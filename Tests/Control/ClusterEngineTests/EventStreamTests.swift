@testable import ClusterEngine
@testable import ClusterService
import EmberCluster
import RaftConsensus
import Testing

/// The event journals of several nodes, compared under changes.
@Suite struct EventStreamTests {
    /// What all nodes must agree on.
    private struct Seen: Equatable {
        let position: EventPosition
        let time: Int64
        let revision: Revision
        let change: ClusterEvent.Change
    }

    /// Nine nodes: five vote, two stand by, and two are not in the Raft group.
    private final class Watched {
        let cluster: VirtualCluster
        var published: [Int: PublishedState] = [:]

        init(seed: UInt64, snapshotThreshold: UInt64 = 10_000) {
            var settings = EngineSettings.brisk
            settings.keepsEvents = true
            settings.snapshotThreshold = snapshotThreshold
            settings.snapshotTail = 5
            cluster = VirtualCluster.bootstrapped(9, seed: seed, settings: settings)
            #expect(cluster.convergeVoters(5, standbys: 2))
            cluster.onView = { [unowned self] view, node in
                if let known = published[node] { return known.publish(view, at: cluster.now) }
                published[node] = PublishedState(view: view)
                published[node]?.keepEvents { 0 }
            }
            // A quiet node publishes a view only about once a second.
            cluster.run(for: .seconds(2))
        }

        func journal(_ node: Int) -> EventJournal { published[node]!.events }

        func events(of node: Int, after number: UInt64?) -> [Seen]? {
            number.flatMap(journal(node).events(after:))?.filter(\.isOfLog).map {
                Seen(position: $0.position, time: $0.time, revision: $0.revision, change: $0.change)
            }
        }

        func events(of node: Int, resumingAt position: EventPosition) -> [Seen]? {
            events(of: node, after: journal(node).number(at: position))
        }

        func restart(_ node: Int) {
            cluster.kill(node)
            published[node] = nil
            cluster.start(node)
        }

        /// Each round has changes that undo each other, and an entry with two events.
        func change(rounds: Int) throws {
            for _ in 0..<rounds {
                let leader = try #require(cluster.leaders.first)
                let state = try #require(cluster.state(leader))
                let assignments = try [0, 16_383].map {
                    let slot = try #require(HashSlot($0))
                    return SlotAssignment(
                        shard: try #require(state.slots.owner(of: slot)),
                        slots: SlotSet([SlotRange(slot)]))
                }
                let slots = assignments[0].slots.union(assignments[1].slots)
                _ = cluster.call(leader, .propose(.unassignSlots(slots, from: nil)))
                _ = cluster.answer(leader, .propose(.assignSlots(assignments)))
            }
        }

        func isolate(_ node: Int) {
            for other in cluster.nodes.indices { cluster.cuts.insert([node, other]) }
        }

        func heal() {
            cluster.cuts = []
            #expect(cluster.run(for: .seconds(10)) { self.cluster.isAgreed })
        }
    }

    @Test func `all nodes have the same events, and each resumes after any of them`() throws {
        let watched = Watched(seed: 1)
        let cluster = watched.cluster
        let starts = cluster.nodes.indices.map { watched.journal($0).end.number }
        let leader = cluster.leaders[0]
        // These two get all entries in one batch, which as a whole changes no slot.
        watched.isolate(cluster.observers[0])
        watched.isolate(cluster.standbys[0])
        try watched.change(rounds: 3)
        cluster.kill(leader)
        #expect(cluster.run(for: .seconds(10)) { !cluster.leaders.isEmpty })
        try watched.change(rounds: 2)
        watched.restart(leader)
        watched.heal()

        let other = cluster.leaders[0]
        let all = try #require(watched.events(of: other, after: starts[other]))
        #expect(all.count == 5 * 4)
        #expect(Set(all.map(\.position.entry.term)).count == 2)
        for node in cluster.nodes.indices {
            if node != leader { #expect(watched.events(of: node, after: starts[node]) == all) }
            for (index, last) in all.enumerated() {
                let rest = watched.events(of: node, resumingAt: last.position)
                #expect(rest == Array(all[(index + 1)...]), "node \(node) after \(index)")
            }
        }
    }

    @Test func `a node outside the Raft group reports a spec as the leader does`() throws {
        let watched = Watched(seed: 1)
        let leader = watched.cluster.leaders[0]
        let observer = watched.cluster.observers[0]
        let position = try #require(watched.journal(leader).end.position)
        let spec = ClusterSpec(replicasPerShard: 0)
        _ = watched.cluster.answer(leader, .propose(.automate(.specify(spec))))
        watched.heal()
        let seen = watched.events(of: observer, resumingAt: position)
        let revision = watched.cluster.state(leader)?.automation.specRevision
        #expect(seen?.map(\.change) == [.specChanged(from: nil, to: revision)])
        #expect(seen == watched.events(of: leader, resumingAt: position))
    }

    @Test func `a node that gets a whole state has a gap, and goes on with the others`() throws {
        let watched = Watched(seed: 2, snapshotThreshold: 10)
        let leader = watched.cluster.leaders[0]
        let observer = watched.cluster.observers[0]
        let before = watched.journal(observer).end
        let position = try #require(before.position)
        watched.isolate(observer)
        try watched.change(rounds: 15)
        watched.heal()
        #expect(watched.events(of: observer, after: before.number) == nil)
        #expect(watched.events(of: observer, resumingAt: position) == nil)
        #expect(watched.events(of: leader, resumingAt: position)?.count == 15 * 4)

        let later = try #require(watched.journal(leader).end.position)
        try watched.change(rounds: 1)
        watched.heal()
        let rest = watched.events(of: observer, resumingAt: later)
        #expect(rest?.count == 4 && rest == watched.events(of: leader, resumingAt: later))
    }
}
