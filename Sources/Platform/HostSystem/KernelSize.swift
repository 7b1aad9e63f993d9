// Sizes that the kernel reports enter the process here (see "Figures from outside" in
// Platform/DESIGN.md).

internal import Glibc

/// Bounds a size from the kernel, so that arithmetic on it cannot overflow.
package enum KernelSize {
    /// 64 PiB. No node uses that much, and a hundred such sizes still have a sum.
    package static let byteLimit = 1 << 56

    /// The bytes of so many blocks or pages, in `0...byteLimit`. A negative factor, by which
    /// `sysconf` reports an error, gives 0.
    package static func byteCount(_ count: some BinaryInteger, of unit: Int = 1) -> Int {
        guard count > 0, unit > 0 else { return 0 }
        let product = Int(clamping: count).multipliedReportingOverflow(by: unit)
        return product.overflow ? byteLimit : min(product.partialValue, byteLimit)
    }

    /// The bytes of so many pages of memory.
    package static func byteCount(pages: Int) -> Int {
        byteCount(pages, of: sysconf(Int32(_SC_PAGESIZE)))
    }
}

/// The bytes of a file system: `0 <= available <= total <= KernelSize.byteLimit`.
///
/// Network and FUSE file systems make their figures up. Amazon EFS reports 8 EiB.
package struct VolumeSpace: Hashable, Sendable {
    package let available: Int
    package let total: Int

    /// Nil if the file system reports no size, as FUSE does by default. It is not full then.
    package init?(availableBlocks: UInt, totalBlocks: UInt, blockSize: UInt) {
        let unit = Int(clamping: blockSize)
        total = KernelSize.byteCount(totalBlocks, of: unit)
        available = min(total, KernelSize.byteCount(availableBlocks, of: unit))
        if total == 0 { return nil }
    }

    /// Measures the file system of an open file; nil if its size is unknown.
    package init?(of descriptor: Int32) {
        var status = statvfs()
        guard fstatvfs(descriptor, &status) == 0 else { return nil }
        self.init(
            availableBlocks: status.f_bavail, totalBlocks: status.f_blocks,
            blockSize: status.f_frsize)
    }
}
