/// Which protocol a connection speaks; `HELLO` switches it.
package enum RESPVersion: Int, Hashable, Sendable {
    case two = 2
    case three = 3
}

/// Composes replies into one growable block of raw memory.
///
/// A connection's handler composes everything that one read asked for, copies ``bytes`` out once,
/// and calls ``removeAll()``; it takes large replies with ``takeParts(_:)``. Types that RESP2 does
/// not have are written the way Redis writes them for RESP2 clients.
///
/// Owner: one connection (or one I/O thread); not shared.
public struct ReplyWriter: ~Copyable {
    /// Given back by ``removeAll()`` when a large reply made the block larger than this.
    private static let retainedCapacity = 256 << 10
    /// The size of the block that follows a large one.
    static let initialCapacity = 4_096

    /// A reply up to this size needs none of the memory that all clients share.
    private static let smallByteCount = 64 << 10

    /// Decides the form of nulls, maps, sets, doubles and verbatim strings.
    package var version: RESPVersion
    var base: UnsafeMutableRawPointer
    var capacity: Int
    /// Room for the replies that were last given away, in case the next ones are as large.
    var expectedCapacity = 0
    /// Bytes composed so far.
    package internal(set) var count = 0
    /// Whether large strings may be lent instead of copied. ``bytes`` has gaps in their place, so
    /// the owner must use ``takeParts(_:)``.
    package var acceptsLoans = false
    /// In the order of their positions.
    var loans: [Loan] = []
    /// Strings are left out while more bytes than this are composed. So one value of any size fits,
    /// and a request that names it many times takes no more memory than the limit and that value.
    package var byteLimit = Int.max
    /// Whether a string was left out. The bytes are no valid reply then, until
    /// ``replaceOverflow(since:isOfWrite:)``.
    package private(set) var hasOverflowed = false
    /// The bytes that can wait for the client now. Its connection is closed if there are more.
    package var spareByteCount: (@Sendable () -> Int)?
    /// Whether the command has left its keys unchanged because of the overflow.
    private var isRefused = false
    /// The offset in the shard's stream behind the last write that the composed replies depend on.
    /// `UInt64.max` stands for all writes so far.
    package private(set) var dependency: UInt64 = 0

    package init(version: RESPVersion = .two, capacity: Int = 4_096) {
        precondition(capacity > 0, "capacity \(capacity)")
        self.version = version
        self.capacity = capacity
        base = .allocate(byteCount: capacity, alignment: 16)
    }

    deinit {
        for loan in loans { loan.bytes.release(loan.bytes.block) }
        base.deallocate()
    }

    package var isEmpty: Bool { count == 0 }

