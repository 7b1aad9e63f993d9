import EmberCluster

/// Decides when the keys are defragmented, how fast, and when free pages go back to the kernel.
struct DefragmentationPolicy {
    /// Fragmented bytes that the last pass could not reduce, because they are not among the keys.
    private var residue = 0
    private var fragmentedAtStart = 0
    /// The largest request or reply of the last second.
    private var transfer = (byteCount: 0, until: Instant.zero)
    /// The usage after its last change of a mebibyte, and the checks since then.
    private var steady = (usage: AllocatorUsage(), count: 0)

    /// Whether enough is fragmented for a pass: a twentieth of the memory, and at least 8 MiB.
    mutating func startsPass(_ usage: AllocatorUsage) -> Bool {
        residue = min(residue, usage.fragmented)
        fragmentedAtStart = usage.fragmented
        return usage.fragmented - residue > Self.tolerance(usage)
    }

    /// After a pass that found little to move, the next one waits for more fragmentation. Memory
    /// that was freed during the pass counts as more, because the pass may have come too early.
    mutating func finishPass(movedByteCount: Int, _ usage: AllocatorUsage) {
        let left = min(fragmentedAtStart, usage.fragmented)
        residue = movedByteCount < left / 16 ? left : 0
    }

    /// The pause after so much work. A pass takes a fifth of the time, and half of it when the
    /// fragmentation is three times what starts one.
    func pause(after work: Duration, _ usage: AllocatorUsage) -> Duration {
        usage.fragmented - residue > 3 * Self.tolerance(usage) ? work : work * 4
    }

    /// - Parameter byteCount: Of the largest request or reply since the last call.
    mutating func noteTransfer(of byteCount: Int, at now: Instant) {
        guard byteCount >= transfer.byteCount || now >= transfer.until else { return }
        transfer = (byteCount, now.advanced(by: .seconds(1)))
    }

    var hasRecentTransfer: Bool { transfer.byteCount > 0 }

    /// Whether free pages go back at once. Fewer stay for some seconds, because large requests use
    /// them again and would otherwise pay for page faults. While large values come and go, the
    /// buffers for one of them stay too.
    func purges(_ usage: AllocatorUsage) -> Bool {
        usage.dirty > max(32 << 20, usage.allocated / 32) + min(4 * transfer.byteCount, 256 << 20)
    }

    /// The time between two checks. A small process cannot waste much, and should be idle.
    static func checkInterval(_ usage: AllocatorUsage) -> Duration {
        usage.resident < 64 << 20 ? .seconds(1) : .milliseconds(100)
    }

    /// The pause after a check that has started no pass. A large process is idle too once its
    /// memory has stood still for ten checks.
    mutating func pause(afterCheckOf usage: AllocatorUsage) -> Duration {
        let change =
            abs(usage.allocated - steady.usage.allocated) + abs(usage.dirty - steady.usage.dirty)
        if change > 1 << 20 || hasRecentTransfer { steady = (usage, 0) } else { steady.count += 1 }
        return steady.count >= 10 ? .seconds(1) : Self.checkInterval(usage)
    }

    private static func tolerance(_ usage: AllocatorUsage) -> Int {
        max(8 << 20, usage.allocated / 20)
    }
}
