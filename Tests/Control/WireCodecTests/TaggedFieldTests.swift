import EmberCluster
import Testing
import WireCodec

struct TaggedFieldTests {
    struct Sample: WireCodable, Equatable {
        var position: StreamPosition?
        var count: UInt64?
        var isSet = false

        func encode(into writer: inout WireWriter) {
            writer.tagged(1, position)
            writer.tagged(3, counter: count)
            writer.tagged(4, flag: isSet)
        }
    }

    @Test(arguments: 0..<8)
    func `each choice of fields is read back`(choice: Int) throws {
        let sample = Sample(
            position: choice & 1 == 0 ? nil : StreamPosition(history: 2, offset: 300),
            count: choice & 2 == 0 ? nil : 0, isSet: choice & 4 != 0)
        #expect(try Sample(wireBytes: sample.wireBytes) == sample)
    }

    @Test func `absent fields take no bytes, and a present one has its tag and length`() {
        #expect(Sample().wireBytes.isEmpty)
        #expect(Sample(count: 7, isSet: true).wireBytes == [3, 1, 0, 0, 0, 7, 4, 0, 0, 0, 0])
    }

    @Test func `the fields of a later version are skipped`() throws {
        var writer = WireWriter()
        writer.tagged(2, counter: 99)
        writer.tagged(3, counter: 7)
        writer.tagged(9, flag: true)
        #expect(try Sample(message: writer.bytes) == Sample(count: 7))
    }

    @Test(arguments: 1..<6)
    func `a field that is cut off is refused`(length: Int) {
        let bytes = Array(Sample(count: 7).wireBytes.prefix(length))
        #expect(throws: WireError.self) { try Sample(message: bytes) }
    }
}

extension TaggedFieldTests.Sample {
    init(from reader: inout WireReader) throws(WireError) {
        position = try reader.tagged(1, "position")
        count = try reader.taggedCounter(3, "count")
        isSet = try reader.taggedFlag(4, "is set")
    }
}
