import CAllocator

/// The memory of the whole process as jemalloc sees it, in bytes.
package struct AllocatorUsage: Sendable {
    /// Blocks that are in use.
    package var allocated = 0
    /// Pages that hold such blocks.
    var active = 0
    /// Free pages that the kernel has not got back yet.
    var dirty = 0
    /// Active and dirty pages, and the allocator's own tables.
    var resident = 0

    /// The free blocks of active pages. Only a block of the same size class can use them.
    package var fragmented: Int { max(0, active - allocated) }

    /// Memory that the process has freed, and that the kernel still counts as used.
    package static var reusableByteCount: Int { current.dirty }

    /// Takes some tens of microseconds.
    static var current: AllocatorUsage {
        let usage = ember_allocator_usage()
        return AllocatorUsage(
            allocated: usage.allocated, active: usage.active, dirty: usage.dirty,
            resident: usage.resident)
    }

    /// The allocator's own report.
    static var report: String {
        var text = ""
        withUnsafeMutablePointer(to: &text) { text in
            ember_allocator_report(
                { $0.assumingMemoryBound(to: String.self).pointee += String(cString: $1) }, text)
        }
        return text
    }
}
