@testable import RESPAdapter
import Testing

struct MemoryWatchTests {
    /// The levels after each pair of used bytes and refusals so far, below a limit of 1,000 bytes.
    private func levels(_ steps: [(Int, UInt64)], limit: Int? = 1_000) -> [MemoryWatch.Level] {
        var watch = MemoryWatch()
        return steps.map { byteCount, refusalCount in
            watch.observe(byteCount: byteCount, limit: limit, refusalCount: refusalCount)
            return watch.level
        }
    }

    @Test func `a store is full from a refused write until it has more room`() {
        #expect(
            levels([(500, 0), (990, 0), (995, 1), (990, 1), (980, 1), (960, 1)])
                == [.roomy, .nearlyFull, .full, .full, .nearlyFull, .roomy])
    }

    @Test func `a store with room for smaller writes is full only while it refuses`() {
        #expect(
            levels([(920, 1), (920, 2), (920, 2), (920, 2)]) == [.full, .full, .full, .roomy])
    }

    @Test func `a store above its limit is full before any write`() {
        #expect(levels([(1_500, 0), (900, 0)]) == [.full, .roomy])
    }

    @Test func `a write that is too large, or a cache, makes no store full`() {
        #expect(levels([(500, 1), (950, 1)]) == [.roomy, .roomy])
        #expect(levels([(1_000, 1)], limit: nil) == [.roomy])
    }
}
