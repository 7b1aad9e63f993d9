/// A first-in, first-out queue. Both operations take amortised constant time.
struct FIFOQueue<Element: Sendable>: Sendable {
    private var elements: [Element?] = []
    private var start = 0

    var isEmpty: Bool { count == 0 }
    var count: Int { elements.count - start }

    var first: Element? { isEmpty ? nil : elements[start] }

    mutating func append(_ element: Element) { elements.append(element) }

    mutating func popFirst() -> Element? {
        guard start < elements.count else { return nil }
        let element = elements[start].take()
        start += 1
        if start == elements.count {
            elements.removeAll(keepingCapacity: true)
            start = 0
        } else if start > 4_096, start > elements.count / 2 {
            elements.removeFirst(start)
            start = 0
        }
        return element
    }
}
