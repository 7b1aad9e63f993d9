package import ClusterEngine
package import EmberCluster

/// The interface through which the service reaches its node's cluster engine and clocks.
/// `NodeRuntime` implements it.
package protocol ControlPlane: Sendable {
    /// Where the engine publishes what it knows.
    var published: PublishedState { get }

    /// Hands a call to the engine and waits for its answer, or its time-out.
    ///
    /// - Parameter cluster: The cluster that the call is meant for. The call is refused if the node
    ///   has moved to another cluster meanwhile. Nil skips this check.
    func call(
        _ call: EngineCall, in cluster: ClusterID?
    ) async throws(ClusterError) -> EngineAnswer

    /// The current time on the monotonic clock that leases use. That clock keeps running while the
    /// machine is suspended.
    func now() -> Instant

    /// Returns when the time has passed on that clock, or the task is cancelled.
    func sleep(for duration: Duration) async

    /// The pause of a periodic task. It may end up to a second early, so that the node can wake
    /// once for all such tasks.
    func sleep(upTo duration: Duration) async

    /// Milliseconds since 1970, to date jobs.
    func wallMilliseconds() -> Int64

    /// A random number, for example for job ids. It decides the order of ids made in the same
    /// millisecond.
    func randomNumber() -> UInt64
}

extension ControlPlane {
    package func call(_ call: EngineCall) async throws(ClusterError) -> EngineAnswer {
        try await self.call(call, in: nil)
    }

    package func sleep(for duration: Duration) async { try? await Task.sleep(for: duration) }

    package func sleep(upTo duration: Duration) async { await sleep(for: duration) }
}

/// The type and the size of a key's value.
package struct ValueDescription: Hashable, Sendable {
    /// The name of the type, as the `TYPE` command returns it.
    package let type: String
    /// The bytes of a string, and the elements of any other value.
    package let length: Int
    /// The memory that the key and its value use, in bytes.
    package let memoryBytes: Int

    package init(type: String, length: Int, memoryBytes: Int) {
        self.type = type
        self.length = length
        self.memoryBytes = memoryBytes
    }
}

/// The keys on this node, for the control plane. Answers cover this node's keys only.
///
/// A slow script can hold the lock of its partition for seconds. The few threads that run HTTP and
/// tasks must not block on that lock, so they access keys only through ``perform(_:)`` or
/// ``unlessStalled(_:)``.
package protocol SlotKeys: Sendable {
    /// Keys, memory and traffic of the slot on this node, even if another node serves it.
    func load(of slot: HashSlot) -> SlotLoad
    /// The load of each of these slots, in the order of their numbers.
    func statistics(of slots: SlotSet) -> [SlotStatistics]
    /// A page of at most `limit` keys. `cursor` is 0 at the start, and `next` is 0 at the end.
    func keys(in slot: HashSlot, from cursor: UInt64, limit: Int) -> (keys: [[UInt8]], next: UInt64)
    /// The type and size of a key's value; nil if this node's store lacks the key.
    func describe(_ key: [UInt8], in database: Database?) -> ValueDescription?
    /// Keys of the slots that this node serves.
    var totalKeyCount: Int { get }

    /// Runs work on the store, on a thread that is allowed to block on the store's locks.
    func perform<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value
    /// Runs a short read of the store. Unlike ``perform(_:)``, it does not wait behind scans and
    /// backups.
    func read<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value
    /// Like ``perform(_:)``, or like ``read(_:)`` if the work is short, but returns nil after the
    /// timeout. The work then stays queued, and still runs later.
    func perform<Value: Sendable>(
        within timeout: Duration, isShort: Bool, _ work: @escaping @Sendable () -> Value
    ) async -> Value?
    /// Runs a short read of the store, and waits for it. Nil if a slow script is in its way, or
    /// a command that takes over a second.
    func unlessStalled<Value: Sendable>(_ read: @escaping @Sendable () -> Value) -> Value?
}

extension SlotKeys {
    /// The default for a store without locks: reads the load of each slot in turn.
    package func statistics(of slots: SlotSet) -> [SlotStatistics] {
        SlotStatistics.list(slots, load: load)
    }

    /// The default for a store without slow scripts: runs the work with no timeout.
    package func perform<Value: Sendable>(
        within timeout: Duration, isShort: Bool, _ work: @escaping @Sendable () -> Value
    ) async -> Value? {
        await isShort ? read(work) : perform(work)
    }

    /// The default for a store without slow scripts: runs the work on the caller's thread.
    package func perform<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        work()
    }

    /// The default for a store without slow scripts: runs the read on the caller's thread.
    package func read<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        body()
    }

    /// The default for a store without slow scripts: runs the read at once, and never returns nil.
    package func unlessStalled<Value: Sendable>(_ read: @escaping @Sendable () -> Value) -> Value? {
        read()
    }

    /// Counts the keys in this node's store, even if another node serves the slot.
    package func keyCount(in slot: HashSlot) -> Int { load(of: slot).keyCount }
}
