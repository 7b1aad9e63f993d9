// The connection's side of open slots: `ASKING`, commands on their keys, and `MIGRATE`.
// `ServingGate` decides about commands, and the data thread moves the keys.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import KeyImport
import Keyspace
import RESPCodec

extension RESPConnection {
    /// `ASKING` counts for one command. As in Redis, a transaction is one command.
    func endAsking() { if !state.pointee.isInTransaction { state.pointee.isAsking = false } }

    func executeInOpenSlot(_ id: CommandID, _ frame: CommandFrame, by route: OpenRoute) {
        let shared = thread.state
        let call = KeyspaceCall(id, frame, slot: route.id, now: wallMilliseconds)
        let (gate, mark) = (gate, shared.pointee.reply.count)
        let admission = gate.execute(
            call, by: route, isAsking: isAsking, in: keyspace, into: &shared.pointee.reply)
        guard admission != .postponed else { return postpone() }
        if route.role != .replica { shared.pointee.dependsOnKeys = true }
        if id.isWrite { noteWrite(shared.pointee.reply.bytes, since: mark) }
        if id.mayTakeLong { shared.pointee.gate.nextRefresh = 0 }
    }

    /// `ASK` says that a key is not here. It waits like a read, because a failover may bring the
    /// key back.
    func dependOnOpenSlots() {
        if gate.routing.hasOpenSlots, gate.mayRead { thread.state.pointee.dependsOnKeys = true }
    }

    /// `MIGRATE` at a primary of an open slot. Keys go from the source to the target only.
    func migrate(_ order: MigrateOrder, by route: OpenRoute, into reply: inout ReplyWriter) {
        guard gate.mayServe else { return gate.refuseAnySlot(into: &reply) }
        let hasKeys = order.keys.contains {
            keyspace.contains($0, in: route.id, now: wallMilliseconds)
        }
        let service = server.service
        answerLater { () async throws(ClusterError) -> LateReply in
            guard hasKeys else { return .text("NOKEY") }
            do throws(ImportError) {
                if let refusal = try await order.refusal(by: route, service) {
                    return .error(refusal)
                }
            } catch {
                return .error(KeyShipment.line(for: error))
            }
            var transfer = KeyTransfer(
                of: order.keys, in: route.id, opening: route.opening,
                timeout: order.delivery.timeout)
            (transfer.copies, transfer.replaces) = (order.copies, order.replaces)
            return switch await service.replicas.transfer(transfer) {
            case .done: .ok
            case .noKey: .text("NOKEY")
            case .refused(let line): .error(KeyShipment.line(for: .refused(line)))
            case .interrupted(let reason):
                .error("IOERR error or timeout reading to target instance: \(reason)")
            }
        }
    }
}

extension MigrateOrder {
    /// Why the keys of an open slot cannot go where the order says; nil if they can. Members refuse
    /// as they would refuse `RESTORE-ASKING`.
    fileprivate func refusal(
        by route: OpenRoute, _ service: ClusterService
    ) async throws(ImportError) -> String? {
        let receiver = try await receiver(in: service)
        let state = service.view.state
        guard let open = state.openSlots[route.id], let receiver,
            let source = state.primary(of: open.slot), let target = state.shards[open.target]
        else {
            return "ERR Slot \(route.id) is open, so its keys can go to the importing node only"
        }
        let line: String
        if delivery.database != 0 {
            line = "ERR SELECT is not allowed in cluster mode"
        } else if receiver == target.primary, route.role == .source, !open.isReturning {
            return nil
        } else if receiver == source.id, let address = route.target {
            line = "ASK \(open.slot) \(address)"
        } else {
            line = "MOVED \(open.slot) \(source.address.resp)"
        }
        return KeyShipment.line(for: .refused(line))
    }

    /// The member that the order names; nil for a stranger. Scripts may know a member by another
    /// host name than it announces, so the server is asked then.
    private func receiver(in service: ClusterService) async throws(ImportError) -> NodeID? {
        let (nodes, address) = (service.view.state.nodes, delivery.address)
        let named = nodes.first {
            $0.address.respPort == address.port && $0.address.host == address.host
        }
        if let named { return named.id }
        let server = try await service.imports.connect(by: delivery)
        defer { server.close() }
        return try await server.nodeID().flatMap { nodes[$0]?.id }
    }
}
