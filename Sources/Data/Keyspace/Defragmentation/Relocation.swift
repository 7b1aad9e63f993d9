/// One step of defragmentation: it copies the blocks that the allocator wants elsewhere, until its
/// work is used up.
///
/// The store knows who refers to a block, and the allocator knows how full its slab is. No reply
/// and no effect depends on which blocks move.
package struct Relocation {
    /// Copying so many bytes takes about as long as one question to the allocator.
    private static let bytesPerWork = 512

    /// Blocks that have moved, and their bytes.
    package private(set) var movedCount = 0
    package private(set) var movedByteCount = 0
    /// Blocks that were left in their places.
    package private(set) var keptCount = 0
    private var remainingWork: Int
    private let shouldMove: (UnsafeRawPointer) -> Bool

    /// - Parameters:
    ///   - workLimit: The step ends after about so many blocks.
    ///   - shouldMove: Gets an address within the first 64 bytes of a block of `malloc`.
    package init(workLimit: Int, shouldMove: @escaping (UnsafeRawPointer) -> Bool) {
        remainingWork = workLimit
        self.shouldMove = shouldMove
    }

    var hasWorkLeft: Bool { remainingWork > 0 }

    /// Counts a step of a walk, which may find no block.
    mutating func advance() { remainingWork -= 1 }

    /// Whether the caller must move this block.
    mutating func selects(_ block: UnsafeRawPointer, byteCount: Int) -> Bool {
        remainingWork -= 1
        guard byteCount <= smallBlockByteLimit, shouldMove(block) else {
            keptCount += 1
            return false
        }
        remainingWork -= 1 + byteCount / Self.bytesPerWork
        movedCount += 1
        movedByteCount += byteCount
        return true
    }

    /// Whether the caller must replace this object, of about so many bytes, by a copy.
    mutating func selects(object: AnyObject, byteCount: Int = 64) -> Bool {
        selects(Unmanaged.passUnretained(object).toOpaque(), byteCount: byteCount)
    }

    /// Returns the block of ``allocateBlock(byteCount:)``, or frees it and returns its copy.
    mutating func relocated(
        _ block: UnsafeMutableRawPointer, byteCount: Int
    ) -> UnsafeMutableRawPointer {
        guard selects(block, byteCount: byteCount) else { return block }
        let copy = allocateBlock(byteCount: byteCount)
        copy.copyMemory(from: block, byteCount: byteCount)
        deallocateBlock(block)
        return copy
    }

    /// The array must not be a constant of the program, which is in no block.
    mutating func relocate<Element>(_ array: inout [Element]) {
        let isSelected = array.withUnsafeBytes {
            !$0.isEmpty && selects($0.baseAddress!, byteCount: $0.count)
        }
        if isSelected { array.shrinkToFit() }
    }
}
