import EmberCluster

/// The order of a large sorted set: a B+ tree whose nodes know how many members they hold.
///
/// Nodes are values over arrays. So a copy of the tree takes constant time, and a later write
/// copies only the nodes on its path. All leaves have the same depth, and no node is empty but the
/// root, which is always a branch.
///
/// A branch keeps the lowest score of each child, but no names. Where scores are equal, a search
/// reads the name from the child's first leaf. A member that is larger than a node has a leaf of
/// its own. So no write copies the name of another large member.
struct ScoreTree {
    private var root = Node(children: [])
    private var recordByteCount = 0

    init() {}

    /// Fills the leaves one by one and builds the branches above them, without any search.
    ///
    /// - Parameter members: In ascending order.
    init(ordered members: [ScoredMember]) {
        var level: [Node] = []
        var start = 0
        while start < members.count {
            var end = start + 1
            var byteCount = members[start].recordByteCount
            while end < members.count, byteCount + members[end].recordByteCount <= Node.byteLimit {
                byteCount += members[end].recordByteCount
                end += 1
            }
            level.append(Node(members[start..<end], byteCount: byteCount))
            recordByteCount += byteCount
            start = end
        }
        let width = Node.byteLimit / MemoryLayout<Node>.stride
        while level.count > width {
            level = stride(from: 0, to: level.count, by: width).map {
                Node(children: Array(level[$0...].prefix(width)))
            }
        }
        root = Node(children: level)
    }

    var count: Int { root.count }
    /// The tree must not be empty.
    var lowestScore: Double { root.firstScore }

    /// An estimate: branches, headers of arrays and spare room add about an eighth to the records.
    var byteCount: Int { recordByteCount + recordByteCount / 8 }

    /// The number of members in the first leaf.
    var firstLeafCount: Int {
        var node = root
        while let child = node.children.first { node = child }
        return node.count
    }

    /// The number of members in front of the bound.
    func rank(of bound: SortedSetBound) -> Int { count == 0 ? 0 : root.rank(of: bound) }

    /// Stops and returns false as soon as `body` does.
    func visit(_ ranks: Range<Int>, reversed: Bool, _ body: (ScoredMember) -> Bool) -> Bool {
        ranks.isEmpty
            || withUnsafePointer(to: root) { Node.visit($0, ranks, reversed: reversed, body) }
    }

    /// The member must not be in the tree.
    mutating func insert(_ member: ScoredMember) {
        let byteCount = member.recordByteCount
        recordByteCount += byteCount
        guard count > 0 else {
            root = Node(children: [Node(member)])
            return
        }
        root.insert(member, byteCount: byteCount)
        if root.byteCount > Node.byteLimit { root = Node(children: root.halves) }
    }

    /// The member must be in the tree, with this score.
    mutating func remove(_ member: ScoredMember) {
        recordByteCount -= member.recordByteCount
        root.remove(member)
        collapseRoot()
    }

    /// - Parameter body: Sees each member before it is removed.
    mutating func remove(_ ranks: Range<Int>, _ body: (ScoredMember) -> Void = { _ in }) {
        guard !ranks.isEmpty else { return }
        recordByteCount -= root.remove(ranks, body)
        collapseRoot()
    }

    /// See ``ValueObject/relocate(_:by:)``. A piece is the nodes that begin within 32 ranks.
    mutating func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        let ranks = (32 * piece..<32 * piece + 32).clamped(to: 0..<count)
        if !ranks.isEmpty { root.relocate(ranks, by: &relocation) }
        return ranks.upperBound < count
    }

    private mutating func collapseRoot() {
        while root.children.count == 1, !root.children[0].isLeaf { root = root.children[0] }
    }

    /// Returns the number of nodes on each level, from the leaves to the root.
    @discardableResult
    func checkInvariants() -> [Int] {
        var level = [root]
        var widths = [1]
        while level.contains(where: { !$0.children.isEmpty }) {
            for node in level {
                precondition(node.byteCount <= Node.byteLimit, "a branch of \(node.byteCount)")
                precondition(node.count == node.children.reduce(0) { $0 + $1.count }, "count")
                precondition(node.firstScore == node.children.first?.firstScore, "first score")
            }
            level = level.flatMap(\.children)
            widths.insert(level.count, at: 0)
        }
        for leaf in level where count > 0 {
            precondition(leaf.count == 1 || leaf.byteCount <= Node.byteLimit, "a large leaf")
            precondition(leaf.firstScore == leaf.read { $0.first.score }, "first score")
            precondition(leaf.read { $0.offsets(of: 0..<leaf.count) } == leaf.records.indices)
        }
        precondition(recordByteCount == level.reduce(0) { $0 + $1.records.count }, "bytes")
        return widths
    }
}

/// A leaf has records, a branch has children.
private struct Node {
    /// A node splits above this size, which is 64 children. Larger leaves take longer to search,
    /// and smaller ones need more memory for each member.
    static let byteLimit = 2_048
    /// Neighbours merge up to this size. The gap keeps a node from splitting and merging in turn.
    private static let mergedByteLimit = byteLimit * 3 / 4
    /// A leaf grows by this much more than it needs, and shrinks when it has thrice as much spare.
    private static let spareByteCount = 80

