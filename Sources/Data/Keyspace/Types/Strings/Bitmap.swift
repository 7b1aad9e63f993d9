import CNumbers

/// A string as a row of bits. Bit 0 is the highest bit of the first byte, and all bits behind the
/// end are 0.
struct Bitmap {
    let bytes: UnsafeRawBufferPointer

    init(bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// A missing key is an empty bitmap.
    init(_ entry: Entry?) { bytes = entry?.value ?? UnsafeRawBufferPointer(start: nil, count: 0) }

    var count: Int { bytes.count * 8 }

    /// The unsigned number in `width` bits, which are 1 to 64.
    func field(at offset: Int, width: Int) -> UInt64 {
        let span = Span(offset: offset, width: width)
        return UInt64(truncatingIfNeeded: (load(span) & span.mask) &>> span.shift)
    }

    /// The number of ones in a range within the bitmap.
    func countOnes(in range: Range<Int>) -> Int {
        let (head, words, tail) = split(range)
        let count = ones(in: head).nonzeroBitCount + ones(in: tail).nonzeroBitCount
        guard !words.isEmpty else { return count }
        return count + ember_count_ones(bytes.baseAddress! + 8 * words.lowerBound, words.count)
    }

    /// The position of the first such bit in a range within the bitmap.
    func first(_ isOne: Bool, in range: Range<Int>) -> Int? {
        let (head, words, tail) = split(range)
        let other: UInt64 = isOne ? 0 : .max
        func search(_ part: Range<Int>) -> Int? {
            guard !part.isEmpty else { return nil }
            let found = ((ones(in: part) ^ other) << (64 - part.count)).leadingZeroBitCount
            return found < part.count ? part.lowerBound + found : nil
        }
        if let found = search(head) { return found }
        guard let index = firstWord(unlike: other, in: words) else { return search(tail) }
        return search(index * 64..<index * 64 + 64)
    }

    private func firstWord(unlike other: UInt64, in words: Range<Int>) -> Int? {
        // A loop without an exit becomes vector code.
        let blockWords = 32
        var start = words.lowerBound
        while start &+ blockWords <= words.upperBound {
            // The processor does not read ahead into the next page by itself.
            prefetchBytes(at: bytes.baseAddress! + (8 &* start &+ 4_096), count: 8 &* blockWords)
            var difference: UInt64 = 0
            for index in 0..<blockWords { difference |= word(start &+ index) ^ other }
            guard difference == 0 else { break }
            start &+= blockWords
        }
        return (start..<words.upperBound).first { word($0) != other }
    }

    /// The whole words of a range, and the bits before and behind them.
    private func split(
        _ range: Range<Int>
    ) -> (head: Range<Int>, words: Range<Int>, tail: Range<Int>) {
        let start = min((range.lowerBound + 63) & ~63, range.upperBound)
        let end = max(range.upperBound & ~63, start)
        return (range.lowerBound..<start, start / 64..<end / 64, end..<range.upperBound)
    }

    private func ones(in part: Range<Int>) -> UInt64 {
        part.isEmpty ? 0 : field(at: part.lowerBound, width: part.count)
    }

    private func word(_ index: Int) -> UInt64 {
        bytes.baseAddress.unsafelyUnwrapped.loadUnaligned(
            fromByteOffset: index &* 8, as: UInt64.self)
    }

    fileprivate func load(_ span: Span) -> UInt128 {
        span.bytes.reduce(0) { $0 &<< 8 | UInt128($1 < bytes.count ? bytes[$1] : 0) }
    }

    /// The up to nine bytes around a field, and its position in their big-endian number.
    fileprivate struct Span {
        let bytes: Range<Int>
        let shift: UInt128
        let mask: UInt128

        init(offset: Int, width: Int) {
            bytes = offset / 8..<(offset + width + 7) / 8
            shift = UInt128(bytes.upperBound * 8 - offset - width)
            mask = UInt128(UInt64.max >> (64 - width)) &<< shift
        }
    }
}

extension PartitionView {
    /// Stores the lowest `width` bits of the value within the string. The caller reports the
    /// change.
    ///
    /// - Returns: Whether a bit has changed.
    mutating func setBits(
        of entry: inout Entry, at offset: Int, width: Int, to value: UInt64
    ) -> Bool {
        let span = Bitmap.Span(offset: offset, width: width)
        let old = Bitmap(entry).load(span)
        let new = old & ~span.mask | (UInt128(value) &<< span.shift) & span.mask
        guard new != old else { return false }
        withUnsafeBytes(of: new.bigEndian) { bytes in
            patch(
                &entry, at: span.bytes.lowerBound,
                with: UnsafeRawBufferPointer(rebasing: bytes.suffix(span.bytes.count)))
        }
        return true
    }
}
