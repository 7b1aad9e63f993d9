import EmberCluster

// The byte layout of a key analysis, which breaks memory usage down by type and key prefix.
//
// options    varint top count, bytes delimiter, varint depth
// usage      varint keys, bytes of memory, expiring keys, bytes of their memory
// large key  bytes name, bool truncated, slot, varint length, varint bytes of memory
// type       text name, usage, list of the largest keys, list of the longest keys
// prefix     bytes name, usage, varint missed bytes
// analysis   options, list of types, list of prefixes, varint floor of the prefixes

extension AnalysisOptions: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(UInt64(clamping: topCount))
        writer.counted(delimiter)
        writer.varint(UInt64(clamping: depth))
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            topCount: try reader.number("top count", limit: Self.topCounts.upperBound),
            delimiter: try reader.counted("delimiter", limit: Self.delimiterByteCounts.upperBound),
            depth: try reader.number("depth", limit: Self.depths.upperBound))
    }
}

extension KeyUsage: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(keyCount)
        writer.varint(memoryBytes)
        writer.varint(expiringKeyCount)
        writer.varint(expiringMemoryBytes)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        keyCount = try reader.varint("keys")
        memoryBytes = try reader.varint("memory")
        expiringKeyCount = try reader.varint("expiring keys")
        expiringMemoryBytes = try reader.varint("expiring memory")
    }
}

extension LargeKey: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.counted(name)
        writer.bool(isTruncated)
        writer.value(slot)
        writer.varint(length)
        writer.varint(memoryBytes)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            name: try reader.counted("key", limit: KeyAnalysis.nameByteLimit),
            isTruncated: try reader.bool("truncated"), slot: try reader.value(),
            length: try reader.varint("length"), memoryBytes: try reader.varint("memory"))
    }
}

extension TypeAnalysis: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(type)
        writer.value(usage)
        writer.list(largest)
        writer.list(longest)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(type: try reader.text("type", limit: 16))
        usage = try reader.value()
        largest = try reader.list("largest keys", limit: AnalysisOptions.topCounts.upperBound)
        longest = try reader.list("longest keys", limit: AnalysisOptions.topCounts.upperBound)
    }
}

extension KeyAnalysis: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(options)
        writer.list(types)
        writer.list(prefixes.items) { writer, item in
            writer.counted(item.name)
            writer.value(item.counts)
            writer.varint(item.missed)
        }
        writer.varint(prefixes.floor)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let options: AnalysisOptions = try reader.value()
        let types: [TypeAnalysis] = try reader.list("types", limit: Self.typeLimit)
        let count = try reader.count("prefixes", limit: HeavyHitters<KeyUsage>.capacity)
        var items: [HeavyHitters<KeyUsage>.Item] = []
        for _ in 0..<count {
            items.append(
                HeavyHitters<KeyUsage>.Item(
                    name: try reader.counted("prefix", limit: Self.prefixByteLimit),
                    counts: try reader.value(), missed: try reader.varint("missed bytes")))
        }
        let floor = try reader.varint("floor")
        guard let prefixes = HeavyHitters(items: items, floor: floor) else {
            throw reader.error("prefixes", .malformed("one stands twice"))
        }
        self.init(options, types: types, prefixes: prefixes)
    }
}
