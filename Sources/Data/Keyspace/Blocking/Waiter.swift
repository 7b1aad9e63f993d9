// Blocked clients wait in the partition of their keys (see "Blocked clients" in
// Keyspace/DESIGN.md).
//
//     idle → waiting         the handler of a blocking command has found nothing
//     waiting → served       a write has run the handler again, and the reply is ready
//     waiting → suspended    the client must route its request again; it keeps its position
//     suspended → waiting    the handler has found nothing again
//     any → idle             the client has released the waiter

package import EmberCluster
package import RESPCodec

/// The blocking command of one client. The client uses it again for its next one.
///
/// Owner: from the moment it blocks until its release, the partition of its slot, under whose lock
/// it changes (hence unchecked). Otherwise the client.
public final class Waiter: @unchecked Sendable {
    enum State: Equatable {
        case idle
        case waiting
        case suspended
        case served([UInt8])
    }

    /// The blocked command. It does not change until the release.
    package struct Request {
        package let command: CommandID
        package let slot: HashSlot
        /// In Unix milliseconds; `Int64.max` for none.
        package let deadline: Int64
        /// Memory of the request and of its positions in the queues.
        package let byteCount: Int
        let arguments: StoredFrame
        let keys: Range<Int>
        let type: ValueType
        let version: RESPVersion
        let replyByteLimit: Int
        let spareByteCount: (@Sendable () -> Int)?
        /// Waiters with lower tickets are served first.
        let ticket: UInt64

        /// Calls `body` with the arguments, as the handler has rewritten them.
        package func withFrame(_ body: (CommandFrame) -> Void) { arguments.withFrame(body) }
    }

    /// Nil while the waiter is idle.
    package internal(set) var request: Request?
    /// A command that would need more memory to wait gets an error.
    package var byteLimit = Int.max
    var state = State.idle
    let isConnected: @Sendable () -> Bool
    let isAuthorized: @Sendable (HashSlot) -> Bool
    let wake: @Sendable () -> Void

    /// The functions are called on any thread, under the lock of a partition.
    ///
    /// - Parameters:
    ///   - isConnected: Asked just before a write is executed for the client.
    ///   - isAuthorized: False if the rights of the client may have changed since it has sent the
    ///     command, or if the slot is closed to clients. The waiter is then suspended, and not
    ///     served.
    ///   - wake: The waiter is served or suspended. The client calls
    ///     ``EmbeddedKeyspace/suspend(_:)`` soon, but not from within this function.
    package init(
        isConnected: @escaping @Sendable () -> Bool,
        isAuthorized: @escaping @Sendable (HashSlot) -> Bool = { _ in true },
        wake: @escaping @Sendable () -> Void
    ) {
        self.isConnected = isConnected
        self.isAuthorized = isAuthorized
        self.wake = wake
    }

    /// Does nothing unless the waiter is waiting.
    func suspendAndWake() {
        guard state == .waiting else { return }
        state = .suspended
        wake()
    }
}

/// A copy of the arguments of a request.
struct StoredFrame {
    private var bytes: [UInt8] = []
    private var ranges: [ArgumentRange] = []

    init(_ frame: CommandFrame) {
        bytes.reserveCapacity(frame.byteCount)
        ranges.reserveCapacity(frame.count)
        for position in 0..<frame.count {
            let argument = frame[position]
            ranges.append(ArgumentRange(offset: UInt32(bytes.count), count: UInt32(argument.count)))
            bytes += argument
        }
    }

    func withFrame(_ body: (CommandFrame) -> Void) {
        bytes.withUnsafeBytes { bytes in
            ranges.withUnsafeBufferPointer { list in
                body(
                    CommandFrame(
                        base: bytes.baseAddress!, ranges: list.baseAddress!, count: list.count))
            }
        }
    }
}

extension KeyspaceCall {
    /// Whether the command has blocked before, and runs again.
    var isRetry: Bool { waiter?.takeUnretainedValue().request != nil }
}

extension EmbeddedKeyspace {
    /// Stops serving a waiter that has blocked. It keeps its position, and waits again if its
    /// request is executed and finds nothing.
    ///
    /// - Returns: The reply, if the waiter has been served. Its effects are in the sink.
    package func suspend(_ waiter: Waiter) -> [UInt8]? {
        guard let slot = waiter.request?.slot else { return nil }
        return withPartition(of: slot) { _ in
            if case .served(let reply) = waiter.state { return reply }
            waiter.state = .suspended
            return nil
        }
    }

    /// Ends the wait, and makes the waiter idle. The reply of a served waiter is dropped.
    package func release(_ waiter: Waiter) {
        guard let slot = waiter.request?.slot else { return }
        withPartition(of: slot) { partition in
            if waiter.state == .waiting || waiter.state == .suspended { partition.dequeue(waiter) }
            waiter.state = .idle
            waiter.request = nil
        }
    }
}
