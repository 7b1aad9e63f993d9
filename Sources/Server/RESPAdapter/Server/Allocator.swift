import Glibc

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
