package import EmberCluster

/// The keys under which large values are assembled piece by piece. A value gets its own name only
/// when it is whole, so a failure neither leaves a part of it nor costs the value that was there.
package enum StagingKey {
    /// For each slot, a number whose decimal text hashes to it.
    private static let tags: [UInt32] = {
        var tags = [UInt32](repeating: 0, count: HashSlot.count)
        var missingCount = HashSlot.count
        for tag in UInt32(1)... {
            let index = keySlot(String(tag)).index
            guard tags[index] == 0 else { continue }
            tags[index] = tag
            missingCount -= 1
            if missingCount == 0 { break }
        }
        return tags
    }()

    /// A name in this slot.
    ///
    /// - Parameter writer: Two writers that may run at the same time need different words.
    package static func name(in slot: HashSlot, of writer: String) -> [UInt8] {
        Array("ember-\(writer)-incomplete:{\(tags[slot.index])}".utf8)
    }
}
