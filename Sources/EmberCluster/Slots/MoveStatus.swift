/// The progress of a shard's primary in moving slots to another shard. These values change all the
/// time, so they are not in the log.
public struct MoveStatus: Hashable, Sendable {
    /// The steps of one batch of slots, in order. They repeat for the next batch.
    public enum Phase: UInt8, Hashable, Sendable, CaseIterable {
        /// Other moves go first, or the next attempt is not due yet.
        case waiting
        /// The keys are on their way.
        case copying
        /// The target has the keys, and is passing them to its replicas and its disk.
        case securing
        /// Only the cut-over is missing.
        case ready
        /// The cutover: commands for the slots wait until the change of owner is committed.
        case handingOver
    }

    /// The maximum number of statuses in one message. The sender drops the others.
    package static let countLimit = 1_000

    /// The migration that the move belongs to.
    public let job: JobID
    /// The shard whose primary reports this status.
    public let source: ShardID
    /// The shard that gets the slots. A job has one status for each pair of source and target.
    public let target: ShardID
    /// The phase of the current batch of slots.
    public var phase = Phase.waiting
    /// The bytes copied since the source began this move. Data that was copied twice counts twice.
    public var copiedBytes: UInt64 = 0
    /// Memory of the slots that still have to be copied.
    public var remainingBytes: UInt64 = 0
    /// The bytes of clients' writes that have not been sent to the target yet.
    public var backlogBytes: UInt64 = 0
    /// How often clients had to wait for slots that changed hands.
    public var pauseCount: UInt64 = 0
    /// The sum of these pauses.
    public var pausedMilliseconds: UInt64 = 0
    /// The number of connections to the target that have ended too early.
    public var retryCount: UInt64 = 0
    /// The copy rate over the last second; nil if nothing is being copied, or copying began less
    /// than a second ago.
    public var bytesPerSecond: UInt64?

    /// The status of a move that has not begun.
    public init(of job: JobID, from source: ShardID, to target: ShardID) {
        self.job = job
        self.source = source
        self.target = target
    }
}
