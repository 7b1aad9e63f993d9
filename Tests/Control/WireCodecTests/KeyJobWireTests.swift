import EmberCluster
import Testing
import WireCodec

@Suite struct KeyJobWireTests {
    @Test(arguments: [0, 1_023])
    func `a database follows the other fields`(number: Int) throws {
        let plain = KeyJobRequest(.delete, matching: [0x2A])
        let request = KeyJobRequest(.delete, matching: [0x2A], in: Database(number))
        #expect(request.wireBytes.starts(with: plain.wireBytes))
        #expect(try KeyJobRequest(wireBytes: request.wireBytes) == request)
    }

    @Test func `a result keeps its position in a database`() throws {
        var result = KeyJobResult()
        result.position = .max
        #expect(try KeyJobResult(wireBytes: result.wireBytes) == result)
    }
}
