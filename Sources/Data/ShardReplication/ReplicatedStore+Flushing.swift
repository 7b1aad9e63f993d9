// How a running store starts and stops flushing before it acknowledges (see "The cluster decides
// about fsync" in KeyStorage/DESIGN.md).
//
// The last position in the files says whether their writer flushed first, and a failover after a
// power cut trusts it. So the files may say `true` only while acknowledgements wait for flushes.

@_spi(Mutants) package import EmberCluster

/// The flushes of a store's disk.
package protocol FlushControl {
    /// How many bytes of the append-only log's records (the journal) are flushed to disk.
    var flushed: UInt64 { get }
    /// Requests a flush of the journal. The data thread is woken when ``flushed`` has grown.
    func requestFlush(through byteCount: UInt64)
    /// Decides whether acknowledgements wait for flushes. It is in force when the call returns.
    func setFlushesFirst(_ flushesFirst: Bool)
}

/// Acknowledgements wait for flushes in all phases but `periodic`.
///
///     periodic, stopping → starting    flushes are wanted
///     starting → always                all earlier records are flushed; `true` is recorded
///     always, starting → stopping      flushes are not wanted; `false` is recorded
///     stopping → periodic              that record is flushed
enum FlushPhase: Hashable {
    case periodic
    /// Waits until so many bytes of the journal are flushed.
    case starting(UInt64)
    case always
    /// Waits for the flush of the record that ends at this byte; nil until there is such a record.
    case stopping(UInt64?)
}

/// The journal's record of this process. The next process uses it to find out whether records are
/// missing.
struct JournalSignature {
    /// Nil if that is not needed.
    var writer: JournalWriter?
    var phase: FlushPhase

    init(_ writer: JournalWriter? = nil) {
        self.writer = writer
        phase = writer?.flushesFirst == true ? .always : .periodic
    }
}

extension ReplicatedStore {
    /// The mode that all acknowledgements so far have kept. During a switch it is `everysec`.
    package var persistence: PersistenceMode {
        disk == nil ? .off : signature.phase == .always ? .always : .everysec
    }

    /// Whether ``continueFlushSwitch(on:)`` has work left.
    package var isSwitchingFlushes: Bool {
        switch signature.phase {
        case .starting, .stopping: true
        case .periodic, .always: false
        }
    }

    /// Begins to switch to this mode, unless the store is in it or on its way there. If flushes are
    /// wanted, acknowledgements wait for them from this call on.
    package func beginFlushSwitch(to flushesFirst: Bool, on disk: some FlushControl) {
        switch (signature.phase, flushesFirst) {
        case (.periodic, true), (.stopping, true):
            disk.setFlushesFirst(true)
            let end = journaled
            signature.phase = .starting(end)
            disk.requestFlush(through: end)
        case (.always, false), (.starting, false): signature.phase = .stopping(nil)
        case (.always, true), (.starting, true), (.periodic, false), (.stopping, false): break
        }
    }

    /// Takes the steps of a switch that are possible now. Call it whenever the disk has flushed.
    package func continueFlushSwitch(on disk: some FlushControl) {
        switch signature.phase {
        case .starting(let end):
            guard disk.flushed >= end, !areKeysBusy else { return }
            signature.writer?.flushesFirst = true
            signature.phase = .always
            // Without a history, the record that ends the next copy says it.
            if histories != nil { note(.position) }
        case .stopping(nil):
            // A record within a copy is void if the copy fails. The store would then go back to
            // files that still say `true`.
            guard histories != nil, !areKeysBusy else { return }
            signature.writer?.flushesFirst = false
            note(.position)
            let end = journaled
            signature.phase = .stopping(end)
            if Mutant.flushingStopsEarly.isPlanted { return stopFlushing(on: disk) }
            disk.requestFlush(through: end)
        case .stopping(let end?): if disk.flushed >= end { stopFlushing(on: disk) }
        case .periodic, .always: break
        }
    }

    private func stopFlushing(on disk: some FlushControl) {
        signature.phase = .periodic
        disk.setFlushesFirst(false)
    }

    /// The memory is emptied, so a stalled disk may drop the records that it has not written. One
    /// that says `false` must then be written again.
    func restartFlushSwitch() {
        if case .stopping = signature.phase { signature.phase = .stopping(nil) }
    }
}
