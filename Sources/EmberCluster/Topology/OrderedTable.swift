/// Records with a unique, ordered id, kept sorted by it.
///
/// Use it instead of a dictionary wherever the order of iteration is visible: in replies, in hashes
/// of the state, in the output of a state machine. A lookup is O(log n).
///
/// The records are stored in pages, which the copies of a table share. So a change copies one page
/// and the list of pages, and ``changes(since:)`` skips the pages that both tables share.
public struct OrderedTable<Element: Identifiable & Sendable>: Sendable
where Element.ID: Comparable & Sendable {
    @usableFromInline
    struct Page: Sendable {
        /// Never empty.
        var elements: [Element]
        /// The id of the last element, so that a search reads only the page that it ends in.
        var lastID: Element.ID
        /// The number of elements in all earlier pages.
        var start: Int
    }

    /// The most elements in a page. Higher: a change copies more elements. Lower: it copies a
    /// longer list of pages. Both cost about the same in a table of 2,000 elements.
    static var pageLimit: Int { 64 }

    private(set) var pages: [Page] = []

    /// An empty table.
    public init() {}

    /// Takes elements in any order. Of two with the same id, the later one stays.
    public init(_ elements: some Sequence<Element>) {
        for element in elements { store(element) }
    }

    /// The elements in ascending order of their ids, each id once. It copies a large table, so
    /// prefer to iterate over the table itself.
    public var elements: [Element] {
        pages.count == 1 ? pages[0].elements : pages.flatMap { $0.elements }
    }

    /// The element with this id. Setting nil removes it, and any other new value must have this id.
    public subscript(id: Element.ID) -> Element? {
        get { element(withID: id) }
        set { set(newValue, forID: id) }
    }

    /// Adds the element, and removes those with the lowest ids beyond `limit`.
    mutating func insert(_ element: Element, keepingLast limit: Int) {
        store(element)
        while count > limit { remove(at: 0, inPage: 0) }
    }

    /// Changes the element with this id in place, without copying it. Returns nil if there is no
    /// such element.
    @discardableResult
    public mutating func update<Result>(
        _ id: Element.ID, _ body: (inout Element) throws -> Result
    ) rethrows -> Result? {
        guard let (page, offset) = location(of: id) else { return nil }
        return try update(at: offset, inPage: page, body)
    }

    /// Changes every element in its place.
    public mutating func updateAll(_ body: (inout Element) throws -> Void) rethrows {
        for page in pages.indices {
            for offset in pages[page].elements.indices {
                try update(at: offset, inPage: page, body)
            }
        }
    }

    /// Removes the matching elements and keeps the order of the others. It tests every element,
    /// and copies only the pages that lose one.
    public mutating func removeAll(where isUnwanted: (Element) throws -> Bool) rethrows {
        var unwanted: [Element.ID] = []
        for element in self where try isUnwanted(element) { unwanted.append(element.id) }
        for id in unwanted.reversed() { set(nil, forID: id) }
    }

    // MARK: Pages

    private mutating func update<Result>(
        at offset: Int, inPage page: Int, _ body: (inout Element) throws -> Result
    ) rethrows -> Result {
        let id = pages[page].elements[offset].id
        defer { precondition(pages[page].elements[offset].id == id, "\(id) got another id") }
        return try body(&pages[page].elements[offset])
    }

    private func element(withID id: Element.ID) -> Element? {
        guard let (page, offset) = location(of: id) else { return nil }
        return pages[page].elements[offset]
    }

    private mutating func set(_ element: Element?, forID id: Element.ID) {
        if let element {
            precondition(element.id == id, "value \(element.id) set under id \(id)")
            store(element)
        } else if let (page, offset) = location(of: id) {
            remove(at: offset, inPage: page)
        }
    }

    private func location(of id: Element.ID) -> (page: Int, offset: Int)? {
        guard let (page, offset) = lowerBound(of: id), pages[page].elements[offset].id == id else {
            return nil
        }
        return (page, offset)
    }

    /// The location of the first element with this id or a higher one.
    private func lowerBound(of id: Element.ID) -> (page: Int, offset: Int)? {
        let page = pages.partitioningIndex { $0.lastID >= id }
        guard page < pages.count else { return nil }
        return (page, pages[page].elements.partitioningIndex { $0.id >= id })
    }

    private mutating func store(_ element: Element) {
        guard let (page, offset) = lowerBound(of: element.id) else { return append(element) }
        if pages[page].elements[offset].id == element.id {
            pages[page].elements[offset] = element
            return
        }
        pages[page].elements.insert(element, at: offset)
        for later in page + 1..<pages.count { pages[later].start += 1 }
        if pages[page].elements.count > Self.pageLimit { split(page) }
    }

    /// Adds an element whose id is higher than all others.
    private mutating func append(_ element: Element) {
        let last = pages.count - 1
        if last >= 0, pages[last].elements.count < Self.pageLimit {
            pages[last].elements.append(element)
            pages[last].lastID = element.id
        } else {
            pages.append(Page(elements: [element], lastID: element.id, start: count))
        }
    }

    private mutating func split(_ page: Int) {
        let whole = pages[page]
        let half = whole.elements.count / 2
        pages[page].elements = Array(whole.elements[half...])
        pages[page].start += half
        let front = Array(whole.elements[..<half])
        pages.insert(
            Page(elements: front, lastID: front[half - 1].id, start: whole.start), at: page)
    }

    private mutating func remove(at offset: Int, inPage page: Int) {
        pages[page].elements.remove(at: offset)
        for later in page + 1..<pages.count { pages[later].start -= 1 }
        if let last = pages[page].elements.last?.id {
            pages[page].lastID = last
        } else {
            pages.remove(at: page)
        }
    }
}

