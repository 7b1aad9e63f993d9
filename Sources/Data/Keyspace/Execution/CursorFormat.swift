// The cursors of `SCAN`, `HSCAN`, `SSCAN` and `ZSCAN` (see "Scans" in Keyspace/DESIGN.md). They
// have 53 bits, so that Lua and JavaScript keep all of them:
//
//                                       `SCAN` over slots    one table
//      rank of the slot                 bits 0-13            none
//      position in the table            bits 14-29           bits 0-21
//      calls that replicas skipped      bits 30-35           bits 22-27
//      fingerprint of the order         bits 36-52           bits 28-52
//
// Rank and position are where release 0.8.0 reads them. Its own cursors lack the fingerprint, so
// they count as those of another node.

import RESPCodec

/// Reads and writes the cursors of one store.
///
/// A position is valid only in the order that the fingerprint names. With a cursor of another
/// store, a primary begins the table again. A replica answers with an empty page, because a load
/// balancer may send the next call to the right store. After ``skipLimit`` such calls in a row,
/// that store is taken to be gone, and the replica begins again too.
struct CursorFormat {
    /// With random balancing over six nodes, one step in 100,000 meets so many others in a row.
    /// Higher: more empty pages when a scan moves to a replica.
    static let skipLimit: UInt64 = 63

    private static let bitCount: UInt64 = 53
    private let positionShift: UInt64
    private let skipShift: UInt64
    /// In its place within the cursor. Its lowest bit is set, so it is never 0.
    private let fingerprint: UInt64
    private let role: StoreRole

    /// For a database, or the elements of one value.
    init(tableWith fingerprint: UInt64, as role: StoreRole) {
        self.init(fingerprint, role, positionBits: 0..<22)
    }

    /// For all slots of a store.
    init(slotsWith fingerprint: UInt64, as role: StoreRole) {
        self.init(fingerprint, role, positionBits: 14..<30)
    }

    private init(_ fingerprint: UInt64, _ role: StoreRole, positionBits: Range<UInt64>) {
        self.role = role
        positionShift = positionBits.lowerBound
        skipShift = positionBits.upperBound
        let shift = skipShift + UInt64(Self.skipLimit.nonzeroBitCount)
        self.fingerprint = (fingerprint | 1) << shift & (1 << Self.bitCount - 1)
    }

    /// Where this store goes on. Nil if it skips the call; the empty page is written then.
    func resume(_ given: UInt64, into reply: inout ReplyWriter) -> ScanPosition? {
        let cursor = given & (1 << Self.bitCount - 1)
        let rank = Int(cursor & (1 << positionShift - 1))
        let location = cursor & (1 << skipShift - 1)
        let skips = cursor >> skipShift & Self.skipLimit
        let tableCursor = UInt32(location >> positionShift)
        // The start of a table is the same in every order.
        if tableCursor == 0 || cursor - location - skips << skipShift == fingerprint {
            return ScanPosition(rank: rank, tableCursor: tableCursor)
        }
        if role.isOfPrimary || skips == Self.skipLimit {
            return ScanPosition(rank: rank, tableCursor: 0)
        }
        reply.array(2)
        reply.bulk(decimal: cursor + 1 << skipShift)
        reply.array(0)
        return nil
    }

    /// Whether a page may end here. A table with more buckets than the cursor has positions goes on
    /// for a few buckets: its cursor counts with reversed bits, so the high ones are soon 0 again.
    func holds(_ tableCursor: some BinaryInteger) -> Bool {
        tableCursor >> (skipShift - positionShift) == 0
    }

    func cursor(rank: Int = 0, tableCursor: UInt32) -> UInt64 {
        precondition(holds(tableCursor), "a page ends at \(tableCursor)")
        guard tableCursor != 0 else { return UInt64(rank) }
        return fingerprint | UInt64(tableCursor) << positionShift | UInt64(rank)
    }
}
