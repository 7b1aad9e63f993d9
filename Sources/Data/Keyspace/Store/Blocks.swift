import CMalloc

/// Blocks up to this size share their pages with others, in the slabs of jemalloc.
var smallBlockByteLimit: Int { 14 << 10 }

/// Allocates memory for keys and values. A block is aligned to at least 8 bytes.
///
/// A large block begins with a page. jemalloc would give it a random offset, and so one more page.
@inline(__always)
func allocateBlock(byteCount: Int) -> UnsafeMutableRawPointer {
    let block =
        byteCount <= smallBlockByteLimit
        ? ember_malloc(byteCount) : ember_malloc_aligned(4_096, byteCount)
    guard let block else { fatalError("out of memory") }
    return block
}

/// Frees a block of ``allocateBlock(byteCount:)``.
@inline(__always)
func deallocateBlock(_ block: UnsafeMutableRawPointer?) { ember_free(block) }

/// Asks the processor for these bytes, so that it waits for all their cache lines together. A walk
/// over records waits for one line after the other. The bytes need not exist.
@inline(__always)
func prefetchBytes(at start: UnsafeRawPointer, count: Int) {
    var offset = 0
    while offset < count {
        ember_prefetch(start + offset)
        offset &+= 64
    }
    ember_prefetch(start + (count &- 1))
}

/// The size of the block that jemalloc hands out for a request: a multiple of 16 bytes, and from
/// 128 bytes to 64 KiB one of four sizes for each power of two.
@inline(__always)
func allocationSize(for byteCount: Int) -> Int {
    let hasClass = byteCount > 128 && byteCount <= 64 << 10
    let step = hasClass ? 1 &<< (61 &- (byteCount &- 1).leadingZeroBitCount) : 16
    return (byteCount &+ step &- 1) & (0 &- step)
}
