import APIDocuments
import EmberCluster
import Testing

@testable import HTTPAdapter

@Suite struct OperationBlockerTests {
    private func code(of reason: ClusterError) -> String {
        BlockerDocument(JobBlocker(address: "h:1", reason: reason)).code
    }

    @Test func `only a node that does not answer is reported as unreachable`() {
        #expect(code(of: .unreachable(address: "h:1")) == "node_unreachable")
        #expect(code(of: .notReady("the disk is full")) == "not_ready")
        #expect(code(of: .outcomeUnknown) == "not_ready")
    }
}
