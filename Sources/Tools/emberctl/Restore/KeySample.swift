import APIDocuments
import EmberCluster
import JSONCoding

/// The keys of a backup that a dry run looks up in the cluster. It has all keys of a small restore,
/// and evenly spaced ones of a large restore.
struct KeySample {
    private var keys: [SampleKey] = []
    private var byteCount = 0
    private var seenCount = 0
    /// One key in so many is taken.
    private var stride = 1

    mutating func add(_ name: [UInt8], in database: Database?) {
        defer { seenCount += 1 }
        guard seenCount.isMultiple(of: stride), name.count <= ExactKeys.byteLimit else { return }
        keys.append(SampleKey(name, in: database))
        byteCount += name.count
        while keys.count > SampleKey.countLimit || byteCount > SampleKey.byteLimit {
            keys = keys.enumerated().filter { $0.offset.isMultiple(of: 2) }.map(\.element)
            byteCount = keys.reduce(0) { $0 + $1.name.count }
            stride *= 2
        }
    }

    var documents: [SampleKeyDocument] {
        keys.map { SampleKeyDocument(key: Base64.string($0.name), database: $0.database?.index) }
    }
}
