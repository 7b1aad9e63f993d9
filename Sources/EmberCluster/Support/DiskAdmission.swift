/// The writes that a node's key disk has room for (DESIGN D15).
package struct DiskAdmission: RawRepresentable, Hashable, Sendable {
    /// One word, so that I/O threads read it atomically: the limit above three flags.
    package let rawValue: Int

    /// The disk has room, or the keys are in memory only.
    package static let unlimited = DiskAdmission(requestByteLimit: .max, admitsDeletions: true)
    /// The kernel has refused effects of writes that are executed.
    package static let stalled = DiskAdmission(rawValue: 4)

    package init(rawValue: Int) { self.rawValue = rawValue }

    package init(requestByteLimit: Int, admitsDeletions: Bool, isRewriting: Bool = false) {
        precondition(requestByteLimit >= 0, "a limit of \(requestByteLimit) bytes")
        rawValue =
            min(requestByteLimit, .max >> 3) << 3 | (isRewriting ? 2 : 0)
            | (admitsDeletions ? 1 : 0)
    }

    /// Bytes of the largest write that fits; 0 if none does. It does not apply to deletions.
    package var requestByteLimit: Int { rawValue >> 3 }
    package var admitsDeletions: Bool { rawValue & 1 != 0 }
    /// Whether a rewrite of the log is about to free space. A write that does not fit waits for it.
    package var isRewriting: Bool { rawValue & 2 != 0 }
    package var isStalled: Bool { rawValue & 4 != 0 }

    /// Whether all writes but deletions get an error.
    package var refusesWrites: Bool { requestByteLimit == 0 && !isRewriting }
    /// Whether all writes but deletions wait for a rewrite.
    package var delaysWrites: Bool { requestByteLimit == 0 && isRewriting }
}
