// The counters of one I/O thread are one block of 64-bit words:
//
//   row 0        the totals of the thread, then two words for each of its recent maxima
//   row 1 + n    the command at index n of the table: its fields, then its histogram
//   behind them  a word for each slot: the nanoseconds of the commands on its keys
//
// Pages of rows that are never written take no memory.

import CMalloc
import EmberCluster
import Glibc
import Keyspace
import Synchronization

/// Only the owning thread writes, so a plain load and store add to a counter. They are atomic,
/// because any thread reads (hence unchecked). No counter is ever set back.
///
/// ``ServerStatistics`` frees the memory.
struct ThreadCounters: @unchecked Sendable {
    enum Total: Int {
        case commands
        case reads
        case writes
        case inputBytes
        case outputBytes
        case interruptedExpiryCycles
        /// The time in which the thread has written to the append-only log.
        case diskWriteNanoseconds
        /// The time in which it has waited for partitions.
        case lockWaitNanoseconds
    }

    /// The buffers of clients whose recent maximum is kept.
    enum Buffer: Int {
        case input = 16
        case output = 18
    }

    enum Field: Int {
        case calls
        case nanoseconds
        case rejected
        case failed
        /// The part of the nanoseconds in which a call has waited, and delayed no other client.
        case lateNanoseconds
    }

    private static var rowLength: Int { 256 }
    private static var histogramStart: Int { 5 }

    private let words: UnsafeMutablePointer<Atomic<UInt64>>
    private let slotStart: Int

    init(commandCount: Int) {
        slotStart = (1 + commandCount) * Self.rowLength
        let count = slotStart + HashSlot.count
        guard let zeros = calloc(count, MemoryLayout<UInt64>.stride) else {
            preconditionFailure("no memory for \(count) counters")
        }
        words = zeros.bindMemory(to: Atomic<UInt64>.self, capacity: count)
    }

    func deallocate() { free(words) }

    // MARK: The owner

    @inline(__always)
    func add(_ amount: Int, to total: Total) { add(amount, at: total.rawValue) }

    @inline(__always)
    func addCall(of id: CommandID, nanoseconds: Int64) {
        let row = Self.row(of: id)
        add(1, at: row &+ Field.calls.rawValue)
        add(Int(truncatingIfNeeded: nanoseconds), at: row &+ Field.nanoseconds.rawValue)
        add(1, at: row &+ Self.histogramStart &+ LatencyHistogram.bucket(of: nanoseconds))
    }

    @inline(__always)
    func addTime(_ nanoseconds: Int64, to slot: HashSlot) {
        add(Int(truncatingIfNeeded: nanoseconds), at: slotStart &+ slot.index)
    }

    /// The words of all slots are too many to stay in the processor's caches.
    @inline(__always)
    func prefetchTime(of slot: HashSlot) { ember_prefetch(words + (slotStart &+ slot.index)) }

    func increment(_ field: Field, of id: CommandID, by amount: Int = 1) {
        add(amount, at: Self.row(of: id) + field.rawValue)
    }

    /// A word has the number of its period above the size, so a later period is always larger.
    @inline(__always)
    func note(_ byteCount: Int, in buffer: Buffer, at now: Instant) {
        let period = Self.period(of: now)
        let index = buffer.rawValue &+ Int(truncatingIfNeeded: period & 1)
        let word = period &<< 32 | UInt64(UInt32(clamping: byteCount))
        words[index].store(max(load(index), word), ordering: .relaxed)
    }

    // MARK: Any thread

    subscript(total: Total) -> UInt64 { load(total.rawValue) }

    subscript(id: CommandID, field: Field) -> UInt64 { load(Self.row(of: id) + field.rawValue) }

    subscript(slot: HashSlot) -> UInt64 { load(slotStart + slot.index) }

    func addHistogram(of id: CommandID, to sum: inout LatencyHistogram) {
        let start = Self.row(of: id) + Self.histogramStart
        for bucket in sum.counts.indices { sum.counts[bucket] += load(start + bucket) }
    }

    /// The largest size in this period and the one before: within four to nine seconds.
    func recentMax(_ buffer: Buffer, at now: Instant) -> Int {
        (buffer.rawValue...buffer.rawValue + 1).map(load)
            .map { $0 >> 32 + 1 >= Self.period(of: now) ? Int($0 & 0xFFFF_FFFF) : 0 }.max() ?? 0
    }

    // MARK: Words

    @inline(__always)
    private static func row(of id: CommandID) -> Int { (id.index &+ 1) &* rowLength }

    @inline(__always)
    private static func period(of now: Instant) -> UInt64 {
        UInt64(truncatingIfNeeded: now.nanoseconds) &>> 32
    }

    @inline(__always)
    private func load(_ index: Int) -> UInt64 { words[index].load(ordering: .relaxed) }

    @inline(__always)
    private func add(_ amount: Int, at index: Int) {
        words[index].store(load(index) &+ UInt64(truncatingIfNeeded: amount), ordering: .relaxed)
    }
}
