// A replica must get the same bytes as its primary, whatever its `hll-sparse-max-bytes` is. So
// effects always use the default of that limit. A primary with another limit propagates the whole
// value while it is sparse.

import RESPCodec

extension PartitionView {
    private static let defaultSparseByteLimit = EncodingLimits().hllSparseBytes

    /// `PFADD key [element ...]`
    mutating func pfadd(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = findHyperLogLog(call, 1, into: &reply) else { return }
        if let entry = lookup.entry, HyperLogLog(entry.value)!.isDense {
            return reply.integer(add(call, toDense: entry) ? 1 : 0)
        }
        do {
            var editor = try editor(at: lookup, call)
            var isChanged = lookup.entry == nil
            // Each search walks a sparse value. So a long request remembers what it has raised.
            var raised = call.arguments.count > 64 ? HyperLogLogRegisters() : nil
            for position in 2..<call.arguments.count {
                let register = HyperLogLog.register(for: call.arguments[position])
                guard raised?.raise(register) ?? true else { continue }
                if try editor.raise(register) { isChanged = true }
            }
            if isChanged {
                editor.invalidateCount()
                store(editor, at: lookup, call)
            }
            reply.integer(isChanged ? 1 : 0)
        } catch {
            refuseCorrupt(into: &reply)
        }
    }

    /// Changes the value in place. Returns whether a register has changed.
    private mutating func add(_ call: KeyspaceCall, toDense entry: Entry) -> Bool {
        var entry = entry
        var isChanged = false
        for position in 2..<call.arguments.count {
            let register = HyperLogLog.register(for: call.arguments[position])
            guard let raised = HyperLogLog.densePatch(raising: register, in: entry.value) else {
                continue
            }
            withUnsafeBytes(of: raised.bytes) { patch(&entry, at: raised.offset, with: $0) }
            isChanged = true
        }
        guard isChanged else { return false }
        let last = HyperLogLog.headerByteCount - 1
        withUnsafeBytes(of: entry.value[last] | 0x80) { patch(&entry, at: last, with: $0) }
        didChange(entry)
        notify(.string, "pfadd", entry.key)
        propagate(call)
        return true
    }

    /// `PFCOUNT key [key ...]`
    mutating func pfcount(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard call.arguments.count == 2 else {
            guard let union = union(call, into: &reply) else { return }
            return reply.integer(union.registers.count())
        }
        guard let lookup = findHyperLogLog(call, 1, into: &reply) else { return }
        guard let entry = lookup.entry, let value = HyperLogLog(entry.value) else {
            return reply.integer(0)
        }
        if let count = value.cachedCount { return reply.integer(count) }
        guard let count = value.count() else { return refuseCorrupt(into: &reply) }
        if mayCacheCount(call), count >= 0 { cache(count, in: entry) }
        reply.integer(count)
    }

    /// The cached count is a part of the value, so only a store that could take a write now stores
    /// it. Others count each time.
    private func mayCacheCount(_ call: KeyspaceCall) -> Bool {
        mayWriteOnRead(in: call.slot) && call.diskByteLimit > 0
    }

    private mutating func cache(_ count: Int64, in entry: Entry) {
        var entry = entry
        willChange(entry)
        withUnsafeBytes(of: count.littleEndian) { bytes in
            patch(&entry, at: HyperLogLog.countOffset, with: bytes)
            didChange(entry)
            propagate("SETRANGE", entry.key) {
                $0.add(Int64(HyperLogLog.countOffset))
                $0.add(bytes)
            }
        }
    }

    /// `PFMERGE destination [source ...]`
    mutating func pfmerge(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let union = union(call, into: &reply) else { return }
        let lookup = find(call, 1)
        do {
            var editor = try editor(at: lookup, call)
            // The union includes the destination.
            if union.hasDense {
                editor.makeDense(with: union.registers)
            } else {
                try union.registers.forEachRaised { try editor.raise($0) }
            }
            editor.invalidateCount()
            let growth = editor.bytes.count - (lookup.entry?.valueCount ?? 0)
            guard admitGrowth(growth, call, into: &reply) else { return }
            store(editor, at: lookup, call)
            reply.ok()
        } catch {
            refuseCorrupt(into: &reply)
        }
    }

