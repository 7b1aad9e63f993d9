import RESPCodec
import Testing

@testable import Keyspace

struct PartitionViewTests {
    @Test func `a view has the layout of its partition, so that it can be lent in place`() {
        #expect(MemoryLayout<PartitionView>.size == MemoryLayout<StorePartition>.size)
        #expect(MemoryLayout<PartitionView>.alignment == MemoryLayout<StorePartition>.alignment)
    }
}

struct WriteAuthorityTests {
    private func refusal(of name: String, by authority: WriteAuthority) throws -> String? {
        let command = try #require(
            Array(name.utf8).withUnsafeBytes { CommandTable.standard.command(named: $0) })
        var reply = ReplyWriter(capacity: 64)
        guard !authority.admit(command, into: &reply) else { return nil }
        return String(decoding: reply.bytes.prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self)
    }

    @Test(
        arguments: [
            (StoreRole.primary, nil, nil), (.quiesced, nil, "-CLUSTERDOWN"),
            (.replica, nil, "-CLUSTERDOWN"), (.loading, "-LOADING", "-LOADING"),
            (.recovered, "-LOADING", "-LOADING"),
        ] as [(StoreRole, String?, String?)])
    func `the role decides which commands are refused`(
        role: StoreRole, read: String?, write: String?
    ) throws {
        var authority = WriteAuthority()
        authority.take(role)
        #expect(try refusal(of: "get", by: authority) == read)
        #expect(try refusal(of: "set", by: authority) == write)
        #expect(authority.loadCount == (read == nil ? 0 : 1))
    }

    @Test func `a primary that lacks replicas refuses writes, and removes no key`() throws {
        var authority = WriteAuthority()
        authority.lacksReplicas = true
        #expect(try refusal(of: "set", by: authority) == "-NOREPLICAS")
        #expect(!authority.mayWriteUnasked)
    }

    @Test func `while expiry is paused, only clients change keys`() {
        var authority = WriteAuthority()
        authority.isExpiryPaused = true
        #expect(authority.takesWrites)
        #expect(!authority.mayWriteUnasked)
    }
}
