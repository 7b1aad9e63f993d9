package import EmberCluster

/// Makes a ``KeyAnalysis`` of the keys that a scan shows to it.
package struct KeyAnalyzer: Sendable {
    private var untrimmed: KeyAnalysis

    package init(_ options: AnalysisOptions) { untrimmed = KeyAnalysis(options) }

    /// The keys so far, within the limits of the log.
    package var analysis: KeyAnalysis {
        var analysis = untrimmed
        analysis.trim()
        return analysis
    }

    package mutating func add(_ key: ScannedKey) {
        untrimmed.add(
            key.name, in: key.slot, type: key.type.name.description, length: UInt64(key.length),
            KeyUsage(memoryBytes: UInt64(key.memoryBytes), expires: key.expiry != nil))
    }
}