    /// The highest value of each register among all keys of the request.
    private mutating func union(
        _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> (registers: HyperLogLogRegisters, hasDense: Bool)? {
        var registers = HyperLogLogRegisters()
        var hasDense = false
        var seen: Set<UnsafeMutableRawPointer> = []
        for position in 1..<call.arguments.count {
            guard let lookup = findHyperLogLog(call, position, into: &reply) else { return nil }
            notifyMiss(ofSource: lookup, call, position)
            guard let entry = lookup.entry, let value = HyperLogLog(entry.value),
                seen.insert(entry.base).inserted
            else { continue }
            guard registers.merge(value) else {
                refuseCorrupt(into: &reply)
                return nil
            }
            hasDense = hasDense || value.isDense
        }
        return (registers, hasDense)
    }

    // MARK: Debugging

    /// `PFDEBUG (GETREG | DECODE | ENCODING | TODENSE) key`
    mutating func pfdebug(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = findHyperLogLog(call, 2, into: &reply) else { return }
        guard let entry = lookup.entry, let value = HyperLogLog(entry.value) else {
            return reply.error("ERR The specified key does not exist")
        }
        let name = call.arguments[1]
        if equalsIgnoringCase(name, "encoding") {
            reply.simple(value.isDense ? "dense" : "sparse")
        } else if equalsIgnoringCase(name, "decode") {
            guard !value.isDense else { return reply.error("ERR HLL encoding is not sparse") }
            reply.bulk(text: describeRuns(of: value))
        } else if equalsIgnoringCase(name, "todense") {
            let wasDense = value.isDense
            guard makeDense(at: lookup, call, into: &reply) != nil else { return }
            reply.integer(wasDense ? 0 : 1)
        } else if equalsIgnoringCase(name, "getreg") {
            guard let dense = makeDense(at: lookup, call, into: &reply) else { return }
            reply.array(HyperLogLog.registerCount)
            dense.registers?.forEachValue { reply.integer(Int($0)) }
        } else {
            let quoted = String(decoding: name.prefix(128), as: UTF8.self)
            reply.error(text: "ERR Unknown PFDEBUG subcommand '\(quoted)'")
        }
    }

    private mutating func makeDense(
        at lookup: Lookup, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> HyperLogLog? {
        if let entry = lookup.entry, let value = HyperLogLog(entry.value), value.isDense {
            return value
        }
        guard var editor = try? editor(at: lookup, call), (try? editor.makeDense()) != nil else {
            refuseCorrupt(into: &reply)
            return nil
        }
        let entry = editor.bytes.withUnsafeBytes {
            setValue($0, of: call.arguments[2], in: call.slot, at: lookup)
        }
        propagateString(of: entry)
        return HyperLogLog(entry.value)
    }

    /// Shows a corrupt value too, but no more runs than a valid one can have.
    private func describeRuns(of value: HyperLogLog) -> String {
        var words: [String] = []
        var offset = HyperLogLog.headerByteCount
        while words.count < HyperLogLog.registerCount, let run = SparseRun(value.bytes, at: offset)
        {
            let kind = run.value > 0 ? "v:\(run.value)," : run.byteCount == 1 ? "z:" : "Z:"
            words.append("\(kind)\(run.count)")
            offset += run.byteCount
        }
        return words.joined(separator: " ")
    }

    // MARK: Steps

    /// Looks up a key that must be missing or have the header of a HyperLogLog.
    private mutating func findHyperLogLog(
        _ call: KeyspaceCall, _ position: Int, into reply: inout ReplyWriter
    ) -> Lookup? {
        guard let lookup = find(call, position, as: .string, into: &reply) else { return nil }
        guard let entry = lookup.entry, HyperLogLog(entry.value) == nil else { return lookup }
        reply.error("WRONGTYPE Key is not a valid HyperLogLog string value.")
        return nil
    }

    private func sparseByteLimit(for call: KeyspaceCall) -> Int {
        call.isEffect ? Self.defaultSparseByteLimit : context.limits.hllSparseBytes
    }

    private func editor(
        at lookup: Lookup, _ call: KeyspaceCall
    ) throws(HyperLogLogEditor.Corrupt) -> HyperLogLogEditor {
        try HyperLogLogEditor(
            lookup.entry.flatMap { HyperLogLog($0.value) },
            sparseByteLimit: sparseByteLimit(for: call))
    }

    /// Stores the value in the key at position 1, and propagates that.
    private mutating func store(
        _ editor: HyperLogLogEditor, at lookup: Lookup, _ call: KeyspaceCall
    ) {
        let entry = editor.bytes.withUnsafeBytes {
            setValue($0, of: call.arguments[1], in: call.slot, at: lookup)
        }
        notify(.string, "pfadd", entry.key)
        sparseByteLimit(for: call) == Self.defaultSparseByteLimit
            ? propagate(call) : propagateString(of: entry)
    }

    private func refuseCorrupt(into reply: inout ReplyWriter) {
        reply.error("INVALIDOBJ Corrupted HLL object detected")
    }
}
