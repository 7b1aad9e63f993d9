// Every list comes in pages. A token holds the sort key of the last item, so items that come or go
// between two requests cause no gap and no repeat, and any node can send the next page.

import EmberCluster
import HTTPServer

/// The position of an item in its list. No two items of a list may have the same.
///
/// Keys are bytes in lexicographic order. The first 16 are stored as two numbers, padded with
/// zeros, so that a list of all slots needs no allocation for each key.
struct PageKey: Comparable, Sendable {
    /// The first of the numbers that it was made of.
    let number: UInt64
    private let second: UInt64
    private let rest: [UInt8]
    private let byteCount: Int

    init(_ text: String) { self.init(bytes: Array(text.utf8)) }

    init(_ number: UInt64) { self.init(number, 0, rest: [], byteCount: 8) }

    /// The first number counts most.
    init(_ first: UInt64, _ second: UInt64) { self.init(first, second, rest: [], byteCount: 16) }

    init(bytes: [UInt8]) {
        let padded = bytes + [UInt8](repeating: 0, count: 16)
        self.init(
            UInt64(bigEndianBytes: padded[..<8]), UInt64(bigEndianBytes: padded[8..<16]),
            rest: Array(bytes.dropFirst(16)), byteCount: bytes.count)
    }

    private init(_ number: UInt64, _ second: UInt64, rest: [UInt8], byteCount: Int) {
        self.number = number
        self.second = second
        self.rest = rest
        self.byteCount = byteCount
    }

    var bytes: [UInt8] {
        let head = [number, second].flatMap { withUnsafeBytes(of: $0.bigEndian, [UInt8].init) }
        return Array(head.prefix(byteCount)) + rest
    }

    static func < (left: PageKey, right: PageKey) -> Bool {
        if left.number != right.number { return left.number < right.number }
        if left.second != right.second { return left.second < right.second }
        if left.rest != right.rest { return left.rest.lexicographicallyPrecedes(right.rest) }
        return left.byteCount < right.byteCount
    }
}

struct Page<Item> {
    let items: [Item]
    /// Nil on the last page.
    let nextToken: String?
}

extension HTTPRequest {
    private static let pageSizeDefault = 100
    /// A page of so many operations is about a megabyte, as much as one reply should be.
    private static let pageSizeLimit = 1_000

    /// The query of a list, if it has no other parameters than these and those of pages.
    func listQuery(_ allowed: String...) throws(Problem) -> QueryParameters {
        try query(allowing: allowed + ["page_size", "page_token"])
    }

    /// The items that `page_size` and `page_token` ask for, in the order of their keys.
    func page<Item>(
        of items: some Sequence<Item>, descending: Bool = false, by key: (Item) -> PageKey
    ) throws(Problem) -> Page<Item> {
        let all = Array(items)
        let page = try page(ofKeys: all.map(key), descending: descending)
        return Page(items: page.items.map { all[$0] }, nextToken: page.nextToken)
    }

    /// The indices of the page. This is not generic, so that the program has only one copy.
    @inline(never)
    private func page(ofKeys keys: [PageKey], descending: Bool) throws(Problem) -> Page<Int> {
        let size = try pageSize
        let start = try pageStart
        func precedes(_ first: PageKey, _ second: PageKey) -> Bool {
            descending ? second < first : first < second
        }
        let rest = keys.indices.filter { index in start.map { precedes($0, keys[index]) } ?? true }
            .first(size + 1) { precedes(keys[$0], keys[$1]) }
        return Page(
            items: Array(rest.prefix(size)),
            nextToken: rest.count > size ? pageToken(keys[rest[size - 1]]) : nil)
    }

    // A list that is too long to sort uses the three steps below by itself.

    var pageSize: Int {
        get throws(Problem) {
            try QueryParameters(queryItems).integer("page_size", in: 1...Self.pageSizeLimit)
                ?? Self.pageSizeDefault
        }
    }

    /// The key in `page_token`; nil for the first page.
    var pageStart: PageKey? {
        get throws(Problem) {
            guard let token = QueryParameters(queryItems).bytes("page_token"), !token.isEmpty else {
                return nil
            }
            let digits = token.dropLast(8).compactMap { Hexadecimal.value($0) }
            let key = PageKey(
                bytes: stride(from: 1, to: digits.count, by: 2).map {
                    digits[$0 - 1] << 4 | digits[$0]
                })
            guard token.elementsEqual(pageToken(key).utf8) else {
                throw Problem(
                    parameter: "page_token",
                    "must be the next_page_token from a request with the same path and order")
            }
            return key
        }
    }

    /// The key in hexadecimal, and a digest that ties it to this list.
    func pageToken(_ key: PageKey) -> String {
        let order = QueryParameters(queryItems).bytes("order_by") ?? []
        let digits = key.bytes.flatMap { [Hexadecimal.digit($0 >> 4), Hexadecimal.digit($0 & 15)] }
        return String(decoding: digits, as: UTF8.self)
            + EntityTag.digest(Array(path.utf8) + order + key.bytes).hexadecimal
    }
}

extension [Int] {
    /// The first elements in this order. The others are not sorted, and most of them take only
    /// one comparison.
    func first(_ count: Int, by precedes: (Int, Int) -> Bool) -> [Int] {
        var best: [Int] = []
        for element in self {
            if best.count == count {
                guard let last = best.last, precedes(element, last) else { continue }
                best.removeLast()
            }
            best.insert(element, at: best.partitioningIndex { precedes(element, $0) })
        }
        return best
    }
}

extension Optional where Wrapped: Equatable {
    /// Whether this filter of a list lets the value pass. One that was not given lets all pass.
    func admits(_ value: Wrapped) -> Bool { self == nil || self == value }
}

extension String? {
    /// The same for names, which are compared byte by byte.
    func admits(name: String) -> Bool { self?.hasSameBytes(as: name) ?? true }
}
