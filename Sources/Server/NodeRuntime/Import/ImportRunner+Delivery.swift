import ClusterService
import EmberCluster
import KeyImport
import NIOPosix

extension ImportRunner {
    func connect(by delivery: KeyDelivery) async throws(ImportError) -> any KeyTarget {
        let conversation = try await Conversation.open(
            delivery.address, delivery.credentials,
            tls: ImportSecurity(context: tls).toTarget(delivery.address), timeout: delivery.timeout,
            on: MultiThreadedEventLoopGroup.singleton.next())
        guard delivery.database != 0 else { return conversation }
        do throws(ImportError) {
            try await conversation.ask("SELECT", "\(delivery.database)")
            return conversation
        } catch {
            conversation.close()
            throw error
        }
    }
}

extension Conversation: KeyTarget {
    func send(_ request: [UInt8]) async throws(ImportError) { try await ask(request) }

    func nodeID() async throws(ImportError) -> NodeID? {
        do throws(ImportError) {
            return try await ask("CLUSTER", "MYID").text.flatMap { NodeID($0) }
        } catch {
            guard case .refused = error else { throw error }
            return nil
        }
    }
}
