package import ClusterEngine
package import EmberCluster

/// The node around the service layer. `NodeRuntime` implements it over the engine.
package protocol ControlPlane: Sendable {
    /// Where the engine publishes what it knows.
    var published: PublishedState { get }

    /// Hands a call to the engine and waits for its answer, or its time-out.
    ///
    /// - Parameter cluster: Refused when the node has moved to another one meanwhile; nil where it
    ///   does not matter.
    func call(
        _ call: EngineCall, in cluster: ClusterID?
    ) async throws(ClusterError) -> EngineAnswer

    /// The clock of views and leases: monotonic, counting suspend.
    func now() -> Instant

    /// Returns when the time has passed on that clock, or the task is cancelled.
    func sleep(for duration: Duration) async

    /// Milliseconds since 1970, to date jobs.
    func wallMilliseconds() -> Int64

    /// For the ids of jobs. Those of one millisecond are ordered by it.
    func randomNumber() -> UInt64
}

extension ControlPlane {
    package func call(_ call: EngineCall) async throws(ClusterError) -> EngineAnswer {
        try await self.call(call, in: nil)
    }

    package func sleep(for duration: Duration) async { try? await Task.sleep(for: duration) }
}

/// The type and the size of a key's value.
package struct ValueDescription: Hashable, Sendable {
    /// As `TYPE` names it.
    package let type: String
    /// The bytes of a string, and the elements of any other value.
    package let length: Int
    /// Of key and value, in bytes.
    package let memoryBytes: Int

    package init(type: String, length: Int, memoryBytes: Int) {
        self.type = type
        self.length = length
        self.memoryBytes = memoryBytes
    }
}

/// The keys on this node, for the control plane. Answers cover this node's keys only.
///
/// A slow script holds its partition for seconds. The few threads of HTTP and of tasks must not
/// wait for it, so their requests for keys use only ``perform(_:)`` or ``unlessStalled(_:)``.
package protocol SlotKeys: Sendable {
    /// Keys, memory and traffic of the slot on this node, even if another node serves it.
    func load(of slot: HashSlot) -> SlotLoad
    /// The same for many slots, by number.
    func statistics(of slots: SlotSet) -> [SlotStatistics]
    /// A page of at most `limit` keys. `cursor` is 0 at the start, and `next` is 0 at the end.
    func keys(in slot: HashSlot, from cursor: UInt64, limit: Int) -> (keys: [[UInt8]], next: UInt64)
    /// Nil if this node's store lacks the key.
    func describe(_ key: [UInt8], in database: Database?) -> ValueDescription?
    /// Keys of the slots that this node serves.
    var totalKeyCount: Int { get }

    /// Runs work on the store, on a thread that may wait for a partition.
    func perform<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value
    /// The same for a short read, which does not wait behind scans and backups.
    func read<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value
    /// Like ``perform(_:)``, or like ``read(_:)`` if the work is short, but the result is nil after
    /// the timeout. The work is still done then, in its turn.
    func perform<Value: Sendable>(
        within timeout: Duration, isShort: Bool, _ work: @escaping @Sendable () -> Value
    ) async -> Value?
    /// Runs a short read of the store, and waits for it. Nil if a slow script is in its way, or
    /// a command that takes over a second.
    func unlessStalled<Value: Sendable>(_ read: @escaping @Sendable () -> Value) -> Value?
}

extension SlotKeys {
    /// For a store without locks.
    package func statistics(of slots: SlotSet) -> [SlotStatistics] {
        SlotStatistics.list(slots, load: load)
    }

    /// For a store without scripts.
    package func perform<Value: Sendable>(
        within timeout: Duration, isShort: Bool, _ work: @escaping @Sendable () -> Value
    ) async -> Value? {
        await isShort ? read(work) : perform(work)
    }

    /// For a store without scripts.
    package func perform<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        work()
    }

    /// For a store without scripts.
    package func read<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        body()
    }

    /// For a store without scripts.
    package func unlessStalled<Value: Sendable>(_ read: @escaping @Sendable () -> Value) -> Value? {
        read()
    }

    /// Counts the keys in this node's store, even if another node serves the slot.
    package func keyCount(in slot: HashSlot) -> Int { load(of: slot).keyCount }
}
