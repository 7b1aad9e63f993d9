import EmberCluster
import Testing

@testable import KeyImport

/// The sizes in another server's `INFO` may be any numbers.
@Suite struct ForeignSizeTests {
    private let address = ImportAddress(host: "s", port: 1)

    @Test(arguments: [
        ("4096", 4_096), ("9223372036854775807", 1 << 56), ("18446744073709551615", 1 << 56),
        ("-9223372036854775808", 0), ("many", 0),
    ])
    func `sizes are bounded where they are read`(text: String, expected: Int) throws {
        let info = "redis_version:7.0.1\nused_memory:\(text)\nmaxmemory:\(text)\n"
        let report = try SourceReport(of: address, info: info)
        #expect(report.usedByteCount == expected && report.byteLimit == expected)
    }

    @Test func `a cache with the largest limit has room`() {
        let info = "used_memory:0\nmaxmemory:\(Int.max)\nmaxmemory_policy:allkeys-lru\n"
        var survey = ImportSurvey(sources: [])
        survey.count([1], valueByteCount: 1_000)
        var terms = ImportTerms()
        terms.memory[keySlot([1] as [UInt8])] = 500
        let shortage = ImportTarget(address, keyCount: 0, info: info).shortage(
            in: Array(SlotSet.all.slots), of: survey, isUpload: false, hasDatabases: false, terms)
        #expect(shortage == nil)
    }
}