extension OrderedTable where Element.ID == String {
    /// The element with this name. Names are ASCII, and only a string with exactly the same bytes
    /// matches.
    public subscript(id: String) -> Element? {
        get { element(withID: id).flatMap { $0.id.hasSameBytes(as: id) ? $0 : nil } }
        set { if newValue != nil || self[id] != nil { set(newValue, forID: id) } }
    }
}

extension String {
    /// Whether the strings have the same bytes. Use it for names, because `==` treats Unicode
    /// equivalents as equal, such as the Kelvin sign and `K`.
    package func hasSameBytes(as other: String) -> Bool {
        var left = self
        var right = other
        return left.withUTF8 { left in right.withUTF8 { left.elementsEqual($0) } }
    }
}

extension OrderedTable: RandomAccessCollection {
    /// Walks the elements in ascending order of their ids.
    public struct Iterator: IteratorProtocol {
        let pages: [Page]
        var page = 0
        var offset = 0

        /// The element with the next higher id; nil after the last.
        public mutating func next() -> Element? {
            guard page < pages.count else { return nil }
            defer { advance() }
            return pages[page].elements[offset]
        }

        mutating func advance() {
            offset += 1
            guard offset == pages[page].elements.count else { return }
            page += 1
            offset = 0
        }
    }

    /// Always 0.
    public var startIndex: Int { 0 }
    /// The number of elements.
    public var endIndex: Int {
        pages.isEmpty ? 0 : pages[pages.count - 1].start + pages[pages.count - 1].elements.count
    }

    /// The element with the `position`-th lowest id. It searches the list of pages.
    public subscript(position: Int) -> Element {
        let page = pages.partitioningIndex { $0.start > position } - 1
        return pages[page].elements[position - pages[page].start]
    }

    /// The matching element with the lowest id. Unlike a loop over the table, it reads the elements
    /// in their places.
    public func first(where isWanted: (Element) throws -> Bool) rethrows -> Element? {
        for page in pages {
            let offset = try page.elements.withUnsafeBufferPointer { elements in
                try elements.indices.first { try isWanted(elements[$0]) }
            }
            if let offset { return page.elements[offset] }
        }
        return nil
    }

    /// An iterator at the lowest id.
    public func makeIterator() -> Iterator { Iterator(pages: pages) }
}
