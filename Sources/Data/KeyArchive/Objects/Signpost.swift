// Signposts lead a reader to the last manifest (see "No request gets slower with age" in
// KeyArchive/DESIGN.md). They form a tree of three levels, in which only the names matter:
//
//     CLUSTER/0-index/0/A          the archive has reached this range of 524,288 manifests
//     CLUSTER/0-index/1/A/B        ... this range of 2,048 within it
//     CLUSTER/0-index/2/A/B/C      ... this block of 8 within that
//
// The words count down, so the newest signpost of a folder comes first in its listing. The name
// `0-index` sorts first in the cluster's folder, and the top level is never deleted. So a server
// that looks for any object of the cluster meets no delete marker.

import EmberCluster

/// An object whose existence says that manifests of a range of numbers may exist.
package struct Signpost: Hashable, Sendable {
    /// The manifests of one signpost of the lowest level. Lower: more writes. Higher: a reader
    /// asks for more manifests.
    package static let blockSize: UInt64 = 8
    /// The manifests of one signpost, for each depth.
    static let spans = [blockSize << 16, blockSize << 8, blockSize]

    /// The level in the tree; 0 at the top.
    let depth: Int
    /// The first number of its range.
    let start: UInt64

    init(depth: Int, covering manifest: UInt64) {
        self.depth = depth
        start = manifest - manifest % Self.spans[depth]
    }

    /// The last number of its range.
    var last: UInt64 { start + (Self.spans[depth] - 1) }

    /// The signposts that lead to this manifest, from the top.
    static func path(to manifest: UInt64) -> [Signpost] {
        spans.indices.map { Signpost(depth: $0, covering: manifest) }
    }
}

extension ArchiveNames {
    static let signpostWord = "0-index"

    /// The folder of all signposts.
    package var signposts: String { "\(folder)\(Self.signpostWord)/" }

    /// The folder with the signposts of this depth on the way to this manifest.
    func signposts(atDepth depth: Int, toward manifest: UInt64) -> String {
        let parents = Signpost.path(to: manifest).prefix(depth).map { (~$0.start).hexadecimal }
        return "\(signposts)\(depth)/" + parents.map { $0 + "/" }.joined()
    }

    func name(of signpost: Signpost) -> String {
        signposts(atDepth: signpost.depth, toward: signpost.start) + (~signpost.start).hexadecimal
    }

    /// Nil unless the name is exactly that of a signpost.
    func signpost(named name: String) -> Signpost? {
        guard let word = UInt64(hexadecimal: name.suffix(16)) else { return nil }
        return Signpost.path(to: ~word).first { self.name(of: $0) == name }
    }
}

extension ArchiveLocation {
    /// Writes the signposts that lead to the catalog's manifest. Call it before the manifest is
    /// written, so that no manifest is ever beyond the last signpost. Below feature level 8 it does
    /// nothing, because a later leader may have a release that writes no signposts.
    ///
    /// - Parameter known: The result of this writer's last call, if any.
    /// - Returns: A manifest number that has all its signposts.
    package func writeSignposts(
        to catalog: Catalog, after known: UInt64?
    ) async throws(ArchiveError) -> UInt64? {
        guard level >= .eighth else { return nil }
        let written = known.map(Signpost.path) ?? []
        // Write from the bottom up, so that a reader never enters an empty folder. Nobody reads the
        // contents, which are those of a probe, so that every object of an archive has frames.
        for signpost in Signpost.path(to: catalog.number).reversed()
        where !written.contains(signpost) {
            do { try await create(catalog.names.name(of: signpost), with: ArchiveCounts()) } catch {
                guard case .exists = error else { throw error }
            }
        }
        return catalog.number
    }
}