    private(set) var records: [UInt8] = []
    private(set) var children: [Node] = []
    /// Members in this subtree.
    private(set) var count: Int
    private(set) var firstScore: Double

    init(children: [Node]) {
        self.children = children
        count = children.reduce(0) { $0 + $1.count }
        firstScore = children.first?.firstScore ?? 0
    }

    init(_ member: ScoredMember) {
        self.init(CollectionOfOne(member), byteCount: member.recordByteCount)
    }

    /// A leaf with at least one member, whose records have so many bytes.
    init(_ members: some Collection<ScoredMember>, byteCount: Int) {
        records = Array(unsafeUninitializedCapacity: byteCount) { buffer, count in
            ScoreRecords.write(members, to: buffer.baseAddress!)
            count = byteCount
        }
        count = members.count
        firstScore = members[members.startIndex].score
    }

    private init(records: ArraySlice<UInt8>, count: Int) {
        self.records = Array(records)
        self.count = count
        firstScore = records.withUnsafeBytes { ScoreRecords($0).first.score }
    }

    var isLeaf: Bool { children.isEmpty }
    var byteCount: Int { records.count &+ children.count &* MemoryLayout<Node>.stride }

    var halves: [Node] {
        let middle = children.count / 2
        return [children[..<middle], children[middle...]].map { Node(children: Array($0)) }
    }

    @inline(__always)
    func read<Result>(_ body: (ScoreRecords) -> Result) -> Result {
        records.withUnsafeBytes { body(ScoreRecords($0)) }
    }

    // MARK: Searching

    /// A node that is read through this pointer is not copied, so no references are counted. The
    /// pointer is valid until the tree changes.
    @inline(__always)
    private func child(_ index: Int) -> UnsafePointer<Node> {
        children.withUnsafeBufferPointer { $0.baseAddress.unsafelyUnwrapped + index }
    }

    /// A leaf of a large set is seldom in the caches. The bytes are valid until the node changes.
    @inline(__always)
    private var prefetchedRecords: ScoreRecords {
        let bytes = read { $0.bytes }
        if let start = bytes.baseAddress {
            prefetchBytes(at: start, count: min(bytes.count, Self.byteLimit))
        }
        return ScoreRecords(bytes)
    }

    /// The bytes are valid until the node changes.
    @inline(__always)
    private var firstName: UnsafeRawBufferPointer {
        guard !isLeaf else { return read { $0.first.name } }
        var node = child(0)
        while !node.pointee.isLeaf { node = node.pointee.child(0) }
        return node.pointee.read { $0.first.name }
    }

    /// The last child that begins in front of the bound, or else the first one.
    @inline(__always)
    private func child(at bound: SortedSetBound) -> Int {
        children.withUnsafeBufferPointer { children in
            let last = children.count &- 1
            let distance = (0..<last).partitioningIndex { distance in
                let index = last &- distance
                return bound.isBehind(
                    score: children[index].firstScore, name: children[index].firstName)
            }
            return last &- distance
        }
    }

    /// The child that holds a rank, and the rank of its first member.
    @inline(__always)
    private func child(atRank rank: Int) -> (index: Int, start: Int) {
        var index = 0
        var start = 0
        while start &+ children[index].count <= rank {
            start &+= children[index].count
            index &+= 1
        }
        return (index, start)
    }

    /// Those of the ranks that a child holds, counted from its first member.
    @inline(__always)
    private func part(of ranks: Range<Int>, in index: Int, start: Int) -> Range<Int> {
        max(ranks.lowerBound - start, 0)..<min(ranks.upperBound - start, children[index].count)
    }

    func rank(of bound: SortedSetBound) -> Int {
        withUnsafePointer(to: self) { root in
            var node = root
            var rank = 0
            while !node.pointee.isLeaf {
                let index = node.pointee.child(at: bound)
                for earlier in 0..<index { rank &+= node.pointee.child(earlier).pointee.count }
                node = node.pointee.child(index)
            }
            return rank &+ node.pointee.prefetchedRecords.position(of: bound).rank
        }
    }

    static func visit(
        _ node: UnsafePointer<Node>, _ ranks: Range<Int>, reversed: Bool,
        _ body: (ScoredMember) -> Bool
    ) -> Bool {
        guard !node.pointee.isLeaf else {
            return node.pointee.prefetchedRecords.visit(ranks, reversed: reversed, body)
        }
        var (index, start) = node.pointee.child(
            atRank: reversed ? ranks.upperBound - 1 : ranks.lowerBound)
        while visit(
            node.pointee.child(index), node.pointee.part(of: ranks, in: index, start: start),
            reversed: reversed, body)
        {
            if reversed {
                guard start > ranks.lowerBound else { return true }
                index -= 1
                start -= node.pointee.child(index).pointee.count
            } else {
                start += node.pointee.child(index).pointee.count
                index += 1
                guard start < ranks.upperBound else { return true }
            }
        }
        return false
    }

