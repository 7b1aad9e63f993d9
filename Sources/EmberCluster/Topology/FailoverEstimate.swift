/// The likely loss of a failover, judged by the last reports of the old primary (see
/// "Replicas and failover" in ShardReplication/DESIGN.md). A primary reports the end of its stream
/// with each renewal of its lease.
public struct FailoverEstimate: Identifiable, Hashable, Sendable {
    /// The id of the ``FailoverRecord`` that this estimate belongs to. It is 0 until the log entry
    /// is applied.
    public var id: Revision
    /// The time from the last report, or from the notice of the primary's death, until the failover
    /// began.
    public let silenceMilliseconds: UInt64
    /// Bytes that the successor lacks, if clients went on at their last rate for as long as the old
    /// primary could serve. Nil if the successor's data shows that they have become much faster.
    public let lostBytes: UInt64?
    /// When the leader got the last report whose writes the successor has, in milliseconds since
    /// 1970. Nil if the successor is behind all reports that the leader remembers.
    public let keptUntil: Int64?

    /// Creates the estimate for ``Failover/estimate``. Leave `id` at 0: the log assigns it.
    public init(
        id: Revision = 0, silenceMilliseconds: UInt64, lostBytes: UInt64?, keptUntil: Int64?
    ) {
        self.id = id
        self.silenceMilliseconds = silenceMilliseconds
        self.lostBytes = lostBytes
        self.keptUntil = keptUntil
    }
}

extension FailoverRecord {
    /// The best guess of the lost bytes; nil if nothing is known about them.
    public func estimatedLostBytes(by estimate: FailoverEstimate?) -> UInt64? {
        account.lostBytes ?? estimate?.lostBytes.map { max($0, knownLostBytes) }
    }
}
