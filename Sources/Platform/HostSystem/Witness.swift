import CWitness
import Glibc
package import NIOCore
import Synchronization

/// A small process that notifies others when this one has died (see "Leases" in
/// ClusterEngine/DESIGN.md). It knows that for sure, so nobody has to wait until a lease has run
/// out.
///
/// It sends the message that it was last given. It ends with the process that it watches.
package final class Witness: Sendable {
    /// A number in memory that the witness reads after the death of this process.
    ///
    /// `@unchecked`: the memory is never freed, and the number is atomic.
    package struct Offset: @unchecked Sendable {
        fileprivate let witness: OpaquePointer

        package func set(_ value: UInt64) { ember_witness_set_offset(witness, value) }
    }

    /// The end of the replication stream. Any thread may set it, without a lock.
    package let offset: Offset
    /// Guards the pointer. Nil after ``dismiss()``.
    private let process: Mutex<OpaquePointer?>

    /// Starts the witness. To be called before this process has much memory.
    ///
    /// - Returns: Nil if the system refuses.
    package init?() {
        guard let process = ember_witness_start(CommandLine.argc, CommandLine.unsafeArgv) else {
            return nil
        }
        let offset = Offset(witness: process)
        self.offset = offset
        self.process = Mutex(offset.witness)
    }

    /// Sets the message that the witness sends if this process dies. Receivers beyond
    /// ``receiverLimit`` and messages that fit in no datagram are left out.
    ///
    /// - Parameters:
    ///   - checksumPosition: If set, the witness writes ``offset`` into the last eight bytes, and
    ///     here the CRC32C of all other bytes.
    ///   - seal: If set, the witness seals the message last. The header ends with the nonce.
    package func setNotice(
        _ message: [UInt8], for receivers: [SocketAddress], checksumPosition: Int? = nil,
        seal: (header: [UInt8], key: [UInt8])? = nil
    ) {
        if let seal {
            precondition(seal.header.count == EMBER_WITNESS_HEADER, "the seal has another header")
            precondition(seal.key.count == EMBER_WITNESS_KEY, "the seal has another key")
        }
        let addresses = receivers.prefix(Self.receiverLimit).map { address in
            var storage = sockaddr_storage()
            address.withSockAddr { source, size in
                withUnsafeMutableBytes(of: &storage) {
                    $0.copyMemory(from: UnsafeRawBufferPointer(start: source, count: size))
                }
            }
            return storage
        }
        process.withLock { process in
            guard let process else { return }
            ember_witness_set_notice(
                process, message, message.count, checksumPosition ?? -1, seal?.header, seal?.key,
                addresses, addresses.count)
        }
    }

    /// Sets the sockets that stay open for a second if this process dies, so that their peers get
    /// all that was written. The kernel would otherwise reset a connection with unread input, and
    /// drop its unsent output. A socket is not closed before a later call has left it out.
    ///
    /// - Returns: Whether all of them are held.
    package func hold(_ sockets: [CInt]) -> Bool {
        // Also after a dismissal, to let go of them.
        process.withLock { _ in ember_witness_hold(offset.witness, sockets, sockets.count) }
    }

    /// The shared memory has a fixed size, with room for this many addresses.
    package static let receiverLimit = EMBER_WITNESS_RECEIVERS

    /// Whether the witness has ended although it was not dismissed. A stopped one is continued.
    package var isLost: Bool {
        process.withLock { process in process.map { !ember_witness_is_running($0) } ?? false }
    }

    /// Starts a witness with the message of the lost one. If the system refuses, it stays lost.
    package func replace() {
        process.withLock { process in
            if let process { ember_witness_replace(process) }
        }
    }

    /// Ends the witness. This process has announced its own stop.
    package func dismiss() {
        process.withLock { process in
            if let process { ember_witness_dismiss(process) }
            process = nil
        }
    }
}