    /// Moves the arrays of the nodes whose first member has one of these ranks.
    mutating func relocate(_ ranks: Range<Int>, by relocation: inout Relocation) {
        if ranks.lowerBound == 0 {
            relocation.relocate(&records)
            relocation.relocate(&children)
        }
        guard !isLeaf else { return }
        var (index, start) = child(atRank: ranks.lowerBound)
        while start < ranks.upperBound {
            let part = part(of: ranks, in: index, start: start)
            children[index].relocate(part, by: &relocation)
            start += children[index].count
            index += 1
        }
    }

    // MARK: Inserting

    /// A leaf must have room for the record. A branch may become too large; its parent splits it.
    mutating func insert(_ member: ScoredMember, byteCount: Int) {
        count += 1
        firstScore = min(firstScore, member.score)
        guard !isLeaf else { return insertRecord(of: member, byteCount: byteCount) }
        let index = child(at: .before(member))
        if children[index].isLeaf, children[index].byteCount + byteCount > Self.byteLimit {
            return splitLeaf(index, around: member)
        }
        children[index].insert(member, byteCount: byteCount)
        if children[index].byteCount > Self.byteLimit {
            children.replaceSubrange(index...index, with: children[index].halves)
        }
    }

    private mutating func insertRecord(of member: ScoredMember, byteCount: Int) {
        let offset = prefetchedRecords.position(of: .before(member)).offset
        if records.count + byteCount > records.capacity {
            records.reserveCapacity(records.count + byteCount + Self.spareByteCount)
        }
        records.insert(contentsOf: repeatElement(0, count: byteCount), at: offset)
        records.withUnsafeMutableBytes { member.writeRecord(to: $0.baseAddress! + offset) }
    }

    /// Splits a full leaf where the member belongs, so that ascending inserts leave full leaves.
    private mutating func splitLeaf(_ index: Int, around member: ScoredMember) {
        let leaf = children[index]
        let (rank, offset) = leaf.prefetchedRecords.position(of: .before(member))
        let parts =
            switch rank {
            case 0: [Node(member), leaf]
            case leaf.count: [leaf, Node(member)]
            default:
                [
                    Node(records: leaf.records[..<offset], count: rank), Node(member),
                    Node(records: leaf.records[offset...], count: leaf.count - rank),
                ]
            }
        children.replaceSubrange(index...index, with: parts)
        mergeNeighbours(of: index..<index + parts.count)
    }

    // MARK: Removing

    mutating func remove(_ member: ScoredMember) {
        guard !isLeaf else {
            let offset = prefetchedRecords.position(of: .before(member)).offset
            return removeRecords(offset..<offset + member.recordByteCount, count: 1)
        }
        let index = child(at: .behind(member))
        children[index].remove(member)
        count -= 1
        repair(index..<index + 1)
    }

    /// Returns the bytes of the records that it removed.
    mutating func remove(_ ranks: Range<Int>, _ body: (ScoredMember) -> Void) -> Int {
        guard !isLeaf else {
            let offsets = read { $0.offsets(of: ranks, body) }
            removeRecords(offsets, count: ranks.count)
            return offsets.count
        }
        var (index, start) = child(atRank: ranks.lowerBound)
        let first = index
        var byteCount = 0
        while start < ranks.upperBound {
            let part = part(of: ranks, in: index, start: start)
            start += children[index].count
            byteCount += children[index].remove(part, body)
            index += 1
        }
        count -= ranks.count
        repair(first..<index)
        return byteCount
    }

    private mutating func removeRecords(_ offsets: Range<Int>, count removed: Int) {
        count -= removed
        guard count > 0 else {
            records = []
            return
        }
        records.removeSubrange(offsets)
        if records.capacity - records.count > 3 * Self.spareByteCount { records.shrinkToFit() }
        firstScore = read { $0.first.score }
    }

    /// Drops the children that became empty, and merges those that became small.
    private mutating func repair(_ changed: Range<Int>) {
        let hasSmallChild = changed.contains { children[$0].byteCount < Self.byteLimit / 2 }
        if hasSmallChild {
            for index in changed.reversed() where children[index].count == 0 {
                children.remove(at: index)
            }
            mergeNeighbours(of: changed)
        }
        if count > 0 { firstScore = children[0].firstScore }
    }

    private mutating func mergeNeighbours(of changed: Range<Int>) {
        let last = min(changed.upperBound, children.count - 1)
        for right in stride(from: last, through: max(changed.lowerBound, 1), by: -1)
        where children[right - 1].byteCount + children[right].byteCount <= Self.mergedByteLimit {
            let node = children.remove(at: right)
            children[right - 1].append(node)
        }
    }

    private mutating func append(_ node: Node) {
        count += node.count
        guard isLeaf else {
            children += node.children
            return
        }
        records.reserveCapacity(records.count + node.records.count)
        records += node.records
    }
}
