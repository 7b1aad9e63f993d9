// The JSON of an analysis of keys.

import APIDocuments
import ClusterService
import EmberCluster

extension KeyAnalysisDocument {
    init(_ analysis: KeyAnalysis) {
        self.init(
            total: KeyUsageDocument(analysis.total),
            types: analysis.types.map {
                TypeAnalysisDocument(
                    type: $0.type, usage: KeyUsageDocument($0.usage),
                    largest: $0.largest.map { LargeKeyDocument($0) },
                    longest: $0.longest.map { LargeKeyDocument($0) })
            },
            prefixes: analysis.prefixes.heaviest.map {
                PrefixUsageDocument(
                    prefix: KeyNameDocument($0.name), usage: KeyUsageDocument($0.counts),
                    uncertain_bytes: Int(clamping: $0.missed))
            }, unlisted: KeyUsageDocument(analysis.unlisted))
    }
}

extension KeyUsageDocument {
    fileprivate init(_ usage: KeyUsage) {
        self.init(
            key_count: Int(clamping: usage.keyCount),
            memory_bytes: Int(clamping: usage.memoryBytes),
            expiring_key_count: Int(clamping: usage.expiringKeyCount),
            expiring_memory_bytes: Int(clamping: usage.expiringMemoryBytes))
    }
}

extension LargeKeyDocument {
    fileprivate init(_ key: LargeKey) {
        self.init(
            name: KeyNameDocument(KeyName(key.name, isTruncated: key.isTruncated)),
            slot: key.slot.index,
            length: Int(clamping: key.length), memory_bytes: Int(clamping: key.memoryBytes))
    }
}
