// A slow Lua script may hold the lock of a partition of the keys for many seconds, and the data
// thread must not wait for it.
//
// So each input first asks for the right to lock partitions. Without it the driver still sends
// heartbeats and the backlog, takes acknowledgements and releases replies. Key jobs, full syncs,
// rewrites and migrations pause, and inputs that need keys are postponed in order. If an input has
// that right and a script is in its way, the script is undone and runs again; see `SlowScripts`.

import EmberCluster
import ShardReplication

/// The inputs that wait for the end of a slow script.
struct PostponedInputs {
    /// Links are not read while this many bytes are postponed. Heartbeats alone stay far below the
    /// limit, so they are still read, and timestamped, when they arrive.
    private static let byteLimit = 1 << 20

    var inputs: [(Instant) -> Void] = []
    /// The bytes received from links that the postponed inputs hold.
    var byteCount = 0

    var hasRoom: Bool { byteCount < Self.byteLimit }
}

extension DataDriver {
    /// How often the driver retries to get access to the keys while a slow script has them locked.
    private static var keyPollInterval: Duration { .milliseconds(10) }

    /// Runs `body`, the handler of an event, after trying to get access to the keys. If a slow
    /// script has them locked, ``ReplicatedStore/areKeysBusy`` is true and `body` must not touch
    /// them.
    func takeInput(at now: Instant, _ body: () -> Void) {
        // This call may be nested, because a method of `ports` can call back into the driver.
        guard !isTakingInput else { return body() }
        isTakingInput = true
        defer { isTakingInput = false }
        store.areKeysBusy = !ports.beginKeyWork(at: now)
        if store.areKeysBusy {
            body()
            timers.set(.keys, to: now.advanced(by: Self.keyPollInterval))
            if !isStopped { armTimer() }
        } else {
            prolongDrain(at: now)
            takePostponed(at: now)
            body()
            ports.endKeyWork()
        }
    }

    /// Runs an event handler that needs the keys. If a slow script has them locked, the handler is
    /// postponed until they are free.
    func takeInputOnKeys(at now: Instant, _ input: @escaping (Instant) -> Void) {
        takeInput(at: now) {
            if store.areKeysBusy, !isStopped { postponed.inputs.append(input) } else { input(now) }
        }
    }

    func takePostponed(at now: Instant) {
        guard !postponed.inputs.isEmpty else { return }
        for input in exchange(&postponed, with: PostponedInputs()).inputs { input(now) }
    }

    /// Whether handling input from this connection may need to lock keys. That is true of all
    /// connections except that of a replica which has completed its handshake.
    func needsKeys(_ link: DataLink) -> Bool {
        guard link.kind == .replication else { return true }
        return !replicator.replicas.contains { $0.id == link.id && $0.phase != .greeting }
    }
}
