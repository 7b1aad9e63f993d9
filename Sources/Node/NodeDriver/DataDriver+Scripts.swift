// A slow script may hold a partition for many seconds, and the data thread must not wait for it.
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
    /// How often the driver asks for the keys while a script has them.
    private static var keyPollInterval: Duration { .milliseconds(10) }

    /// Handles an input. ``ReplicatedStore/areKeysBusy`` says whether `body` may lock partitions.
    func takeInput(at now: Instant, _ body: () -> Void) {
        // A port may report an event before it returns.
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

    /// Handles an input that needs the keys, now or when they are free.
    func takeInputOnKeys(at now: Instant, _ input: @escaping (Instant) -> Void) {
        takeInput(at: now) {
            if store.areKeysBusy, !isStopped { postponed.inputs.append(input) } else { input(now) }
        }
    }

    func takePostponed(at now: Instant) {
        guard !postponed.inputs.isEmpty else { return }
        for input in exchange(&postponed, with: PostponedInputs()).inputs { input(now) }
    }

    /// Whether input on this link may need to lock partitions. The only exception is the link of a
    /// replica whose greeting has been answered.
    func needsKeys(_ link: DataLink) -> Bool {
        guard link.kind == .replication else { return true }
        return !replicator.replicas.contains { $0.id == link.id && $0.phase != .greeting }
    }
}
