// `MIGRATE`: moves keys to a server outside of this cluster, such as a `redis-server`. Keys of an
// open slot go to its target (`RESPConnection+OpenSlots`).

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import KeyImport
import Keyspace
import NIOCore
import RESPCodec

extension RESPConnection {
    func migrate(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        if mustWait { return postpone() }
        guard let order = MigrateOrder(frame, into: &reply) else { return }
        let slots = Set(order.keys.map { keySlot($0) })
        guard let slot = slots.first, slots.count == 1 else {
            return reply.error("CROSSSLOT Keys in request don't hash to the same slot")
        }
        if gate.isPaused(slot) { return postpone() }
        if let route = gate.openRoute(slot) { return migrate(order, by: route, into: &reply) }
        guard gate.admits(slot, isWrite: true) else { return gate.refuse(slot, into: &reply) }
        guard let eventLoop = state.pointee.context?.eventLoop else { return }
        let shipment = KeyShipment(
            order: order, slot: slot, connection: NIOLoopBound(self, eventLoop: eventLoop),
            eventLoop: eventLoop, service: server.service)
        answerLater { () async throws(ClusterError) -> LateReply in await shipment.send() }
    }

    fileprivate func contains(_ key: [UInt8], in slot: HashSlot) -> Bool {
        thread.state.pointee.refresh(server, at: 0)
        return keyspace.contains(key, in: slot, now: wallMilliseconds)
    }

    /// - Returns: Nil if there is no such key.
    /// - Throws: If this node does not serve the slot now.
    fileprivate func pack(
        _ key: [UInt8], in slot: HashSlot
    ) throws(ImportError) -> KeyParcel? {
        thread.state.pointee.refresh(server, at: 0)
        guard gate.admitsRemoval(from: slot) else {
            throw .interrupted("this node does not serve the slot any more")
        }
        return keyspace.pack(key, in: slot, now: wallMilliseconds)
    }

    /// Removes a key that has arrived, if this node still serves its slot.
    fileprivate func remove(_ parcel: KeyParcel, in slot: HashSlot) -> KeyParcel.Removal {
        thread.state.pointee.refresh(server, at: 0)
        guard gate.admitsRemoval(from: slot) else { return .refused }
        defer { server.persistence?.commit() }
        return keyspace.remove(parcel, in: slot, now: wallMilliseconds)
    }
}

/// The keys of one `MIGRATE`. They go one by one, so that each is here or there if something fails.
///
/// Redis executes nothing else meanwhile. Here only the clients of the slot wait, so that they
/// never find a key in two places. They get a turn between the keys.
struct KeyShipment: Sendable {
    let order: MigrateOrder
    let slot: HashSlot
    let connection: NIOLoopBound<RESPConnection>
    let eventLoop: any EventLoop
    let service: ClusterService

    /// Clients get a turn after so long.
    private static let turnInterval = Duration.milliseconds(20)
    /// Those who wait look once in a millisecond.
    private static let turnLength = Duration.milliseconds(2)

    func send() async -> LateReply {
        var target: (any KeyTarget)?
        // The other keys go all the same.
        var refusal: ImportError?
        var lastTurn = NodeClock.now()
        defer { target?.close() }
        do throws(ImportError) {
            for key in order.keys where try here({ $0.contains(key, in: slot) }) {
                let target = try await connected(&target)
                if lastTurn.advanced(by: Self.turnInterval) <= NodeClock.now() {
                    try? await Task.sleep(for: Self.turnLength)
                    lastTurn = NodeClock.now()
                }
                do throws(ImportError) {
                    if let trouble = try await send(key, to: target) {
                        return .error("IOERR \(trouble); the key is here and at the target")
                    }
                } catch {
                    guard case .refused = error else { throw error }
                    refusal = refusal ?? error
                }
            }
            if let refusal { throw refusal }
            return target == nil ? .text("NOKEY") : .written
        } catch {
            return .error(Self.line(for: error))
        }
    }

    private func connected(
        _ target: inout (any KeyTarget)?
    ) async throws(ImportError) -> any KeyTarget {
        if let target { return target }
        let new = try await service.imports.connect(by: order.delivery)
        target = new
        return new
    }

    /// - Returns: Why the key could not be removed here.
    private func send(
        _ key: [UInt8], to target: any KeyTarget
    ) async throws(ImportError) -> String? {
        // Another `MIGRATE` may have the slot.
        while !(await service.published.serving.hold(slot)) {
            try? await Task.sleep(for: .milliseconds(1))
        }
        defer { service.published.serving.release(slot) }
        let parcel = try here { (node) throws(ImportError) in try node.pack(key, in: slot) }
        guard let parcel else { return nil }
        try await target.send(KeyDelivery.request(for: parcel, replaces: order.replaces))
        if order.copies { return nil }
        switch try here({ $0.remove(parcel, in: slot) }) {
        case .done: return nil
        case .changed: return "another node has served the slot meanwhile"
        case .refused: return "this node takes no writes for the slot now"
        }
    }

    /// A server that has stopped has no event loop any more.
    private func here<Result>(
        _ body: (RESPConnection) throws(ImportError) -> Result
    ) throws(ImportError) -> Result {
        guard eventLoop.inEventLoop else { throw .interrupted("the node is stopping") }
        return try body(connection.value)
    }

    /// In the words of Redis.
    static func line(for error: ImportError) -> String {
        switch error {
        case .notReached: "IOERR error or timeout writing to target instance: \(error)"
        case .refused(let reason), .busy(let reason):
            "ERR Target instance replied with error: \(reason)"
        default: "ERR \(error)"
        }
    }
}
