package import EmberCluster

// The byte layouts of the values that identify one process of a node. A `Boot` is the count of the
// node's starts (its epoch) with a random number. A `BootPlace` is a hash of the running kernel and
// the data directory.
//
// Boot       u64, the epoch in its upper half; fixed size, because packets have a byte budget
// BootPlace  u64
// NodeProcess  id, boot, place

extension Boot: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.uint64(rawValue) }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(rawValue: try reader.fixedCounter("boot"))
    }
}

extension BootPlace: WireCodable {
    package func encode(into writer: inout WireWriter) { writer.uint64(rawValue) }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(rawValue: try reader.uint64("boot place"))
    }
}

extension NodeProcess: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(id)
        writer.value(boot)
        writer.value(place)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(id: try reader.value(), boot: try reader.value(), place: try reader.value())
    }
}
