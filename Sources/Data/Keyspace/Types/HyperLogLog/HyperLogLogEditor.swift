/// Changes a copy of a HyperLogLog, so that a corrupt value is refused before anything is stored.
///
/// The bytes of a sparse value depend on the order of its changes. Runs are split and joined at the
/// same positions as in Redis.
struct HyperLogLogEditor {
    struct Corrupt: Error {}

    /// No valid value is longer: it has two bytes for each register.
    private static let byteLimit = HyperLogLog.headerByteCount + 2 * HyperLogLog.registerCount

    private(set) var bytes: [UInt8]
    /// A sparse value becomes dense when it would grow beyond this.
    private let sparseByteLimit: Int
    /// The run in front of the last register that was searched. No change has moved its start, so
    /// the search for a later register begins here. A merge then walks the value once.
    private var resumption = Position.first

    /// The start of a sparse run.
    private struct Position {
        static let first = Position(offset: HyperLogLog.headerByteCount, register: 0)

        var offset: Int
        var register: Int
    }

    /// - Parameter old: Nil begins an empty value.
    init(_ old: HyperLogLog?, sparseByteLimit: Int) throws(Corrupt) {
        guard old?.bytes.count ?? 0 <= Self.byteLimit else { throw Corrupt() }
        bytes = old.map { Array($0.bytes) } ?? HyperLogLog.empty
        self.sparseByteLimit = sparseByteLimit
    }

    var isDense: Bool { bytes[4] == 0 }

    mutating func invalidateCount() { bytes[HyperLogLog.headerByteCount - 1] |= 0x80 }

    /// Returns whether the register was lower.
    @discardableResult
    mutating func raise(_ register: HyperLogLog.Register) throws(Corrupt) -> Bool {
        if !isDense {
            if register.value <= SparseRun.valueLimit, let result = try raiseSparse(register) {
                return result
            }
            try makeDense()
        }
        return bytes.withUnsafeMutableBytes { Self.raiseDense(register, in: $0) }
    }

    mutating func makeDense() throws(Corrupt) {
        guard !isDense else { return }
        guard let registers = bytes.withUnsafeBytes({ HyperLogLog($0)?.registers }) else {
            throw Corrupt()
        }
        makeDense(with: registers)
    }

    /// Replaces all registers.
    mutating func makeDense(with registers: HyperLogLogRegisters) {
        bytes = registers.denseBytes(header: bytes[..<HyperLogLog.headerByteCount])
    }

    private static func raiseDense(
        _ register: HyperLogLog.Register, in bytes: UnsafeMutableRawBufferPointer
    ) -> Bool {
        guard let patch = HyperLogLog.densePatch(raising: register, in: .init(bytes)) else {
            return false
        }
        bytes.storeBytes(of: patch.bytes, toByteOffset: patch.offset, as: UInt16.self)
        return true
    }

    /// Nil if the value would become too long.
    private mutating func raiseSparse(_ register: HyperLogLog.Register) throws(Corrupt) -> Bool? {
        guard let (run, position, previous) = findRun(of: register.index) else { throw Corrupt() }
        resumption = previous
        let offset = position.offset
        guard register.value > run.value else { return false }
        let before = SparseRun(value: run.value, count: register.index - position.register)
        let after = SparseRun(value: run.value, count: run.count - before.count - 1)
        let growth = before.byteCount + 1 + after.byteCount - run.byteCount
        guard growth <= 0 || bytes.count + growth <= sparseByteLimit else { return nil }
        bytes.replaceSubrange(
            offset..<offset + run.byteCount, with: repeatElement(0, count: run.byteCount + growth))
        var end = before.write(to: &bytes, at: offset)
        end = SparseRun(value: register.value, count: 1).write(to: &bytes, at: end)
        _ = after.write(to: &bytes, at: end)
        joinRuns(from: previous.offset)
        return true
    }

    /// The run with the register, its position, and the position of the run before.
    private func findRun(of index: Int) -> (SparseRun, Position, Position)? {
        bytes.withUnsafeBytes { bytes in
            let resumedEnd = SparseRun(bytes, at: resumption.offset).map {
                resumption.register + $0.count
            }
            let start = index >= resumedEnd ?? .max ? resumption : .first
            var position = Self.approach(index, in: bytes, from: start)
            var previous = position
            while let run = SparseRun(bytes, at: position.offset) {
                if index < position.register &+ run.count { return (run, position, previous) }
                previous = position
                position.register &+= run.count
                position.offset &+= run.byteCount
            }
            return nil
        }
    }

    /// Skips eight bytes a step. Returns `start`, or a later run that ends before the register.
    private static func approach(
        _ index: Int, in bytes: UnsafeRawBufferPointer, from start: Position
    ) -> Position {
        var passed = start
        var next = start
        while next.offset &+ 8 <= bytes.count {
            let word = bytes.loadUnaligned(fromByteOffset: next.offset, as: UInt64.self)
            guard let sum = SparseRun.sum(inWord: word.littleEndian),
                next.register &+ sum.count <= index
            else { break }
            passed = next
            next.register &+= sum.count
            next.offset &+= sum.byteCount
        }
        return passed
    }

    /// Joins neighbours with the same value, in five steps.
    private mutating func joinRuns(from start: Int) {
        var offset = start
        for _ in 0..<5 {
            guard let run = run(at: offset), let next = self.run(at: offset + run.byteCount) else {
                return
            }
            let count = run.count + next.count
            if run.value > 0, run.value == next.value, count <= SparseRun.countLimit {
                bytes.remove(at: offset)
                _ = SparseRun(value: run.value, count: count).write(to: &bytes, at: offset)
            } else {
                offset += run.byteCount
            }
        }
    }

    private func run(at offset: Int) -> SparseRun? {
        bytes.withUnsafeBytes { SparseRun($0, at: offset) }
    }
}
