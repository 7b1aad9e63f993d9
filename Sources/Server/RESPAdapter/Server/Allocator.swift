import Glibc
import NIOCore
import Synchronization

/// The functions of mimalloc that `MEMORY` uses. They are looked up at run time, because only
/// `ember-node` links that library.
enum Allocator {
    private typealias Collect = @convention(c) (_ force: Bool) -> Void
    private typealias Output =
        @convention(c) (UnsafePointer<CChar>, UnsafeMutableRawPointer) -> Void
    private typealias Print = @convention(c) (Output, UnsafeMutableRawPointer) -> Void

    /// Gives the free pages of the calling thread back to the kernel.
    static func purge() {
        guard let symbol = dlsym(nil, "mi_collect") else { return }
        unsafeBitCast(symbol, to: Collect.self)(true)
    }

    /// The allocator's own report; nil with another allocator.
    static var report: String? {
        guard let symbol = dlsym(nil, "mi_stats_print_out") else { return nil }
        let append: Output = { part, text in
            text.assumingMemoryBound(to: String.self).pointee += String(cString: part)
        }
        var text = ""
        withUnsafeMutablePointer(to: &text) {
            unsafeBitCast(symbol, to: Print.self)(append, UnsafeMutableRawPointer($0))
        }
        return text
    }
}

extension ServerContext {
    /// Has each I/O thread purge its heap, and does not wait for that. One round runs at a time, so
    /// a client cannot fill the queues of the threads.
    func purgeHeaps() {
        let loops = acceptors.withLock { $0.loops }
        let round = pendingPurges.compareExchange(
            expected: 0, desired: loops.count, ordering: .relaxed)
        guard round.exchanged else { return }
        for loop in loops {
            loop.execute {
                Allocator.purge()
                self.pendingPurges.subtract(1, ordering: .relaxed)
            }
        }
    }
}
