/// The keys of this node on its disk (DESIGN D15).
package protocol KeyPersistence: Sendable {
    /// Hands the effects of all executed writes to the kernel, so that they survive the end of the
    /// process. To be called before their replies leave. Any thread may call this.
    func commit()

    var status: PersistenceStatus { get }
}

package struct PersistenceStatus: Hashable, Sendable {
    /// When the disk must have a write. The names are those of Redis' `appendfsync`.
    package enum Flushing: String, CaseIterable, Sendable {
        /// Within about a second.
        case everysec
        /// Before its reply.
        case always
    }

    package let flushing: Flushing
    /// Size of all files.
    package var byteCount = 0
    /// Whether copies of all keys are being written, to replace older files.
    package var isBaseUnderWay = false
    /// Why writes are refused; nil while the disk takes them.
    package var failure: String?
    /// Written and not flushed.
    package var isFlushDue = false
    /// The bytes that were read at the start, and how long that took.
    package var recoveredByteCount = 0
    package var recoveryTime = Duration.zero

    package init(_ flushing: Flushing) { self.flushing = flushing }
}
