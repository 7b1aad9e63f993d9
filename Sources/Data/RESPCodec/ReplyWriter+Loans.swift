// Large replies leave without a copy. A large string is lent to the writer: the writer leaves a gap
// of its size and never touches that memory, so positions, limits and statistics count the string
// like any other. A block that is mostly full is given away whole.

/// Bytes that stay unchanged until they are released. Their holder releases them exactly once, on
/// any thread.
package struct LentBytes {
    package typealias Release = @convention(c) (_ block: UnsafeMutableRawPointer) -> Void

    package let block: UnsafeMutableRawPointer
    /// Where the bytes lie in the block.
    package let range: Range<Int>
    package let release: Release

    package init(block: UnsafeMutableRawPointer, range: Range<Int>, release: @escaping Release) {
        self.block = block
        self.range = range
        self.release = release
    }
}

extension ReplyWriter {
    /// A lent string, and the start of its gap.
    struct Loan {
        let position: Int
        let bytes: LentBytes

        var end: Int { position + bytes.range.count }
    }

    /// A part of the composed replies.
    package enum Part {
        /// Valid during the call only.
        case transient(UnsafeRawBufferPointer)
        case lent(LentBytes)
    }

    /// The part of ``count`` that is in gaps.
    package var lentByteCount: Int { loans.reduce(0) { $0 + $1.bytes.range.count } }

    /// A bulk string that is not copied. The writer must accept loans, and becomes the holder.
    package mutating func bulk(lent bytes: LentBytes) {
        precondition(acceptsLoans, "a string is lent to a writer whose bytes are read")
        guard admitsString() else { return bytes.release(bytes.block) }
        reserve(bytes.range.count &+ decimalByteLimit &+ 5)
        putNumberLine(UInt8(ascii: "$"), Int64(bytes.range.count))
        loans.append(Loan(position: count, bytes: bytes))
        count += bytes.range.count
        putLineEnd()
    }

    /// `body` composes replies that have no gaps.
    @inline(__always)
    package mutating func withoutLoans(_ body: (inout ReplyWriter) -> Void) {
        let former = acceptsLoans
        acceptsLoans = false
        body(&self)
        acceptsLoans = former
    }

    /// Passes everything on in order, and leaves the writer empty. `body` becomes the holder of
    /// each lent part.
    package mutating func takeParts(_ body: (Part) -> Void) {
        defer { removeAll() }
        // Limits count the bytes of a reply, so its block must not be much larger.
        if loans.isEmpty, count >= capacity / 2 { return body(.lent(takeBlock())) }
        var start = 0
        for loan in loans {
            body(.transient(.init(rebasing: bytes[start..<loan.position])))
            body(.lent(loan.bytes))
            start = loan.end
        }
        body(.transient(.init(rebasing: bytes[start...])))
        loans.removeAll()
    }

    private mutating func takeBlock() -> LentBytes {
        let taken = LentBytes(block: base, range: 0..<count) { $0.deallocate() }
        expectedCapacity = count + count / 16
        capacity = Self.initialCapacity
        base = .allocate(byteCount: capacity, alignment: 16)
        return taken
    }

    /// Releases the strings that were lent since `count` was `mark`.
    @inline(never)
    mutating func releaseLoans(since mark: Int) {
        while let loan = loans.last, loan.position >= mark {
            loan.bytes.release(loan.bytes.block)
            loans.removeLast()
        }
    }

    /// Copies the composed bytes to the same positions in another block, without the gaps.
    func copyComposed(to target: UnsafeMutableRawPointer) {
        var start = 0
        for loan in loans {
            (target + start).copyMemory(from: base + start, byteCount: loan.position - start)
            start = loan.end
        }
        (target + start).copyMemory(from: base + start, byteCount: count - start)
    }
}
