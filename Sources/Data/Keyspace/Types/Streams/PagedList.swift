import EmberCluster

/// A list in pages of bounded size, which its user keeps sorted.
///
/// Copies share their pages. The first change of a copy duplicates the array of pages and one page.
///
/// Invariants: no page is empty, and a page uses at least a quarter of its memory.
struct PagedList<Element>: BidirectionalCollection, MutableCollection {
    /// An index is stale after an insertion or a removal.
    struct Index: Comparable {
        fileprivate var page: Int
        fileprivate var offset: Int

        static func < (left: Index, right: Index) -> Bool {
            (left.page, left.offset) < (right.page, right.offset)
        }
    }

    /// Elements in a page. A change moves up to a page, and a new page moves the array of pages.
    private static var pageLimit: Int { 256 }

    private var pages: [[Element]] = []
    private(set) var count = 0

    /// An estimate, without the memory that elements refer to.
    var byteCount: Int { count * MemoryLayout<Element>.stride * 9 / 8 + pages.count * 88 }

    var startIndex: Index { Index(page: 0, offset: 0) }
    var endIndex: Index { Index(page: pages.count, offset: 0) }

    func index(after index: Index) -> Index {
        index.offset + 1 < pages[index.page].count
            ? Index(page: index.page, offset: index.offset + 1)
            : Index(page: index.page + 1, offset: 0)
    }

    func index(before index: Index) -> Index {
        index.offset > 0
            ? Index(page: index.page, offset: index.offset - 1)
            : Index(page: index.page - 1, offset: pages[index.page - 1].count - 1)
    }

    subscript(index: Index) -> Element {
        _read { yield pages[index.page][index.offset] }
        _modify { yield &pages[index.page][index.offset] }
    }

    /// The first element for which the predicate holds, or the end. The predicate must also hold
    /// for all later elements.
    @inline(__always)
    func partitioningIndex(where holds: (Element) -> Bool) -> Index {
        // A queue grows at its end and shrinks at its start.
        guard count > 0, holds(self[index(before: endIndex)]) else { return endIndex }
        if holds(self[startIndex]) { return startIndex }
        let page = pages.partitioningIndex { holds($0[$0.count - 1]) }
        return Index(page: page, offset: pages[page].partitioningIndex(where: holds))
    }

    mutating func append(_ element: consuming Element) {
        if pages.isEmpty || pages[pages.count - 1].count == Self.pageLimit {
            pages.append([element])
        } else {
            pages[pages.count - 1].append(element)
        }
        count += 1
    }

    mutating func insert(_ element: consuming Element, at index: Index) {
        guard index != endIndex else { return append(element) }
        var index = index
        if pages[index.page].count == Self.pageLimit {
            let half = Self.pageLimit / 2
            pages.insert(Array(pages[index.page][half...]), at: index.page + 1)
            pages[index.page].removeLast(half)
            if index.offset > half {
                index = Index(page: index.page + 1, offset: index.offset - half)
            }
        }
        pages[index.page].insert(element, at: index.offset)
        count += 1
    }

    @discardableResult
    mutating func remove(at index: Index) -> Element {
        let element = pages[index.page].remove(at: index.offset)
        count -= 1
        compact(index.page)
        return element
    }

    /// Removes the elements in front of the index. Whole pages go without being copied.
    mutating func removeAll(before end: Index) {
        guard end != startIndex else { return }
        count -= pages[..<end.page].reduce(end.offset) { $0 + $1.count }
        pages.removeFirst(end.page)
        guard end.offset > 0 else { return }
        pages[0].removeFirst(end.offset)
        compact(0)
    }

    /// See ``ValueObject/relocate(_:by:)``. A piece is a page.
    ///
    /// - Parameter relocateElement: Moves the blocks that an element refers to.
    mutating func relocate(
        _ piece: Int, by relocation: inout Relocation,
        relocateElement: (inout Element, inout Relocation) -> Void = { _, _ in }
    ) -> Bool {
        guard piece < pages.count else { return false }
        if piece == 0 { relocation.relocate(&pages) }
        relocation.relocate(&pages[piece])
        for offset in pages[piece].indices { relocateElement(&pages[piece][offset], &relocation) }
        return piece + 1 < pages.count
    }

    private mutating func compact(_ page: Int) {
        let used = pages[page].count
        let half = Self.pageLimit / 2
        if used == 0 {
            pages.remove(at: page)
        } else if page > 0, pages[page - 1].count + used <= half {
            mergeWithNext(page - 1)
        } else if page + 1 < pages.count, used + pages[page + 1].count <= half {
            mergeWithNext(page)
        } else if used * 4 < pages[page].capacity {
            pages[page].shrinkToFit()
        }
    }

    private mutating func mergeWithNext(_ page: Int) {
        let next = pages.remove(at: page + 1)
        pages[page] += next
    }
}

extension Array {
    mutating func shrinkToFit() {
        self = withUnsafeBufferPointer { Array($0) }
    }
}
