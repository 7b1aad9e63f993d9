import ClusterEngine
import EmberCluster
import Synchronization
import Testing

@testable import DataPath

struct TopologyReadersTests {
    private func version(_ revision: Revision) -> TopologyVersion {
        TopologyVersion(
            cluster: ClusterID(high: 1, middle: 1, low: 1), revision: revision, hash: revision)
    }

    @Test func `without threads nobody uses an old topology`() {
        let readers = TopologyReaders(version(1), generation: 1)
        readers.published(version(2), as: 2)
        #expect(readers.oldest == version(2))
    }

    @Test func `the slowest thread decides which topology is in use`() {
        let readers = TopologyReaders(version(1), generation: 1)
        let wakes = Atomic<Int>(0)
        let notices = Atomic<Int>(0)
        readers.whenCaughtUp { notices.add(1, ordering: .relaxed) }
        let first = readers.add { wakes.add(1, ordering: .relaxed) }
        let second = readers.add { wakes.add(1, ordering: .relaxed) }
        for reader in [first, second] { readers.saw(1, by: reader) }
        readers.published(version(2), as: 2)
        readers.published(version(3), as: 3)
        #expect(wakes.load(ordering: .relaxed) == 4)
        readers.saw(3, by: first)
        #expect(readers.oldest == version(1))
        readers.saw(2, by: second)
        #expect(readers.oldest == version(2))
        #expect(notices.load(ordering: .relaxed) == 0)
        readers.saw(3, by: second)
        #expect(readers.oldest == version(3))
        #expect(notices.load(ordering: .relaxed) == 1)
    }

    @Test func `another routing of the same topology wakes nobody`() {
        let readers = TopologyReaders(version(1), generation: 1)
        let wakes = Atomic<Int>(0)
        let reader = readers.add { wakes.add(1, ordering: .relaxed) }
        readers.saw(1, by: reader)
        readers.published(version(1), as: 2)
        #expect(wakes.load(ordering: .relaxed) == 0)
        #expect(readers.oldest == version(1))
    }

    @Test func `a round ends when every thread has looked since it began`() {
        let readers = TopologyReaders(version(1), generation: 1)
        let ends = Atomic<Int>(0)
        readers.whenAllHaveRefreshed { ends.add(1, ordering: .relaxed) }
        #expect(ends.load(ordering: .relaxed) == 1)
        let first = readers.add {}
        let second = readers.add {}
        let early = readers.round
        readers.whenAllHaveRefreshed { ends.add(1, ordering: .relaxed) }
        // This look may have begun before the round.
        readers.acknowledge(by: first, in: early)
        readers.acknowledge(by: second, in: readers.round)
        #expect(ends.load(ordering: .relaxed) == 1)
        readers.acknowledge(by: first, in: readers.round)
        #expect(ends.load(ordering: .relaxed) == 2)
        readers.whenAllHaveRefreshed { ends.add(1, ordering: .relaxed) }
        readers.removeAll()
        #expect(ends.load(ordering: .relaxed) == 3)
    }
}
