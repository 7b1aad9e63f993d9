package import EmberCluster
package import RESPCodec

/// Where the keys of a request want it to go.
package enum KeyRouting: Hashable, Sendable {
    /// The request names no key: any node may answer.
    case anywhere
    case slot(HashSlot)
    /// The keys are in different slots.
    case crossSlot
}

extension CommandTable {
    /// The slot of a request that ``resolve(_:into:)`` accepted.
    ///
    /// - Parameter database: The one that the client has selected; nil in the keyspace `slots`.
    package func routing(
        of frame: CommandFrame, for id: CommandID, in database: Database?
    ) -> KeyRouting {
        let facts = facts[id.index]
        // `SUNSUBSCRIBE` may lack its first key.
        guard facts.firstKey > 0, facts.firstKey < frame.count else {
            if facts.script != nil { return Self.routing(ofScript: frame, in: database) }
            return id.isKeyed ? search(frame, id, in: database).routing : .anywhere
        }
        let slot = keySlot(frame[Int(facts.firstKey)], in: database)
        return facts.firstKey == facts.lastKey || database != nil || haveSlot(slot, frame, facts)
            ? .slot(slot) : .crossSlot
    }

    /// The keys of a script follow their number, which is its second argument.
    static var firstKeyOfScript: Int { 3 }

    private static func routing(ofScript frame: CommandFrame, in database: Database?) -> KeyRouting
    {
        let first = firstKeyOfScript
        guard let count = parseDecimal(frame[first - 1]), count > 0, count <= frame.count - first
        else { return .anywhere }
        let slot = keySlot(frame[first], in: database)
        let others = first + 1..<first + Int(count)
        return others.allSatisfy { keySlot(frame[$0], in: database) == slot }
            ? .slot(slot) : .crossSlot
    }

    /// Whether all keys are in the slot of the first one.
    private func haveSlot(_ slot: HashSlot, _ frame: CommandFrame, _ facts: CommandFacts) -> Bool {
        let last = Int(facts.lastKey) + (facts.lastKey < 0 ? frame.count : 0)
        let step = Int(facts.keyStep)
        return stride(from: Int(facts.firstKey) + step, through: last, by: step)
            .allSatisfy { keySlot(frame[$0]) == slot }
    }

    /// A request that names its keys wrongly has none. The command answers it with its own error.
    func search(
        _ frame: CommandFrame, _ id: CommandID, in database: Database?
    ) -> (routing: KeyRouting, firstKey: Int) {
        var routing = KeyRouting.anywhere
        var firstKey = 0
        let isValid = self[id].forEachKeyPosition(in: frame) { position in
            if firstKey == 0 { firstKey = position }
            let own = KeyRouting.slot(keySlot(frame[position], in: database))
            routing = routing == .anywhere || routing == own ? own : .crossSlot
        }
        return (isValid ? routing : .anywhere, firstKey)
    }
}

extension CommandSpec {
    /// Positions of the keys of a request; nil when it names them wrongly.
    package func keyPositions(in frame: CommandFrame) -> [Int]? {
        var positions: [Int] = []
        return forEachKeyPosition(in: frame) { positions.append($0) } ? positions : nil
    }

    /// - Returns: False when the request names its keys wrongly. `body` may have seen some then.
    @inline(__always)
    fileprivate func forEachKeyPosition(in frame: CommandFrame, _ body: (Int) -> Void) -> Bool {
        if keys.count == 1, let finder = keys[0].finder {
            for position in finder(frame).positions { body(position) }
            return true
        }
        for spec in keys {
            guard let found = spec.positions(in: frame) else { return false }
            for position in found { body(position) }
        }
        return true
    }

    /// Returns the access that a request has to each key, by the position of the key.
    package func keyAccesses(in frame: CommandFrame) -> [Int: KeyAccess] {
        var accesses: [Int: KeyAccess] = [:]
        for spec in keys {
            let found = spec.finder?(frame)
            var access = spec.access.subtracting([.incomplete, .variableFlags])
            if let used = found?.access, spec.access.contains(.variableFlags) {
                let reads = used.contains(.access)
                let writes = !used.isDisjoint(with: [.update, .insert, .delete])
                let implied: KeyAccess = writes ? (reads ? .readWrite : .overwrite) : .readOnly
                access = used.isDisjoint(with: [.readWrite, .remove]) ? used.union(implied) : used
            }
            let positions =
                found.map { Array($0.positions) } ?? spec.positions(in: frame).map(Array.init)
            for position in positions ?? [] { accesses[position] = access }
        }
        return accesses
    }
}