    /// The composed bytes; valid until the next change.
    package var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: base, count: count) }

    /// Keeps the memory for the next batch, unless the block has grown large.
    package mutating func removeAll() {
        count = 0
        dependency = 0
        if !loans.isEmpty { releaseLoans(since: 0) }
        if capacity > Self.retainedCapacity { reallocate(capacity: Self.initialCapacity) }
    }

    /// Raises ``dependency``.
    @inline(__always)
    package mutating func depend(on offset: UInt64) { dependency = max(dependency, offset) }

    /// For a reply that may show any key.
    @inline(__always)
    package mutating func dependOnAllWrites() { dependency = .max }

    /// Takes back everything composed since `count` was `mark`.
    package mutating func truncate(to mark: Int) {
        precondition(mark <= count, "mark \(mark) beyond \(count)")
        count = mark
        if !loans.isEmpty { releaseLoans(since: mark) }
    }

    /// Writes an error in place of the reply that began at `mark` and has overflowed.
    ///
    /// - Parameter isOfWrite: Whether the command may have changed keys.
    @inline(never)
    package mutating func replaceOverflow(since mark: Int, isOfWrite: Bool) {
        truncate(to: mark)
        defer {
            hasOverflowed = false
            isRefused = false
        }
        guard !isRefused else {
            return error(
                """
                ERR the command was not executed, because its reply exceeds a limit \
                (--client-buffer-limit, --max-memory-clients, --max-memory); request less data at \
                a time
                """)
        }
        error(
            isOfWrite
                ? """
                ERR the command was executed, but its reply exceeds the limit for one request \
                (--client-buffer-limit, --max-memory) and was discarded
                """
                : """
                ERR the reply exceeds the limit for one request (--client-buffer-limit, \
                --max-memory); request less data at a time
                """)
    }

    /// Whether the client will get the reply. A command that answers with the data that it removes
    /// asks this first. After false it changes nothing, and the reply has overflowed.
    ///
    /// - Parameter byteCount: Of one string that is still to be written.
    @inline(__always)
    package mutating func admitsRemoval(adding byteCount: Int? = nil) -> Bool {
        if byteCount != nil { _ = admitsString() }
        let total = count &+ (byteCount ?? 0)
        return !hasOverflowed && total <= Self.smallByteCount || admitsLargeRemoval(total)
    }

    /// The same for an array of strings of these sizes, which is still to be written.
    package mutating func admitsRemoval(ofStrings byteCounts: some Sequence<Int>) -> Bool {
        // More than the head and the end of a string, or the head of the array.
        let framing = 16
        var total = framing
        for byteCount in byteCounts {
            if count + total > byteLimit { hasOverflowed = true }
            total += byteCount + framing
        }
        return admitsRemoval(adding: total)
    }

    @inline(never)
    private mutating func admitsLargeRemoval(_ byteCount: Int) -> Bool {
        if !hasOverflowed, byteCount <= spareByteCount?() ?? .max { return true }
        refuseForSize()
        return false
    }

    /// The command leaves no change, because of the size of its reply. The reply has overflowed.
    package mutating func refuseForSize() {
        hasOverflowed = true
        isRefused = true
    }

    /// Whether another string may be written.
    @inline(__always)
    mutating func admitsString() -> Bool {
        if count <= byteLimit { return true }
        hasOverflowed = true
        return false
    }

    /// Moves what was written since `start` in front of what was written between `mark` and
    /// `start`: how a header is put before elements that had to be counted first.
    package mutating func bringForward(from start: Int, to mark: Int) {
        precondition(mark <= start && start <= count, "\(mark) <= \(start) <= \(count)")
        precondition(loans.last?.end ?? 0 <= mark, "a lent string would move")
        let length = count - start
        reserve(length)
        (base + count).copyMemory(from: base + start, byteCount: length)
        (base + mark + length).copyMemory(from: base + mark, byteCount: start - mark)
        (base + mark).copyMemory(from: base + count, byteCount: length)
    }

    // MARK: Raw memory

    @inline(__always)
    mutating func reserve(_ needed: Int) {
        if capacity &- count < needed { grow(needed) }
    }

    /// A large value gets some room behind it, so that the next few bytes do not copy it again.
    /// A reply of many elements skips the doublings that the last large one has needed.
    @inline(never)
    private mutating func grow(_ needed: Int) {
        var larger = max(capacity * 2, count + needed + needed / 16)
        if count > needed / 2 {
            larger = max(larger, expectedCapacity)
            expectedCapacity = 0
        }
        reallocate(capacity: larger)
    }

    private mutating func reallocate(capacity newCapacity: Int) {
        let larger = UnsafeMutableRawPointer.allocate(byteCount: newCapacity, alignment: 16)
        copyComposed(to: larger)
        base.deallocate()
        base = larger
        capacity = newCapacity
    }

    @inline(__always)
    mutating func put(_ byte: UInt8) {
        base.storeBytes(of: byte, toByteOffset: count, as: UInt8.self)
        count &+= 1
    }

    @inline(__always)
    mutating func putLineEnd() {
        base.storeBytes(of: 0x0A0D, toByteOffset: count, as: UInt16.self)
        count &+= 2
    }

    @inline(__always)
    mutating func put(_ source: UnsafeRawPointer, count length: Int) {
        (base + count).copyMemory(from: source, byteCount: length)
        count &+= length
    }

    /// `<marker><number>\r\n`.
    @inline(__always)
    mutating func putNumberLine(_ marker: UInt8, _ value: Int64) {
        reserve(decimalByteLimit &+ 3)
        put(marker)
        if value >= 0, value < 10 {
            put(UInt8(truncatingIfNeeded: value) &+ UInt8(ascii: "0"))
        } else if value >= 10, value < 100 {
            // The length of most elements.
            let small = UInt8(truncatingIfNeeded: value)
            put(small / 10 &+ UInt8(ascii: "0"))
            put(small % 10 &+ UInt8(ascii: "0"))
        } else {
            count &+= writeDecimal(value, to: base + count)
        }
        putLineEnd()
    }
}

