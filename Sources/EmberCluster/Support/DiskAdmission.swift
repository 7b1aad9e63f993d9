/// Says which writes a node accepts, given the free space on the disk that stores its keys (see
/// "What is on disk" in KeyStorage/DESIGN.md).
package struct DiskAdmission: RawRepresentable, Hashable, Sendable {
    /// All fields packed into one word, so that I/O threads can read them atomically: two limits in
    /// the high bits, and three flags in the low bits.
    package let rawValue: Int

    /// The disk has room, or the keys are in memory only.
    package static let unlimited = DiskAdmission(requestByteLimit: .max, admitsDeletions: true)
    /// The disk has refused data of writes that were already executed in memory, so no further
    /// write is accepted.
    package static let stalled = DiskAdmission(rawValue: 4)

    package init(rawValue: Int) { self.rawValue = rawValue }

    package init(
        requestByteLimit: Int, consumerByteLimit: Int = 0, admitsDeletions: Bool,
        isRewriting: Bool = false
    ) {
        precondition(requestByteLimit >= 0, "a limit of \(requestByteLimit) bytes")
        precondition(consumerByteLimit >= 0, "a limit of \(consumerByteLimit) bytes")
        let consumerBitCount = Int.bitWidth - consumerByteLimit.leadingZeroBitCount
        rawValue =
            min(requestByteLimit, .max >> 9) << 9 | consumerBitCount << 3 | (isRewriting ? 2 : 0)
            | (admitsDeletions ? 1 : 0)
    }

    /// Bytes of the largest write that fits; 0 if none does. It does not apply to deletions.
    package var requestByteLimit: Int { rawValue >> 9 }
    /// The limit in bytes for commands that consume from queues. It applies if it is larger than
    /// ``requestByteLimit``, and is rounded down to a power of two.
    package var consumerByteLimit: Int { 1 << (((rawValue >> 3) & 63) - 1) }
    package var admitsDeletions: Bool { rawValue & 1 != 0 }
    /// Whether a rewrite of the append-only log is about to free space. A write that does not fit
    /// waits for it.
    package var isRewriting: Bool { rawValue & 2 != 0 }
    package var isStalled: Bool { rawValue & 4 != 0 }

    /// Whether writes that add data get an error.
    package var refusesWrites: Bool { requestByteLimit == 0 && !isRewriting }
    /// Whether writes must wait until a rewrite of the append-only log has freed space.
    package var delaysWrites: Bool { requestByteLimit == 0 && isRewriting }
}
