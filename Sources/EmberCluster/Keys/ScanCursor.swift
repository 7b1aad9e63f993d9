// The position of a scan over all keys of the cluster (see "Scans" in Keyspace/DESIGN.md). Its text
// has the form of Valkey's `CLUSTERSCAN`, so clients route it like a key:
//
//     <fingerprint>-{<hash tag of the slot>}-<position>             at the slot's owner
//     <fingerprint>.<opening>-{<hash tag of the slot>}-<position>   at the target of an open slot

/// A position in the keys of one slot. All lower slots are done.
package struct ScanCursor: Hashable, Sendable {
    package let slot: HashSlot
    /// While the scan reads the target of a key-by-key migration, the log index at which that
    /// migration began. Otherwise 0.
    package let opening: Revision
    /// Identifies the store to which ``position`` refers. Any other store scans the slot from its
    /// start.
    package let fingerprint: UInt64
    package let position: UInt32

    package init(
        _ slot: HashSlot, opening: Revision = 0, fingerprint: UInt64 = 0, position: UInt32 = 0
    ) {
        self.slot = slot
        self.opening = opening
        self.fingerprint = fingerprint
        self.position = position
    }

    /// Parses a cursor; nil if the text is not one. As in Valkey, any fingerprint is accepted.
    package init?(text: UnsafeRawBufferPointer) {
        guard text.count <= Self.byteLimit else { return nil }
        let parts = String(decoding: text, as: UTF8.self)
            .split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, let position = UInt64(parts[2]) else { return nil }
        let names = parts[0].split(separator: ".")
        let isOwn = position <= UInt64(UInt32.max)
        self.init(
            keySlot(text), opening: names.count == 2 ? Revision(names[1]) ?? 0 : 0,
            fingerprint: names.first.flatMap { UInt64($0, radix: 36) } ?? 0,
            position: isOwn ? UInt32(position) : 0)
    }

    /// The longest text that is parsed, in bytes. Our own cursors have at most 51 bytes.
    private static let byteLimit = 128

    package var text: String {
        let half = opening == 0 ? "" : ".\(opening)"
        return "\(String(fingerprint, radix: 36))\(half)-{\(slot.hashTag)}-\(position)"
    }
}

extension ClusterState {
    /// The primary that has the keys at the cursor; nil if the slot has no owner.
    package func primary(at cursor: ScanCursor) -> NodeID? {
        guard let open = openSlots[cursor.slot], open.opening == cursor.opening, !open.isReturning
        else { return primary(of: cursor.slot)?.id }
        return shards[open.target]?.primary
    }
}

extension HashSlot {
    /// A hash tag that maps to this slot: the first of the shortest such words of digits and
    /// letters.
    package var hashTag: String {
        withUnsafeBytes(of: Self.hashTags[index]) {
            String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
        }
    }

    /// The hash tag of each slot, packed into a number. Three characters are enough for every slot.
    /// Building the table takes a millisecond at its first use.
    private static let hashTags: [UInt32] = {
        let alphabet = Array("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz".utf8)
        var tags = [UInt32](repeating: 0, count: HashSlot.count)
        var missing = HashSlot.count
        var number = 0
        while missing > 0 {
            number += 1
            // Turn the counter into a word by bijective numeration (as for spreadsheet columns),
            // which yields shorter words first.
            var word = UInt32(0)
            var length = 0
            var rest = number
            while rest > 0 {
                word = word << 8 | UInt32(alphabet[(rest - 1) % alphabet.count])
                length += 1
                rest = (rest - 1) / alphabet.count
            }
            let slot = withUnsafeBytes(of: word.littleEndian) {
                keySlot(UnsafeRawBufferPointer(start: $0.baseAddress, count: length))
            }
            guard tags[slot.index] == 0 else { continue }
            tags[slot.index] = word.littleEndian
            missing -= 1
        }
        return tags
    }()
}
