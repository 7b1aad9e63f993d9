import DataPath

/// Notifies the I/O threads which of the replies that wait for replicas may now be sent to clients.
///
/// Confined to the data thread.
final class ReplyRelease {
    let effects: EffectProgress
    /// Identifies the control thread's latest order to hold back all replies that the data thread
    /// has seen. A release that was computed before a newer order is ignored.
    var hold = EffectProgress.Hold()

    init(_ effects: EffectProgress) { self.effects = effects }

    /// Whether replies still wait in an I/O thread.
    var areWaiting: Bool { effects.hasWaiting }

    /// Releases the replies up to `offset` for a handover, which waits until all replies have been
    /// sent. That is safe because the next primary will have those writes.
    func handOver(through offset: UInt64) { effects.handOver(through: offset) }

    /// The handover has succeeded or failed. Replies need the lease again.
    func endHandover() { effects.handOver(through: 0) }

    func apply(_ rule: ReplyRule) {
        switch rule {
        case .all: effects.release(through: EffectProgress.unlimited, after: hold)
        case .through(let offset): effects.release(through: offset, after: hold)
        case .reads(let offset): effects.releaseReads(abandoningAfter: offset, after: hold)
        }
    }
}
