// A copy builds a large value by many commands, and each of them names the key. With a long name
// that would take the name times the elements. So the commands build the value under a short alias,
// and a last `RENAME` names the key once. The receiver needs to know nothing of this, and nobody
// reads its slot before the copy is whole.

import EmberCluster

/// The short name under which a copy builds the value of a long key.
enum CopyAlias {
    /// Keys up to this many bytes need no alias, and no alias is longer.
    static let keyByteLimit = 64

    /// Nil for a short key.
    ///
    /// - Parameter seed: A secret of the store, so that no client can have a key of this name.
    static func of(_ entry: Entry, seed: HashSeed) -> [UInt8]? {
        guard entry.keyCount > keyByteLimit else { return nil }
        let stem = Array("ember-copy:\(SipHash.hash(entry.key, seed: seed)):".utf8)
        // Two more bytes can give a CRC16 any value. They follow from running it backwards.
        var state = entry.slot
        for _ in 0..<16 { state = state & 1 == 0 ? state >> 1 : (state ^ 0x1021) >> 1 | 0x8000 }
        state ^= stem.withUnsafeBytes { crc16($0) }
        return stem + [UInt8(state >> 8), UInt8(state & 0xFF)]
    }
}

extension ValueOutput {
    /// Ends the commands that have built a value under this output's key or alias.
    ///
    /// - Parameter key: Nil if the output has the key itself.
    func finishKey(expiry: Int64?, renamingTo key: [UInt8]?) {
        if let expiry { command("PEXPIREAT") { $0.add(expiry) } }
        key?.withUnsafeBytes { key in command("RENAME") { $0.add(key) } }
    }
}
