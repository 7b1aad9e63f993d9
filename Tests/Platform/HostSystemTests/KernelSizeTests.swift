import HostSystem
import Testing

@Suite struct KernelSizeTests {
    private let limit = KernelSize.byteLimit

    @Test func `a size is exact up to the limit, and never negative`() {
        #expect(KernelSize.byteCount(3, of: 4_096) == 12_288)
        #expect(KernelSize.byteCount(limit - 1) == limit - 1)
        #expect(KernelSize.byteCount(Int.max - 4_095) == limit)
        #expect(KernelSize.byteCount(UInt64.max, of: .max) == limit)
        #expect(KernelSize.byteCount(-1, of: -1) == 0)
        #expect(KernelSize.byteCount(pages: .max) == limit)
        #expect(KernelSize.byteCount(pages: -1) == 0)
    }

    /// Amazon EFS has blocks of 1 MiB, and reports 2^63 bytes or one block less.
    @Test(arguments: [UInt(0x7FF_FFFF_FFFF), 0x800_0000_0000, UInt.max])
    func `a volume without a real limit has the largest size`(blocks: UInt) {
        let space = VolumeSpace(availableBlocks: blocks, totalBlocks: blocks, blockSize: 1 << 20)
        #expect(space?.available == limit && space?.total == limit)
    }

    @Test func `a volume without a size is unknown, and one without free blocks is full`() {
        #expect(VolumeSpace(availableBlocks: 0, totalBlocks: 0, blockSize: 512) == nil)
        #expect(VolumeSpace(availableBlocks: 5, totalBlocks: 9, blockSize: 0) == nil)
        #expect(VolumeSpace(of: -1) == nil)
        #expect(VolumeSpace(availableBlocks: 0, totalBlocks: 9, blockSize: 512)?.available == 0)
    }

    @Test func `no more is available than the volume has`() {
        let space = VolumeSpace(availableBlocks: .max, totalBlocks: 10, blockSize: 512)
        #expect(space?.available == 5_120 && space?.total == 5_120)
    }

    @Test func `the largest limit of descriptors is divided`() {
        let budget = DescriptorBudget(limit: .max, clients: .max, http: 256, archive: 12)
        #expect(budget.http == 256 && budget.clients > 1 << 62)
    }
}
