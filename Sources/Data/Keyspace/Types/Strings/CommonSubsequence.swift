// The longest common subsequence of two strings, 64 cells of its table in one step (Crochemore,
// Iliopoulos, Pinzon and Reid, 2001). The table keeps one bit for each cell where Redis keeps 32,
// and gives the same subsequence.

import RESPCodec

private struct CommonSubsequence {
    /// Redis' limit, which is 512 MiB of its cells. It bounds time and memory here too.
    static let cellLimit = 128 << 20

    private let left: UnsafeRawBufferPointer
    private let right: UnsafeRawBufferPointer
    /// A row for each byte of the longer string, with a bit for each byte of the shorter one. It
    /// says whether the subsequence up to this cell would be shorter without the right byte.
    private var table: [UInt8] = []
    private let rowByteCount: Int
    private(set) var count = 0

    init(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer) {
        self.left = left
        self.right = right
        rowByteCount = (min(left.count, right.count) + 7) / 8
        if rowByteCount > 0 { fillTable() }
    }

    private var isRightShorter: Bool { right.count <= left.count }

    private mutating func fillTable() {
        let isRightShorter = isRightShorter
        let rowByteCount = rowByteCount
        let (short, long) = isRightShorter ? (right, left) : (left, right)
        let wordCount = (short.count + 63) / 64
        // For each value of a byte, its positions in the shorter string.
        var positions = [UInt64](repeating: 0, count: 256 * wordCount)
        for (index, byte) in short.enumerated() {
            positions[Int(byte) * wordCount + index / 64] |= 1 << UInt64(index % 64)
        }
        // A zero marks a position at which the subsequence grows along the row.
        var row = [UInt64](repeating: .max, count: wordCount)
        // The last word of a row reaches into the next row, which is written later.
        table = [UInt8](repeating: 0, count: long.count * rowByteCount + 8)
        table.withUnsafeMutableBytes { table in
            for (index, byte) in long.enumerated() {
                var carry: UInt64 = 0
                for word in 0..<wordCount {
                    let old = row[word]
                    let matches = old & positions[Int(byte) * wordCount + word]
                    let sum = old &+ matches &+ carry
                    // A carry marks a position at which the subsequence has grown since the last
                    // row.
                    let carries = matches | old & ~sum
                    carry = carries >> 63
                    row[word] = sum | old & ~matches
                    table.storeBytes(
                        of: (isRightShorter ? ~row[word] : carries).littleEndian,
                        toByteOffset: index * rowByteCount + word * 8, as: UInt64.self)
                }
            }
        }
        count = row.reduce(0) { $0 + (~$1).nonzeroBitCount }
    }

    /// Calls `body` with each unbroken part of the subsequence, from the last to the first.
    func forEachMatch(_ body: (_ leftStart: Int, _ rightStart: Int, _ count: Int) -> Void) {
        var leftEnd = left.count
        var rightEnd = right.count
        var count = 0
        while leftEnd > 0, rightEnd > 0 {
            if left[leftEnd - 1] == right[rightEnd - 1] {
                leftEnd -= 1
                rightEnd -= 1
                count += 1
                continue
            }
            if count > 0 { body(leftEnd, rightEnd, count) }
            count = 0
            let (row, bit) =
                isRightShorter ? (leftEnd - 1, rightEnd - 1) : (rightEnd - 1, leftEnd - 1)
            let needsRight = table[row * rowByteCount + bit / 8] >> (bit % 8) & 1 == 1
            if needsRight { leftEnd -= 1 } else { rightEnd -= 1 }
        }
        if count > 0 { body(leftEnd, rightEnd, count) }
    }

    var bytes: [UInt8] {
        var reversed: [UInt8] = []
        forEachMatch { start, _, count in reversed += left[start..<start + count].reversed() }
        return reversed.reversed()
    }
}

private struct SubsequenceOptions {
    var wantsCount = false
    var wantsMatches = false
    var wantsMatchCounts = false
    var matchCountMin: Int64 = 0

    init(_ frame: CommandFrame) throws(ArgumentError) {
        var position = 3
        while position < frame.count {
            let option = frame[position]
            position += 1
            if equalsIgnoringCase(option, "len") {
                wantsCount = true
            } else if equalsIgnoringCase(option, "idx") {
                wantsMatches = true
            } else if equalsIgnoringCase(option, "withmatchlen") {
                wantsMatchCounts = true
            } else if equalsIgnoringCase(option, "minmatchlen"), position < frame.count {
                matchCountMin = try integerArgument(frame[position])
                position += 1
            } else {
                throw .syntax
            }
        }
        if wantsCount, wantsMatches {
            throw ArgumentError("ERR If you want both the length and indexes, please just use IDX.")
        }
    }

    func write(_ common: CommonSubsequence, into reply: inout ReplyWriter) {
        if wantsCount { return reply.integer(common.count) }
        guard wantsMatches else { return common.bytes.withUnsafeBytes { reply.bulk($0) } }
        var matchCount = 0
        common.forEachMatch { _, _, count in matchCount += count >= matchCountMin ? 1 : 0 }
        reply.map(2)
        reply.bulk("matches")
        reply.array(matchCount)
        common.forEachMatch { leftStart, rightStart, count in
            guard count >= matchCountMin else { return }
            reply.array(wantsMatchCounts ? 3 : 2)
            for start in [leftStart, rightStart] {
                reply.array(2)
                reply.integer(start)
                reply.integer(start + count - 1)
            }
            if wantsMatchCounts { reply.integer(count) }
        }
        reply.bulk("len")
        reply.integer(common.count)
    }
}

extension PartitionView {
    /// `LCS key1 key2 [LEN] [IDX] [MINMATCHLEN count] [WITHMATCHLEN]`
    mutating func lcs(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let first = find(call, 1).entry
        let second = find(call, 2).entry
        guard first?.type ?? .string == .string, second?.type ?? .string == .string else {
            return reply.error("ERR The specified keys must contain string values")
        }
        guard let options = reply.parse(try SubsequenceOptions(call.arguments)) else { return }
        let empty = UnsafeRawBufferPointer(start: nil, count: 0)
        let left = first?.value ?? empty
        let right = second?.value ?? empty
        guard (left.count + 1) * (right.count + 1) <= CommonSubsequence.cellLimit else {
            return reply.error(
                "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")
        }
        options.write(CommonSubsequence(left, right), into: &reply)
    }
}
