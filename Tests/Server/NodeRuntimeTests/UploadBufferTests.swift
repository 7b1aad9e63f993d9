import Testing

@testable import NodeRuntime

@Suite struct UploadBufferTests {
    @Test func `only a restart of the import asks the client to upload again`() async {
        let buffer = UploadBuffer()
        await buffer.write([1, 2, 3], at: 0)
        buffer.rewind()
        #expect(buffer.nextOffset == 0)
        await buffer.write([1, 2, 3], at: 0)
        buffer.finish()
        #expect(buffer.nextOffset == 3)
    }
}
