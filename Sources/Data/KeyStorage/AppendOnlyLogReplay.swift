// Hands the records of a former process to the store while the scan reads them, so that the log is
// read once (see "A start reads the log once" in KeyStorage/DESIGN.md).
//
// Only the whole scan knows where the store begins and ends. So the replay assumes the usual case:
// the store begins with the last base or copy in the oldest segment, and a copy that begins later
// has no end. If the scan finds otherwise, the store is emptied and gets the right records.

import DurableLog
package import Keyspace
package import ShardReplication

/// The receiver of the records that make up a store.
package struct AppendOnlyLogSink {
    /// Gets the records in order. ``LinkEnd/roleChanged`` ends the recovery at once.
    let take: (StoreJournal.Kind, UnsafeRawBufferPointer) throws(LinkEnd) -> Void
    /// Called behind the last record of each file. What `take` has put off is done here, so that an
    /// error names the right file.
    let endFile: () throws(LinkEnd) -> Void
    /// Undoes all records so far, with their failures.
    let discard: () -> Void

    package init(
        take: @escaping (StoreJournal.Kind, UnsafeRawBufferPointer) throws(LinkEnd) -> Void,
        endFile: @escaping () throws(LinkEnd) -> Void = {}, discard: @escaping () -> Void
    ) {
        self.take = take
        self.endFile = endFile
        self.discard = discard
    }

    /// Has the calling thread execute the records in a store that is recovering.
    package init(_ store: ReplicatedStore<some PartitionAccess, some BacklogAccess>) {
        self.init(
            take: { kind, body throws(LinkEnd) in try store.recover(kind, body) },
            discard: store.beginRecovery)
    }

    /// For a caller that wants the log and not its keys.
    package static var ignoring: Self { Self(take: { _, _ in }, discard: {}) }
}

struct AppendOnlyLogReplay {
    private let sink: AppendOnlyLogSink
    /// The numbers of the records that the sink has got; nil before the first.
    private var taken: Range<UInt64>?
    /// Whether the sink gets the next record.
    private var isFollowing = false
    /// It counts only if the record that has failed turns out to be part of the store.
    private var failure: AppendOnlyLogError?

    init(into sink: AppendOnlyLogSink) { self.sink = sink }

    // MARK: During the scan

    /// Takes the next intact record.
    ///
    /// - Parameters:
    ///   - isOldest: Whether `file` is the oldest segment.
    ///   - start: The first record of the last whole base so far.
    mutating func follow(
        _ kind: StoreJournal.Kind, _ payload: UnsafeRawBufferPointer, at mark: AppendOnlyLogMark,
        in file: String, isOldest: Bool, start: UInt64
    ) throws(AppendOnlyLogError) {
        if mark.number == 1 || isOldest && (kind == .base || kind == .restart) {
            discard()
            taken = mark.number..<mark.number
            isFollowing = true
        } else if kind == .restart || start > taken?.lowerBound ?? 0 {
            isFollowing = false
        }
        guard isFollowing, failure == nil, let first = taken?.lowerBound else { return }
        taken = first..<(mark.number + 1)
        do throws(LinkEnd) {
            try sink.take(kind, payload)
        } catch {
            let located = AppendOnlyLogError(error, in: file, at: mark.offset)
            if case .roleChanged = error { throw located }
            failure = located
        }
    }

    /// The file has no intact record from `offset` on.
    mutating func endFile(_ file: String, at offset: Int) {
        guard failure == nil else { return }
        do throws(LinkEnd) {
            try sink.endFile()
        } catch {
            failure = AppendOnlyLogError(error, in: file, at: offset)
        }
    }

    private mutating func discard() {
        if taken != nil { sink.discard() }
        taken = nil
        failure = nil
    }

    // MARK: After the scan

    /// Makes sure that the sink has exactly the records of the store. The files must be repaired.
    mutating func finish(
        _ scan: AppendOnlyLogScan, on disk: some Disk, _ progress: AppendOnlyLogProgress
    ) throws(AppendOnlyLogError) {
        if let taken, taken.lowerBound == scan.bases.start.number {
            if let failure, taken.upperBound <= scan.nextNumber { throw failure }
            if taken.upperBound == scan.nextNumber { return }
        }
        discard()
        let start = scan.bases.start
        let first = scan.segment(of: start)
        progress.willRead(scan.position - start.position)
        for index in scan.segments.indices[first...] {
            var reader = try KeySegmentReader(scan.segments[index].name, on: disk)
            if index == first { reader.go(to: start.offset) }
            progress.didRead(reader.position - (index == first ? start.offset : 0))
            try replay(&reader, progress)
        }
    }

    private mutating func replay(
        _ reader: inout KeySegmentReader<some Disk>, _ progress: AppendOnlyLogProgress
    ) throws(AppendOnlyLogError) {
        let name = reader.name
        while !reader.isAtEnd {
            let offset = reader.position
            let isThere = try reader.next(isChecked: true) {
                record, payload throws(AppendOnlyLogError) in
                let kind = StoreJournal.Kind(rawValue: UInt8(truncatingIfNeeded: record.kind))!
                do throws(LinkEnd) {
                    try sink.take(kind, payload)
                } catch {
                    throw AppendOnlyLogError(error, in: name, at: offset)
                }
            }
            guard isThere else {
                throw .damaged(
                    file: name, offset: offset, why: "the file changed while it was being loaded")
            }
            progress.didRead(reader.position - offset)
        }
        endFile(name, at: reader.position)
        if let failure { throw failure }
    }
}

extension AppendOnlyLogError {
    fileprivate init(_ refusal: LinkEnd, in file: String, at offset: Int) {
        self = .contradictory(file: file, offset: offset, why: "\(refusal)")
    }
}
