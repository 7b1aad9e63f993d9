import CMalloc

/// Allocates memory for keys and values. A block is aligned to at least 8 bytes.
///
/// Swift's `allocate` asks for an alignment. mimalloc then adds 15 bytes, so a block that fills its
/// size class gets the next one, which is a quarter larger.
@inline(__always)
func allocateBlock(byteCount: Int) -> UnsafeMutableRawPointer {
    guard let block = ember_malloc(byteCount) else { fatalError("out of memory") }
    return block
}

/// Frees a block of ``allocateBlock(byteCount:)``.
@inline(__always)
func deallocateBlock(_ block: UnsafeMutableRawPointer?) { ember_free(block) }

/// The size of the block that mimalloc hands out for a request: a multiple of 16 bytes, and from
/// 128 bytes to 64 KiB one of four sizes for each power of two.
@inline(__always)
func allocationSize(for byteCount: Int) -> Int {
    let hasClass = byteCount > 128 && byteCount <= 64 << 10
    let step = hasClass ? 1 &<< (61 &- (byteCount &- 1).leadingZeroBitCount) : 16
    return (byteCount &+ step &- 1) & (0 &- step)
}
