extension RandomAccessCollection where Index == Int {
    /// The first index at which the condition holds, or the end. O(log n).
    ///
    /// - Parameter holds: The condition. Once it is true for an element, it must be true for all
    ///   later elements.
    @inlinable @inline(__always)
    package func partitioningIndex(where holds: (Element) -> Bool) -> Int {
        var low = startIndex
        var high = endIndex
        while low < high {
            let middle = (low &+ high) &>> 1
            if holds(self[middle]) { high = middle } else { low = middle &+ 1 }
        }
        return low
    }
}
