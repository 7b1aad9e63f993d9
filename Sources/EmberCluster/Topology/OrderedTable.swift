/// Records with a unique, ordered id, kept sorted by it.
///
/// Use it instead of a dictionary wherever the order of iteration is visible: in replies, in hashes
/// of the state, in the output of a state machine. Lookup O(log n); insertion O(n), which suits
/// tables of some thousands.
public struct OrderedTable<Element: Identifiable & Sendable>: Sendable
where Element.ID: Comparable & Sendable {
    /// The elements in ascending order of their ids, each id once.
    public private(set) var elements: [Element] = []

    /// An empty table.
    public init() {}

    /// Takes elements in any order. Of two with the same id, the later one stays.
    public init(_ elements: some Sequence<Element>) {
        for element in elements { self[element.id] = element }
    }

    /// The element with this id. Setting nil removes it, and any other new value must have this id.
    public subscript(id: Element.ID) -> Element? {
        get { element(withID: id) }
        set { set(newValue, forID: id) }
    }

    /// Adds the element, and removes those with the lowest ids beyond `limit`.
    mutating func insert(_ element: Element, keepingLast limit: Int) {
        self[element.id] = element
        elements.removeFirst(Swift.max(0, elements.count - limit))
    }

    /// Changes the element with this id in place, without copying it. Returns nil if there is no
    /// such element.
    @discardableResult
    public mutating func update<Result>(
        _ id: Element.ID, _ body: (inout Element) throws -> Result
    ) rethrows -> Result? {
        let position = lowerBound(of: id)
        guard position < elements.count, elements[position].id == id else { return nil }
        return try update(at: position, body)
    }

    /// Changes every element in its place.
    public mutating func updateAll(_ body: (inout Element) throws -> Void) rethrows {
        for position in elements.indices { try update(at: position, body) }
    }

    /// Removes the matching elements and keeps the order of the others. O(n).
    public mutating func removeAll(where isUnwanted: (Element) throws -> Bool) rethrows {
        try elements.removeAll(where: isUnwanted)
    }

    private mutating func update<Result>(
        at position: Int, _ body: (inout Element) throws -> Result
    ) rethrows -> Result {
        let id = elements[position].id
        defer {
            precondition(elements[position].id == id, "\(id) became \(elements[position].id)")
        }
        return try body(&elements[position])
    }

    private func element(withID id: Element.ID) -> Element? {
        let position = lowerBound(of: id)
        guard position < elements.count, elements[position].id == id else { return nil }
        return elements[position]
    }

    private mutating func set(_ element: Element?, forID id: Element.ID) {
        let position = lowerBound(of: id)
        let isPresent = position < elements.count && elements[position].id == id
        guard let element else {
            if isPresent { elements.remove(at: position) }
            return
        }
        precondition(element.id == id, "value \(element.id) set under id \(id)")
        if isPresent {
            elements[position] = element
        } else {
            elements.insert(element, at: position)
        }
    }

    private func lowerBound(of id: Element.ID) -> Int {
        elements.partitioningIndex { $0.id >= id }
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
    /// Always 0.
    public var startIndex: Int { elements.startIndex }
    /// The number of elements.
    public var endIndex: Int { elements.endIndex }
    /// The element with the `position`-th lowest id. O(1).
    public subscript(position: Int) -> Element { elements[position] }
}

extension OrderedTable: Equatable where Element: Equatable {}
extension OrderedTable: Hashable where Element: Hashable {}
