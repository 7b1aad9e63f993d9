// The answer to `CHANGEDKEYS`: the keys that the stream has changed behind a position (see
// "One copier, in both directions" in KeyImport/DESIGN.md).
//
// It runs on the thread of the client, and keeps nothing between two requests. It takes the lock of
// the backlog once for each block, and parses without it.

import EmberCluster
package import Keyspace

/// Identifies the stream in a primary's backlog.
struct PrimaryStreamIdentity: Hashable, Sendable {
    let histories: HistoryChain
    /// How often this store has stopped recording its writes in the replication stream. The offset
    /// stands still meanwhile, so only this count shows that a client's position has missed writes.
    let gapCount: Int
    /// Damaged files may have lost writes of the primaries elected before this revision; 0 without
    /// damage.
    let cutBefore: Revision
}

/// A position in the replication stream, as `CHANGEDKEYS` gives it to clients. Its text form is a
/// list of numbers separated by hyphens.
private struct ChangePosition {
    let history: History
    let gapCount: Int
    let cursor: ChangeCursor

    var text: String {
        let counts = [
            gapCount, cursor.bytesLeft, (cursor.database?.index ?? -1) + 1, cursor.argumentsLeft,
            cursor.keys.next, cursor.keys.last, cursor.keys.step,
        ]
        let numbers =
            [history.since, history.boot.rawValue, cursor.offset] + counts.map(UInt64.init)
        return numbers.map(String.init).joined(separator: "-")
    }

    /// Whether a client can continue reading `stream` from this position. It cannot if a failover
    /// has discarded writes before the position, or if later writes were not recorded.
    func isPart(of stream: PrimaryStreamIdentity) -> Bool {
        guard history != stream.histories.current else { return gapCount == stream.gapCount }
        return stream.histories.commonEnd(with: history).map { cursor.offset <= $0 } ?? false
    }
}

extension ChangePosition {
    init(_ cursor: ChangeCursor, of stream: PrimaryStreamIdentity) {
        self.init(history: stream.histories.current, gapCount: stream.gapCount, cursor: cursor)
    }

    init?(_ text: String, in shard: ShardID) {
        let numbers = text.split(separator: "-", maxSplits: 10).compactMap { UInt64($0) }
        let counts = numbers.dropFirst(3).compactMap { Int(exactly: $0) }
        guard numbers.count == 10, counts.count == 7 else { return nil }
        history = History(shard: shard, since: numbers[0], boot: Boot(rawValue: numbers[1]))
        gapCount = counts[0]
        cursor = ChangeCursor(
            offset: numbers[2], bytesLeft: counts[1], database: Database(counts[2] - 1),
            argumentsLeft: counts[3], keys: .init(next: counts[4], last: counts[5], step: counts[6])
        )
    }
}

extension BacklogAccess {
    /// Lists the keys that have changed after a position from an earlier result. Any other text
    /// gives ``ChangedKeys/State/isLost``.
    ///
    /// - Returns: Nil unless the store is a primary's, and keeps its effects in the backlog.
    package func changedKeys(after position: String) -> ChangedKeys? {
        changedKeys(after: position, budget: ChangeReader.Budget())
    }

    func changedKeys(after text: String, budget: ChangeReader.Budget) -> ChangedKeys? {
        // A write appends to the backlog before it unlocks its keys. So the end that is read here
        // includes every write that any client has seen.
        let (primaryStream, end) = withBacklog { ($0.primaryStream, $0.end) }
        guard let stream = primaryStream else { return nil }
        var changes = ChangedKeys()
        var cursor = ChangeCursor(offset: end)
        let position = ChangePosition(text, in: stream.histories.current.shard)
        if let position, position.isPart(of: stream) {
            var reader = ChangeReader(at: position.cursor, budget: budget) { offset in
                // If the store has become a replica meanwhile, these offsets may hold other bytes.
                self.withBacklog { $0.primaryStream == stream ? $0.read(from: offset) : nil }
            }
            if (try? reader.read(upTo: end)) != nil {
                cursor = reader.cursor
                changes = reader.changes
                changes.state = cursor.offset == end ? .isAtEnd : .hasMore
            }
        } else if let position, position.history.since < stream.cutBefore {
            changes.state = .isCut
        }
        changes.origin = stream.histories.oldest.replicationID
        changes.position = ChangePosition(cursor, of: stream).text
        return changes
    }
}
