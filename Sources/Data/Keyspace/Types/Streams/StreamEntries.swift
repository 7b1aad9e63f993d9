import RESPCodec

/// Which of the oldest entries `XADD` and `XTRIM` remove.
struct StreamTrim {
    enum Threshold {
        case maxLength(Int)
        case minID(StreamID)
    }

    var threshold: Threshold
    /// Removes only whole chunks.
    var isApproximate = false
    /// The largest number of entries that an approximate trim removes.
    var limit = Int.max
}

/// The entries of a stream in the order of their ids.
///
/// Only a stream without entries can have an empty chunk. Redis keeps such a node when `MINID` does
/// not reach a deleted entry in it, and adds the next entries to it.
struct StreamEntries {
    private typealias ChunkIndex = PagedList<StreamChunk>.Index

    private(set) var chunks = PagedList<StreamChunk>()
    private(set) var count = 0
    private var packedByteCount = 0
    /// The bytes that the shared names of the last chunk add to each `XADD` of a copy.
    private var namesByteCount = 0
    /// The mean of that number over the entries.
    private(set) var meanNamesByteCount = 0.0

    /// An array and the allocator add 48 bytes to a chunk.
    var byteCount: Int { chunks.byteCount + chunks.count * 48 + packedByteCount }

    /// See ``ValueObject/relocate(_:by:)``.
    mutating func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        chunks.relocate(piece, by: &relocation) { $0.relocate(by: &$1) }
    }

    // MARK: Reading

    var firstID: StreamID? { chunks.first?.read { $0.next()?.id } }

    var lastID: StreamID? { chunks.last?.read { $0.reduce(nil) { $1.id } } }

    /// - Returns: Whether the entry exists.
    @discardableResult
    func withEntry(_ id: StreamID, _ visit: (StreamEntry) -> Void) -> Bool {
        forEach(from: id, through: id, limit: 1) {
            visit($0)
            return true
        } == 1
    }

    func hasEntry(from start: StreamID) -> Bool {
        forEach(from: start, limit: 1) { _ in true } == 1
    }

    /// Visits up to `limit` entries, while `visit` returns true. The limit is at least 1.
    ///
    /// - Returns: The number of entries that were visited.
    @inline(__always) @discardableResult
    func forEach(
        from start: StreamID, through end: StreamID = .max, limit: Int,
        _ visit: (StreamEntry) -> Bool
    ) -> Int {
        var index = chunk(for: start) ?? chunks.startIndex
        var visited = 0
        var continues = true
        while continues, index != chunks.endIndex {
            if chunks[index].lastAddedID >= start {
                continues = chunks[index].read { reader in
                    for entry in reader where entry.id >= start {
                        guard entry.id <= end else { return false }
                        visited += 1
                        guard visit(entry), visited < limit else { return false }
                    }
                    return true
                }
            }
            index = chunks.index(after: index)
        }
        return visited
    }

    /// The same from the end to the start.
    @discardableResult
    func forEachReversed(
        from start: StreamID, through end: StreamID, limit: Int, _ visit: (StreamEntry) -> Bool
    ) -> Int {
        guard var index = chunk(for: end) else { return 0 }
        var visited = 0
        while true {
            let continues = chunks[index].readReversed(through: end) { entry in
                guard entry.id >= start else { return false }
                visited += 1
                return visit(entry) && visited < limit
            }
            guard continues, index != chunks.startIndex else { return visited }
            index = chunks.index(before: index)
        }
    }

    /// The only chunk that can have the id.
    private func chunk(for id: StreamID) -> ChunkIndex? {
        let next = chunks.partitioningIndex { $0.base > id }
        return next == chunks.startIndex ? nil : chunks.index(before: next)
    }

    // MARK: Adding

    /// Adds an entry behind all others. Its names and values are the arguments from `first` on.
    mutating func append(
        _ id: StreamID, _ frame: CommandFrame, from first: Int, limits: EncodingLimits
    ) {
        func strings(from start: Int, step: Int) -> some Sequence<UnsafeRawBufferPointer> {
            stride(from: start, to: frame.count, by: step).lazy.map { frame[$0] }
        }
        let size = strings(from: first, step: 1).reduce(0) { $0 + $1.count }
        if chunks.isEmpty || !chunks[lastChunk].accepts(id, byteCount: size, limits: limits) {
            if count == 0 { self = StreamEntries() }
            beginChunk(at: id, names: strings(from: first, step: 2))
        }
        let hasNames = !chunks[lastChunk].hasNames(strings(from: first, step: 2))
        let body = hasNames ? strings(from: first, step: 1) : strings(from: first + 1, step: 2)
        append(id, body: body, hasNames: hasNames)
    }

    /// An entry must be appended next. The id must be larger than those of all entries so far.
    mutating func beginChunk(at id: StreamID, names: some Sequence<UnsafeRawBufferPointer>) {
        var capacity = 0
        if !chunks.isEmpty {
            let last = lastChunk
            chunks[last].seal()
            // The chunks of a stream tend to have the same size.
            capacity = min(chunks[last].packedByteCount * 33 / 32, StreamChunk.byteLimit)
        }
        namesByteCount = names.reduce(0) { $0 + $1.count + 16 }
        let chunk = StreamChunk(base: id, names: names, capacity: capacity)
        packedByteCount += chunk.packedByteCount
        chunks.append(chunk)
    }

    /// See ``StreamChunk/append(_:body:hasNames:)``.
    mutating func append(
        _ id: StreamID, body: some Sequence<UnsafeRawBufferPointer>, hasNames: Bool
    ) {
        let last = lastChunk
        packedByteCount -= chunks[last].packedByteCount
        chunks[last].append(id, body: body, hasNames: hasNames)
        packedByteCount += chunks[last].packedByteCount
        count += 1
        meanNamesByteCount += (Double(namesByteCount) - meanNamesByteCount) / Double(count)
    }

    /// See ``StreamChunk/adoptSize(ofNode:entryCount:lastID:)``.
    mutating func adoptSize(ofNode byteCount: Int, entryCount: Int, lastID: StreamID) {
        let last = lastChunk
        chunks[last].adoptSize(ofNode: byteCount, entryCount: entryCount, lastID: lastID)
    }

    private var lastChunk: ChunkIndex { chunks.index(before: chunks.endIndex) }

    // MARK: Removing

    /// - Returns: Whether the entry existed.
    mutating func remove(_ id: StreamID) -> Bool {
        guard let index = chunk(for: id), let range = chunks[index].range(of: id) else {
            return false
        }
        if chunks[index].count == 1 {
            removeChunk(at: index)
        } else {
            remove(range, entryCount: 1, from: index)
        }
        return true
    }

    /// The first chunk must have so many entries.
    mutating func removeFirst(_ entryCount: Int) {
        let first = chunks.startIndex
        guard entryCount < chunks[first].count else { return removeChunk(at: first) }
        remove(chunks[first].range(ofFirst: entryCount), entryCount: entryCount, from: first)
    }

    /// - Returns: The number of removed entries.
    mutating func trim(_ trim: StreamTrim) -> Int {
        let before = count
        let first = chunks.startIndex
        var end = first
        while end != chunks.endIndex, isOldestChunk(at: end, below: trim.threshold),
            before - count + chunks[end].count <= trim.limit
        {
            count -= chunks[end].count
            packedByteCount -= chunks[end].packedByteCount
            end = chunks.index(after: end)
        }
        chunks.removeAll(before: end)
        guard !trim.isApproximate, count > 0 else { return before - count }
        let excess =
            switch trim.threshold {
            case .maxLength(let length): count - length
            case .minID(let id): chunks[first].count(before: id)
            }
        if excess == count {
            remove(chunks[first].range(ofFirst: excess), entryCount: excess, from: first)
        } else if excess > 0 {
            removeFirst(excess)
        }
        return before - count
    }

    private func isOldestChunk(at index: ChunkIndex, below threshold: StreamTrim.Threshold) -> Bool
    {
        switch threshold {
        case .maxLength(let length):
            count > length && count - chunks[index].count >= length
        case .minID(let id): chunks[index].lastAddedID < id
        }
    }

    private mutating func remove(_ range: Range<Int>, entryCount: Int, from index: ChunkIndex) {
        chunks[index].remove(range, entryCount: entryCount)
        count -= entryCount
        packedByteCount -= range.count
    }

    private mutating func removeChunk(at index: ChunkIndex) {
        let chunk = chunks.remove(at: index)
        count -= chunk.count
        packedByteCount -= chunk.packedByteCount
    }
}

extension StreamChunk {
    fileprivate func count(before id: StreamID) -> Int {
        read { reader in
            var count = 0
            while let entry = reader.next(), entry.id < id { count += 1 }
            return count
        }
    }

    /// - Returns: False as soon as `visit` returns false.
    fileprivate func readReversed(through end: StreamID, _ visit: (StreamEntry) -> Bool) -> Bool {
        read { reader in
            withUnsafeTemporaryAllocation(of: Int.self, capacity: count + 1) { offsets in
                var found = 0
                offsets[0] = reader.position
                while let entry = reader.next(), entry.id <= end {
                    found += 1
                    offsets[found] = reader.position
                }
                return offsets[..<found].reversed().allSatisfy { offset in
                    reader.position = offset
                    return visit(reader.next()!)
                }
            }
        }
    }
}
