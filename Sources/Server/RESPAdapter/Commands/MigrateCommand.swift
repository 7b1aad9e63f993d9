// `MIGRATE`: moves keys to a server outside of this cluster, such as a `redis-server`. Keys of an
// open slot go to its target through the data thread.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import KeyImport
import Keyspace
import RESPCodec

enum MigrateCommand {
    static func migrate(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let migration = try MigrateRequest(request)
        let slots = Set(migration.keys.map { keySlot($0, in: client.database) })
        guard let slot = slots.first, slots.count == 1 else { return reply.refuse(.crossSlot) }
        var removal = ServingGate.Request(.slot(slot), isWrite: true)
        removal.write = WriteSize(byteCount: request.frame.byteCount, .deletes)
        if client.gate.routing.openRoute(slot) != nil { removal.author = .keyTransfer }
        switch client.gate.admit(removal) {
        case .serve:
            let shipment = KeyShipment(
                request: migration, slot: slot, thread: client.thread, server: request.server)
            client.answerLater(
                PendingReply { service throws(ClusterError) in
                    try migration.authorize(by: service, isSlotOpen: false)
                    return await shipment.send()
                })
        case .openSlot(let route, isDiskFull: false):
            let hasKeys = migration.keys.contains {
                client.keyspace.contains($0, in: slot, now: client.wallMilliseconds)
            }
            client.answerLater(
                PendingReply { service throws(ClusterError) in
                    try migration.authorize(by: service, isSlotOpen: true)
                    return await hasKeys ? transfer(migration, by: route, service) : .text("NOKEY")
                })
        case .openSlot: reply.refuse(.diskFull)
        case .wait(let reason): client.wait(for: reason)
        case .refuse(let refusal): reply.refuse(refusal)
        case .readCopy, .serveWithoutLease: preconditionFailure("a write is admitted as a read")
        }
    }

    /// At a primary of an open slot. Keys go from the source to the target only.
    private static func transfer(
        _ request: MigrateRequest, by route: OpenRoute, _ service: ClusterService
    ) async -> LateReply {
        do throws(ImportError) {
            if let refusal = try await request.refusal(by: route, service) {
                return .error(refusal)
            }
        } catch {
            return .error(KeyShipment.line(for: error))
        }
        var transfer = KeyTransfer(
            of: request.keys, in: route.id, opening: route.opening,
            timeout: request.delivery.timeout)
        transfer.copies = request.copies
        transfer.replaces = request.replaces
        return switch await service.replicas.transfer(transfer) {
        case .done: .ok
        case .noKey: .text("NOKEY")
        case .refused(let line): .error(KeyShipment.line(for: .refused(line)))
        case .interrupted(let reason):
            .error("IOERR error or timeout reading to target instance: \(reason)")
        }
    }
}

/// The keys of one `MIGRATE`. They go one by one, so that each is here or there if something fails.
///
/// Redis executes nothing else meanwhile. Here only the clients of the slot wait, so that they
/// never find a key in two places. They get a turn between the keys.
struct KeyShipment: Sendable {
    let request: MigrateRequest
    let slot: HashSlot
    let thread: IOThread
    let server: ServerContext

    /// Clients get a turn after so long.
    private static let turnInterval = Duration.milliseconds(20)
    /// Clients that wait are polled once in a millisecond.
    private static let turnLength = Duration.milliseconds(2)

    func send() async -> LateReply {
        var target: (any KeyTarget)?
        // The other keys go all the same.
        var refusal: ImportError?
        var lastTurn = NodeClock.now()
        defer { target?.close() }
        do throws(ImportError) {
            for key in request.keys where try contains(key) {
                let target = try await connected(&target)
                if lastTurn.advanced(by: Self.turnInterval) <= NodeClock.now() {
                    try? await Task.sleep(for: Self.turnLength)
                    lastTurn = NodeClock.now()
                }
                do throws(ImportError) {
                    if let trouble = try await send(key, to: target) {
                        return .error(
                            """
                            IOERR \(trouble); the key now exists on both the source and the target
                            """)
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
        let new = try await server.service.imports.connect(by: request.delivery)
        target = new
        return new
    }

    /// - Returns: Why the key could not be removed here.
    private func send(
        _ key: [UInt8], to target: any KeyTarget
    ) async throws(ImportError) -> String? {
        // Another `MIGRATE` may have the slot.
        while !(await server.serving.hold(slot)) { try? await Task.sleep(for: .milliseconds(1)) }
        defer { server.serving.release(slot) }
        let (gate, now) = try refreshedGate()
        guard gate.admitsRemoval(from: slot) else {
            throw .interrupted("this node no longer serves the slot")
        }
        guard let parcel = server.keyspace.pack(key, in: slot, now: now) else { return nil }
        guard !parcel.payload.isEmpty else { throw .interrupted(DumpedKey.tooLarge) }
        try await target.send(KeyDelivery.request(for: parcel, replaces: request.replaces))
        if request.copies { return nil }
        switch try remove(parcel) {
        case .done: return nil
        case .changed: return "another node served the slot during the transfer"
        case .refused: return "this node is not accepting writes for the slot"
        }
    }

    private func contains(_ key: [UInt8]) throws(ImportError) -> Bool {
        server.keyspace.contains(key, in: slot, now: try refreshedGate().now)
    }

    /// Removes a key that has arrived, if this node still serves its slot.
    private func remove(_ parcel: KeyParcel) throws(ImportError) -> KeyParcel.Removal {
        let (gate, now) = try refreshedGate()
        guard gate.admitsRemoval(from: slot) else { return .refused }
        defer { server.persistence?.commit() }
        return server.keyspace.remove(parcel, in: slot, now: now)
    }

    private func refreshedGate() throws(ImportError) -> (gate: ServingGate, now: Int64) {
        guard let fresh = thread.refreshedGate() else { throw .interrupted("the node is stopping") }
        return fresh
    }

    /// The error texts of Redis.
    static func line(for error: ImportError) -> String {
        switch error {
        case .notReached: "IOERR error or timeout writing to target instance: \(error)"
        case .refused(let reason), .busy(let reason):
            "ERR Target instance replied with error: \(reason)"
        default: "ERR \(error)"
        }
    }
}
