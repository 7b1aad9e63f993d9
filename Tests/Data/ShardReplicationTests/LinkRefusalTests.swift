import EmberCluster
import Testing

@testable import ShardReplication

@Suite struct LinkRefusalTests {
    /// What 0.8.0 sends, and what its replicas recognise.
    private let sentence = """
        the primary has lost keys that this replica still has; to keep them, promote the replica \
        with an unsafe failover; to discard them, stop the replica, move the 'keys' directory out \
        of its data directory, and restart it
        """

    private func sent(_ reason: LinkEnd, at level: FeatureLevel) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.add(.refusal(LinkRefusal(reason, at: level)))
        return Array(bytes.dropFirst(4))
    }

    private func received(_ bytes: [UInt8]) throws -> LinkEnd? {
        try Array(bytes.dropFirst()).withUnsafeBytes { body in
            guard case .refusal(let refusal)? = try LinkMessage.read(kind: bytes[0], body) else {
                return nil
            }
            return refusal.end
        }
    }

    @Test func `at level 7 a refusal has the bytes of the first release`() throws {
        #expect(sent(.primaryLostKeys, at: .seventh) == [23] + sentence.utf8)
        #expect(sent(.refused("no"), at: .seventh) == [23] + "no".utf8)
        #expect(try received([23] + sentence.utf8) == .primaryLostKeys)
        #expect(try received([23] + "no".utf8) == .refused("no"))
    }

    @Test func `from level 8 on the code decides, and the text does not`() throws {
        #expect(sent(.primaryLostKeys, at: .eighth).starts(with: [25, 1]))
        #expect(sent(.refused("no"), at: .eighth) == [25, 0] + "no".utf8)
        #expect(try received([25, 1] + "other words".utf8) == .primaryLostKeys)
        #expect(try received([25, 0] + sentence.utf8) == .refused(sentence))
    }

    @Test func `an unknown code shows its text, and a missing one is malformed`() throws {
        #expect(try received([25, 200] + "later".utf8) == .refused("later"))
        #expect(throws: LinkEnd.self) { try received([25]) }
    }
}
