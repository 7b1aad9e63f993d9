@_spi(Mutants) import EmberCluster
import Keyspace

/// Filters a node's replication stream down to the writes to the migrating slots. The input may be
/// split at any byte.
struct EffectFilter: Sendable {
    private enum Treatment {
        case skip
        case pass
        /// The command or transaction writes to several slots, so it is buffered and then split by
        /// slot.
        case gather
    }

    private var slots: SlotSet
    /// The slots whose copy is complete. Only writes to these are forwarded, because the copy of
    /// any other slot will include its writes.
    private var copied = SlotSet()
    /// The received bytes of an incomplete header.
    private var head: [UInt8] = []
    private var treatment = Treatment.skip
    /// How many bytes of the current command or transaction have not arrived yet.
    private var rest = 0
    private var gathered: [UInt8] = []
    /// Whether all keys were removed, as by `FLUSHALL`, so that the copy must start again.
    private(set) var isVoid = false

    init(for slots: SlotSet) { self.slots = slots }

    /// Stops forwarding the writes to these slots.
    mutating func forget(_ slots: SlotSet) {
        self.slots = self.slots.subtracting(slots)
        copied = copied.subtracting(slots)
    }

    /// Records that the slot's copy is complete, so that its effects are forwarded from here on.
    mutating func noteCopied(_ slot: HashSlot) { copied.insert(slot) }

    func checkInvariants() {
        precondition(head.count < EffectHead.byteCount, "a whole head is not read: \(head)")
        precondition(head.isEmpty || rest == 0, "a head begins \(rest) bytes before a unit ends")
        precondition(gathered.isEmpty || rest > 0, "a whole unit is not divided")
        precondition(!isVoid, "a void copy goes on")
    }

    /// Filters the next bytes of the stream, and appends the writes to copied slots to `output`.
    mutating func pass(_ bytes: UnsafeRawBufferPointer, into output: inout [UInt8]) {
        var position = 0
        while position < bytes.count {
            if rest == 0 {
                position = readHead(bytes, from: position, into: &output)
                continue
            }
            let part = bytes[position...].prefix(rest)
            switch treatment {
            case .skip: break
            case .pass: output += part
            case .gather: gathered += part
            }
            position += part.count
            rest -= part.count
            if rest == 0, treatment == .gather { divide(into: &output) }
        }
    }

    private mutating func readHead(
        _ bytes: UnsafeRawBufferPointer, from start: Int, into output: inout [UInt8]
    ) -> Int {
        let end = min(start + EffectHead.byteCount - head.count, bytes.count)
        head += bytes[start..<end]
        guard head.count == EffectHead.byteCount else { return end }
        guard let unit = head.withUnsafeBytes({ EffectHead($0) }) else {
            preconditionFailure("the stream has no unit at this place: \(head)")
        }
        rest = unit.bodyByteCount
        treatment = treatment(of: unit)
        if treatment == .pass { output += head }
        head = []
        return end
    }

    private mutating func treatment(of unit: EffectHead) -> Treatment {
        guard let slot = unit.slot else { return unit.kind == .mark ? .skip : .gather }
        guard slots.contains(slot) else { return .skip }
        // Anything but ordinary commands empties the slot or reassigns it, which invalidates the
        // copy.
        guard unit.kind == .commands else {
            isVoid = true
            return .skip
        }
        if Mutant.moveSendsEffectsTwice.isPlanted { return .pass }
        return copied.contains(slot) ? .pass : .skip
    }

    private mutating func divide(into output: inout [UInt8]) {
        var reader = EffectReader()
        let units = gathered.withUnsafeBytes { reader.divide($0, over: copied) }
        gathered = []
        if Mutant.moveMissesWideUnits.isPlanted, units != nil { return }
        if Mutant.moveIgnoresFlush.isPlanted, units == nil { return }
        if let units { output += units } else { isVoid = true }
    }
}
