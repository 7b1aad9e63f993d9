// Finds a cluster's last manifest without passing the delete markers of the earlier ones (see "No
// request gets slower with age" in KeyArchive/DESIGN.md).

package import EmberCluster

extension ArchiveLocation {
    /// The number of the cluster's last manifest; nil if it has none.
    ///
    /// - Parameter recent: The result of a search a short while ago. In an archive without
    ///   signposts it takes their place, and so can save a listing.
    package func lastManifest(
        of cluster: ClusterID, near recent: UInt64? = nil
    ) async throws(ArchiveError) -> UInt64? {
        try await ManifestSearch(store: store, names: ArchiveNames(of: cluster)).run(near: recent)
    }
}

extension ObjectStore {
    /// The number of the last manifest with these names; nil if there is none.
    package func lastManifest(among names: ArchiveNames) async throws(ArchiveError) -> UInt64? {
        try await ManifestSearch(store: self, names: names).run(near: nil)
    }
}

private struct ManifestSearch {
    let store: any ObjectStore
    let names: ArchiveNames

    /// No archive has a higher number. A name may, and sums with it must not overflow.
    private static let numberLimit: UInt64 = 1 << 62
    /// A manifest that is so far before the last one has normally been deleted.
    private static let deletedDistance = 4 * Catalog.keptManifestCount

    func run(near recent: UInt64?) async throws(ArchiveError) -> UInt64? {
        var block = try await lastBlock()
        if let first = block {
            if let number = try await lastManifest(inBlock: first) { return number }
            // The leader may have begun the next block meanwhile.
            block = try await lastBlock()
            if let block, block != first, let number = try await lastManifest(inBlock: block) {
                return number
            }
        } else if let recent, recent < Self.numberLimit {
            let first = recent - recent % Signpost.blockSize
            if let number = try await lastManifest(inBlock: first) { return number }
        }
        // The signposts are missing or wrong, so a listing decides. It gives the right result
        // wherever it begins, unless it finds nothing.
        let estimate = try await estimate(from: block)
        let start = estimate - min(estimate, Catalog.keptManifestCount)
        if start > 0, let number = try await lastListed(after: start) { return number }
        return try await lastListed(after: 0)
    }

    // MARK: With signposts

    /// The first number of the last block that has a signpost; nil if there is none.
    private func lastBlock() async throws(ArchiveError) -> UInt64? {
        var start: UInt64 = 0
        for depth in Signpost.spans.indices {
            let folder = names.signposts(atDepth: depth, toward: start)
            let page = try await store.list(folder, after: nil)
            guard let newest = page.lazy.compactMap(names.signpost).first,
                newest.start < Self.numberLimit
            else { return nil }
            start = newest.start
        }
        return start
    }

    /// Asks for the block's manifests from the last one down, so that a lost manifest does not hide
    /// those after it. The block may be empty still, because its signpost is written first.
    ///
    /// - Returns: Nil unless the chain ends in this block or just before it. Somebody may have
    ///   deleted later signposts. The chain then goes on in the next block, or it has moved on and
    ///   left at most single manifests here.
    private func lastManifest(inBlock start: UInt64) async throws(ArchiveError) -> UInt64? {
        let next = start + Signpost.blockSize
        for number in (max(start, 3) - 2...next).reversed() {
            guard try await presence(of: number) == .present else { continue }
            if number == next { return nil }
            if number > 1, try await presence(of: number - 1) != .present { return nil }
            // Without delete markers, a listing is quick, and needs no trust in the signposts. That
            // is so in any copy of an archive, which may lack some of them, and may have gaps.
            if try await hasMarkers(before: number) { return number }
            return try await lastListed(after: number) ?? number
        }
        return nil
    }

    private func hasMarkers(before number: UInt64) async throws(ArchiveError) -> Bool {
        guard number > Self.deletedDistance else { return false }
        switch try await presence(of: number - Self.deletedDistance) {
        case .deleted: return true
        case .absent: return false
        // Either the leader is behind with its deletions, or this is a copy that was repeated.
        case .present: return try await presence(of: 1) == .deleted
        }
    }

    // MARK: Without signposts

    /// A number near that of the last manifest; 0 if nothing is known. In a bucket with versioning,
    /// the manifests and their delete markers are one unbroken range, whose end a binary search
    /// finds.
    private func estimate(from block: UInt64?) async throws(ArchiveError) -> UInt64 {
        // A deposed leader may have written one of these again.
        let first = max(block ?? 0, 1)
        for number in first...first + 1 where try await presence(of: number) == .deleted {
            return try await endOfRange(from: number)
        }
        if let block { return block }
        // A lifecycle rule may have removed the oldest markers. Each backup of a continuous archive
        // is followed by a state, whose name has the number of a recent manifest.
        var recent: UInt64 = 0
        try await store.forEachPage(of: names.states, after: nil) { page in
            for case .state(let number, _)? in page.map({ names.kind(of: $0.name) }) {
                recent = min(number, Self.numberLimit)
            }
        }
        guard recent > 0, try await presence(of: recent) == .deleted else { return recent }
        return try await endOfRange(from: recent)
    }

    /// Doubles its steps until a manifest has never existed, and then halves them.
    private func endOfRange(from start: UInt64) async throws(ArchiveError) -> UInt64 {
        var end = start
        var step = Catalog.keptManifestCount
        while end + step < Self.numberLimit, try await presence(of: end + step) != .absent {
            end += step
            step *= 2
        }
        while step > Catalog.keptManifestCount {
            step /= 2
            if try await presence(of: end + step) != .absent { end += step }
        }
        return end
    }

    private func lastListed(after start: UInt64) async throws(ArchiveError) -> UInt64? {
        var last: UInt64?
        let cursor = start > 0 ? names.manifest(start) : nil
        try await store.forEachPage(of: names.manifests, after: cursor) { page in
            for case .manifest(let number)? in page.map({ names.kind(of: $0.name) }) {
                last = number
            }
        }
        return last
    }

    private func presence(of manifest: UInt64) async throws(ArchiveError) -> ObjectPresence {
        try await store.presence(of: names.manifest(manifest))
    }
}
