extension RandomAccessCollection where Index == Int {
    /// The first index at which the condition holds, or the end. O(log n).
    ///
    /// - Parameter holds: It must hold for all elements behind one for which it holds.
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
