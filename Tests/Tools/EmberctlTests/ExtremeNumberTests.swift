import Testing

@testable import emberctl

/// `emberctl` shows any number that a reply can hold.
@Suite struct ExtremeNumberTests {
    @Test func `the longest durations are shown`() {
        #expect(Format.duration(.milliseconds(Int64.max)) == "106751991167d07h")
        #expect(Format.duration(.seconds(Int64.max / 1_000 + 1)) == "106751991167d07h")
        #expect(Format.duration(.milliseconds(Int64.min)) == "0ms")
    }

    @Test func `the largest sizes are shown`() {
        #expect(Format.bytes(Int.max) == "8.0 EiB")
        #expect(Format.bytes(Int128(Int.max) * 1_000) == "8000.0 EiB")
    }
}
