// A replica's acknowledgement waits for its flush. The thread that flushes sends it, which saves
// waking the data thread (see "Effects leave before replies" in ShardReplication/DESIGN.md). The
// data thread takes the link back before it changes the link's state or writes to it.

import EmberCluster
import Keyspace

/// The acknowledgements that a replica owes its primary once its disk has the writes.
struct DelegatedAcknowledgements: Sendable {
    private let outlet: any LinkOutlet
    private var progress: KeptProgress
    private let hasRoom: Bool
    private let persistence: PersistenceMode
    /// Whether the connection has taken all bytes, and takes more.
    private var isWritable = true
    /// The journal bytes that the last acknowledgement covers; nil if none was sent.
    private(set) var sentThrough: UInt64?

    init(
        _ progress: KeptProgress, hasRoom: Bool, persistence: PersistenceMode,
        through outlet: any LinkOutlet
    ) {
        self.progress = progress
        self.hasRoom = hasRoom
        self.persistence = persistence
        self.outlet = outlet
    }

    /// - Returns: False if the data thread has to go on.
    mutating func acknowledge(kept: UInt64) -> Bool {
        guard isWritable, !progress.isAllKept, progress.keep(through: kept) else {
            return isWritable
        }
        var bytes: [UInt8] = []
        bytes.add(progress.acknowledgement(hasRoom: hasRoom, persistence: persistence))
        sentThrough = kept
        isWritable = outlet.send(bytes)
        return isWritable
    }
}

extension BacklogAccess {
    /// Acknowledges the writes in so many bytes of the journal, which a replica has just flushed.
    ///
    /// - Returns: False if the data thread has to do that.
    package func acknowledge(flushed byteCount: UInt64) -> Bool {
        withFeeds { $0.acknowledgements?.acknowledge(kept: byteCount) ?? false }
    }
}

extension Replicator {
    /// Lets the thread that flushes send the acknowledgements that the primary waits for. Call it
    /// after ``diskHasMore(at:)``, when the link's output is written.
    ///
    /// - Parameter lend: Returns the link's outlet if its connection has taken all earlier bytes.
    package func delegateAcknowledgements(through lend: () -> (any LinkOutlet)?) {
        guard let progress = primary?.awaitedProgress, !isPaused, store.persistence == .always,
            let outlet = lend()
        else { return }
        let acknowledgements = DelegatedAcknowledgements(
            progress, hasRoom: store.hasRoom, persistence: store.persistence, through: outlet)
        primary?.isLent = true
        store.log.withFeeds { $0.acknowledgements = acknowledgements }
    }

    /// Takes the link to the primary back, and notes what was acknowledged meanwhile.
    func recallAcknowledgements() {
        guard primary?.isLent == true else { return }
        let sent = store.log.withFeeds { $0.acknowledgements.take()?.sentThrough }
        primary?.isLent = false
        if let sent { primary?.noteAcknowledged(through: sent) }
    }
}
