// The objects of one cluster. Numbers have 16 hexadecimal digits, so names sort as they do.
//
//     CLUSTER/manifests/NUMBER
//     CLUSTER/states/MANIFEST-RANDOM                      users, functions and settings
//     CLUSTER/backups/MANIFEST-ID/backup                  lists the parts; it is written last
//     CLUSTER/backups/MANIFEST-ID/part-RANDOM
//     CLUSTER/segments/SHARD/MANIFEST-RUN/GROUP/RUN-NUMBER
//     CLUSTER/segments/SHARD/MANIFEST-RUN/GROUP/RUN-NUMBER-COUNT    merged, up to that number
//     CLUSTER/probes/MANIFEST-RANDOM                      shows that all nodes share the location
//     CLUSTER/sweeps/NUMBER                               the catalog of the last sweep
//     CLUSTER/0-index/...                                 see Signpost.swift
//
// MANIFEST is the last manifest that the writer knew of. From it, garbage collection can judge
// whether an unlisted object may still be listed later.

package import EmberCluster

/// The names of one cluster's objects.
package struct ArchiveNames: Sendable {
    /// The kind of an object, and the numbers in its name.
    enum Kind: Hashable {
        case manifest(UInt64)
        case state(after: UInt64, id: UInt64)
        case backup(after: UInt64, JobID)
        case segments(ShardID, after: UInt64, run: UInt64, Range<Int>)
        case probe(after: UInt64)
        case signpost(Signpost)
    }

    /// The number of segments in one folder. It is limited because a directory is listed as a
    /// whole, and because a listing passes the delete marker of each segment that was merged.
    private static let groupSize = 4_096

    /// The cluster's top folder. It ends with `/`, as all folders here do.
    package let folder: String

    package init(of cluster: ClusterID) { folder = "\(cluster)/" }

    package var manifests: String { folder + "manifests/" }
    package var states: String { folder + "states/" }
    package var backups: String { folder + "backups/" }
    package var sweeps: String { folder + "sweeps/" }
    var shards: String { folder + "segments/" }
    var probes: String { folder + "probes/" }

    package func manifest(_ number: UInt64) -> String { manifests + number.hexadecimal }

    func sweep(_ manifest: UInt64) -> String { sweeps + manifest.hexadecimal }

    /// Nil unless the name is that of a sweep's record.
    func sweepNumber(of name: String) -> UInt64? {
        name.hasPrefix(sweeps) ? UInt64(hexadecimal: name.dropFirst(sweeps.count)) : nil
    }

    package func state(_ state: ListedState) -> String {
        "\(states)\(state.manifest.hexadecimal)-\(state.id.hexadecimal)"
    }

    package func backup(_ id: JobID, after manifest: UInt64) -> BackupFolder {
        BackupFolder("\(backups)\(manifest.hexadecimal)-\(id)/")
    }

    /// The folder with a shard's runs.
    func segments(of shard: ShardID) -> String { "\(shards)\(shard)/" }

    package func folder(of run: StreamRun) -> String {
        "\(segments(of: run.history.shard))\(run.manifest.hexadecimal)-\(run.id.hexadecimal)/"
    }

    func folder(ofGroup group: Int, in run: StreamRun) -> String {
        "\(folder(of: run))\(UInt64(group).hexadecimal)/"
    }

    /// The numbers of the groups that have these segments. The range must not be empty.
    static func groups(with segments: Range<Int>) -> ClosedRange<Int> {
        segments.lowerBound / groupSize...(segments.upperBound - 1) / groupSize
    }

    /// The numbers of a group's segments.
    static func segments(inGroup group: Int) -> Range<Int> {
        group * groupSize..<(group + 1) * groupSize
    }

    package func segment(_ number: Int, of run: StreamRun) -> String {
        folder(ofGroup: number / Self.groupSize, in: run) + Self.word(number, of: run)
    }

    /// Returns the name of the object that holds exactly these segments, which is a merged object
    /// if there are several.
    package func segments(_ numbers: Range<Int>, of run: StreamRun) -> String {
        let last = segment(numbers.upperBound - 1, of: run)
        return numbers.count > 1 ? "\(last)-\(UInt64(numbers.count).hexadecimal)" : last
    }

    /// Names a segment inside a merged object. The last path component is that of the original
    /// segment, because the checksums of its frames cover that component.
    package func segment(_ number: Int, of run: StreamRun, within merged: SegmentObject) -> String {
        "\(merged.name)/\(Self.word(number, of: run))"
    }

    private static func word(_ segment: Int, of run: StreamRun) -> String {
        "\(run.id.hexadecimal)-\(UInt64(segment).hexadecimal)"
    }

    /// Reads `NUMBER` or `NUMBER-COUNT`.
    private static func segments(in text: Substring) -> Range<Int>? {
        let words = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        guard let last = UInt64(hexadecimal: words[0]), last < 1 << 48,
            let count = words.count == 2 ? UInt64(hexadecimal: words[1]) : 1,
            (1...last + 1).contains(count)
        else { return nil }
        return Int(last + 1 - count)..<Int(last + 1)
    }

    package func probe(_ id: UInt64, after manifest: UInt64) -> String {
        "\(probes)\(manifest.hexadecimal)-\(id.hexadecimal)"
    }

    /// Returns the manifest folder that a node must find in the archive before it writes this
    /// object; nil if the object needs no such check.
    ///
    /// Primaries write segments and the parts of backups, and the leader lists these without having
    /// seen them. No primary writes before the first manifest exists. So if a primary finds no
    /// manifests, its location differs from the leader's.
    package static func manifestFolder(requiredBy name: String) -> String? {
        guard let cluster = ClusterID(hex: name.prefix { $0 != "/" }) else { return nil }
        let names = ArchiveNames(of: cluster)
        switch names.kind(of: name) {
        case .segments: return names.manifests
        case .backup(let manifest, let id):
            return name == names.backup(id, after: manifest).index ? nil : names.manifests
        case .manifest, .state, .probe, .signpost, nil: return nil
        }
    }

    /// Parses the name of an object; nil for the record of a sweep, and for a name that this
    /// release does not write.
    func kind(of name: String) -> Kind? {
        guard name.hasPrefix(folder) else { return nil }
        let words = name.dropFirst(folder.count).split(separator: "/")
        func pair(_ index: Int) -> (first: UInt64, rest: Substring)? {
            guard index < words.count, words[index].count >= 16 else { return nil }
            return UInt64(hexadecimal: words[index].prefix(16)).map {
                ($0, words[index].dropFirst(17))
            }
        }
        if name.hasPrefix(signposts) { return signpost(named: name).map(Kind.signpost) }
        switch (words.first, words.count) {
        case ("manifests", 2):
            return pair(1).flatMap { $0.rest.isEmpty ? .manifest($0.first) : nil }
        case ("probes", 2): return pair(1).map { .probe(after: $0.first) }
        case ("states", 2):
            guard let (manifest, rest) = pair(1) else { return nil }
            return UInt64(hexadecimal: rest).map { .state(after: manifest, id: $0) }
        case ("backups", 3):
            guard let (manifest, rest) = pair(1) else { return nil }
            return JobID(String(rest)).map { .backup(after: manifest, $0) }
        case ("segments", 5):
            guard let shard = ShardID(hex: words[1]), let (manifest, _) = pair(2),
                let (run, rest) = pair(4), let numbers = Self.segments(in: rest)
            else { return nil }
            return .segments(shard, after: manifest, run: run, numbers)
        default: return nil
        }
    }
}

/// The objects of one backup. The directory of `emberctl backup create` is such a folder too.
package struct BackupFolder: Hashable, Sendable {
    /// The folder's path, relative to the location.
    package let path: String

    /// - Parameter path: Empty, or ends with `/`.
    package init(_ path: String = "") { self.path = path }

    /// The name of its ``BackupIndex``.
    package var index: String { path + "backup" }

    package func part(_ id: UInt64) -> String { "\(path)part-\(id.hexadecimal)" }
}