extension ReplyWriter {
    /// Bytes that are already RESP: a cached reply, or one that came from elsewhere.
    package mutating func raw(_ reply: UnsafeRawBufferPointer) {
        guard let source = reply.baseAddress else { return }
        reserve(reply.count)
        put(source, count: reply.count)
    }

    package mutating func raw(_ reply: StaticString) {
        reserve(reply.utf8CodeUnitCount)
        put(reply.utf8Start, count: reply.utf8CodeUnitCount)
    }

    package mutating func ok() {
        raw("+OK\r\n")
    }

    /// A simple string; the text holds no line end.
    package mutating func simple(_ text: StaticString) {
        putLine(UInt8(ascii: "+"), text)
    }

    /// A simple string that was made at run time. Line ends become blanks, as in Redis.
    package mutating func simple(text: String) {
        putLine(UInt8(ascii: "+"), text)
    }

    /// An error line such as `ERR syntax error`; the text holds no line end.
    package mutating func error(_ text: StaticString) {
        putLine(UInt8(ascii: "-"), text)
    }

    /// An error line that was made at run time. Line ends become blanks, as in Redis.
    package mutating func error(text: String) {
        putLine(UInt8(ascii: "-"), text)
    }

    /// An error line that quotes bytes from outside, which may be no text at all.
    package mutating func error(_ before: StaticString, _ quoted: UnsafeRawBufferPointer) {
        guard admitsString() else { return }
        reserve(before.utf8CodeUnitCount + quoted.count + 3)
        put(UInt8(ascii: "-"))
        put(before.utf8Start, count: before.utf8CodeUnitCount)
        for byte in quoted { put(isLineEnd(byte) ? 0x20 : byte) }
        putLineEnd()
    }

    private mutating func putLine(_ marker: UInt8, _ text: StaticString) {
        reserve(text.utf8CodeUnitCount &+ 3)
        put(marker)
        put(text.utf8Start, count: text.utf8CodeUnitCount)
        putLineEnd()
    }

    private mutating func putLine(_ marker: UInt8, _ text: String) {
        reserve(text.utf8.count + 3)
        put(marker)
        for byte in text.utf8 { put(isLineEnd(byte) ? 0x20 : byte) }
        putLineEnd()
    }

    package mutating func integer(_ value: Int64) {
        putNumberLine(UInt8(ascii: ":"), value)
    }

    package mutating func integer(_ value: Int) {
        integer(Int64(value))
    }

    /// A bulk string.
    package mutating func bulk(_ value: UnsafeRawBufferPointer) {
        guard admitsString() else { return }
        reserve(value.count &+ decimalByteLimit &+ 5)
        putNumberLine(UInt8(ascii: "$"), Int64(value.count))
        if let source = value.baseAddress { put(source, count: value.count) }
        putLineEnd()
    }

    package mutating func bulk(_ text: StaticString) {
        bulk(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    package mutating func bulk(text: String) {
        var text = text
        text.withUTF8 { bulk(UnsafeRawBufferPointer($0)) }
    }

    /// A bulk string of decimal digits.
    package mutating func bulk(decimal value: UInt64) {
        withUnsafeTemporaryAllocation(byteCount: decimalByteLimit, alignment: 1) { digits in
            let count = writeDigits(value, to: digits.baseAddress!)
            bulk(UnsafeRawBufferPointer(rebasing: digits[..<count]))
        }
    }
}

func isLineEnd(_ byte: UInt8) -> Bool { byte == 0x0D || byte == 0x0A }
