/// How far a node has loaded its keys from its disk.
///
/// Invariant: `0 <= loadedByteCount <= totalByteCount`.
package struct LoadProgress: Hashable, Sendable {
    package let loadedByteCount: Int
    /// The size of the append-only log; 0 until that is known. It grows if a part is read again.
    package let totalByteCount: Int
    /// The time since the load began.
    package let elapsedMilliseconds: Int

    package init(loadedByteCount: Int, totalByteCount: Int, elapsedMilliseconds: Int) {
        self.loadedByteCount = loadedByteCount
        self.totalByteCount = max(loadedByteCount, totalByteCount)
        self.elapsedMilliseconds = elapsedMilliseconds
    }

    /// The loaded share in hundredths of a percent, rounded down.
    package var basisPoints: Int {
        totalByteCount == 0 ? 0 : Int(Double(loadedByteCount) * 10_000 / Double(totalByteCount))
    }

    /// The time that the rest takes at the average speed so far; nil before the first byte.
    package var remainingSeconds: Int? {
        guard loadedByteCount > 0 else { return nil }
        let ratio = Double(totalByteCount - loadedByteCount) / Double(loadedByteCount)
        let seconds = (ratio * Double(elapsedMilliseconds) / 1_000).rounded(.up)
        return Int(min(seconds, Double(Int32.max)))
    }
}
