package import ClusterEngine
package import ClusterService
package import EmberCluster
package import Keyspace

/// The simulated node as the service layer sees it: the counterpart of `NodeRuntime`.
///
/// Confined to the thread that runs the world, as everything in it.
package final class SimControl: ControlPlane, @unchecked Sendable {
    private unowned let world: World
    private let node: SimNode
    private let process: SimProcess
    private let id: ProcessID

    init(world: World, node: SimNode, process: SimProcess) {
        self.world = world
        self.node = node
        self.process = process
        id = node.processID
    }

    package var published: PublishedState { process.published }

    package func call(
        _ call: EngineCall, in cluster: ClusterID?
    ) async throws(ClusterError) -> EngineAnswer {
        if case .propose(let command) = call {
            world.checker(MaintenanceChecker.self)?.proposed(command, by: process)
        }
        let result: Result<EngineAnswer, ClusterError> = await withUnsafeContinuation { answer in
            world.hand(call, in: cluster, to: process, of: node, answer)
        }
        return try result.get()
    }

    package func now() -> Instant { node.clock.now(at: world.time) }

    package func sleep(for duration: Duration) async {
        // Only the archive's tasks reach anything but the engine, which a pause stops anyway.
        guard world.storage.archive != nil else {
            return await world.sleep(duration.wholeNanoseconds)
        }
        await world.sleep(duration.wholeNanoseconds, in: id)
    }

    package func wallMilliseconds() -> Int64 { node.clock.wallMilliseconds(at: world.time) }

    package func randomNumber() -> UInt64 { world.jobRandom.next() }
}

/// The keys of a simulated node, for the service layer.
///
/// Confined to the thread that runs the world.
package struct SimKeys: SlotKeys, InspectedKeyspace, RDBSource, @unchecked Sendable {
    private let process: SimProcess

    init(_ process: SimProcess) { self.process = process }

    package func load(of slot: HashSlot) -> SlotLoad { process.keyspace.load(of: slot) }

    package func keys(in slot: HashSlot, from cursor: UInt64, limit: Int) -> (
        keys: [[UInt8]], next: UInt64
    ) {
        process.keyspace.keys(in: slot, from: cursor, limit: limit, byteLimit: .max)
    }

    package func describe(_ key: [UInt8], in database: Database?) -> ValueDescription? {
        process.keyspace.describe(key, in: database, now: .min).map {
            ValueDescription(type: "\($0.type.name)", length: $0.length, memoryBytes: $0.byteCount)
        }
    }

    package var totalKeyCount: Int {
        process.keyspace.follow(process.published.routing.owned, at: .zero)
        return process.keyspace.totalKeyCount()
    }

    package func follow(_ owned: OwnedSlots, at now: Instant) {
        process.keyspace.follow(owned, at: now)
    }

    package func advance(
        _ scan: inout KeyScan, opening: Revision?, _ body: (ScannedKey) -> Void
    ) -> ScanStop? {
        process.keyspace.advance(&scan, opening: opening, body)
    }

    package func beginSampling(_ id: UInt64, in database: Database?, by order: HotKeyOrder) -> Bool
    {
        process.keyspace.beginSampling(id, in: database, by: order)
    }

    package func endSampling(_ id: UInt64, limit: Int) -> HotKeys {
        process.keyspace.endSampling(id, limit: limit)
    }

    package var loadCount: Int { process.keyspace.loadCount }

    package func read(
        _ reader: inout RDBSlotReader, into bytes: inout [UInt8]
    ) -> RDBSlotReader.Piece {
        process.keyspace.read(&reader, into: &bytes)
    }

    package func cancel(_ reader: inout RDBSlotReader) { process.keyspace.cancel(&reader) }
}
