// How values of any size enter and leave the scratch store of a replay (see "The archive" in
// KeyArchive/DESIGN.md). That store has no clients, and no key expires in it.

package import EmberCluster
package import RDBFormat
import RESPCodec

/// Reads all keys of a slot. A large collection comes in chunks.
package struct SlotDrain {
    /// A collection on its way out. Its snapshot releases the elements that it has written.
    private struct Chunks {
        let output = ValueOutput(.rdb)
        var snapshot: (any ValueSnapshot)?
        var parser = RDBStream()
        var input = InputBytes()

        init(of object: ValueObject, named name: [UInt8], expiry: Int64?) {
            snapshot = object.snapshot(for: output)
            parser.wholeByteLimit = 0
            var head = RDBFile.header(now: nil)
            RDBFile.appendHead(output.rdbType, expiry: expiry, to: &head)
            name.withUnsafeBytes { RDBString.append($0, to: &head) }
            input.append(head)
        }

        mutating func next(byteCount: Int) -> ImportedKey? {
            let output = output
            while snapshot != nil {
                while snapshot != nil, output.pendingByteCount < byteCount {
                    if snapshot?.write(to: output) == false { snapshot = nil }
                }
                input.append(output.take())
                do {
                    if case .key(let key)? = try parser.next(from: &input) { return key }
                } catch {
                    preconditionFailure("the store cannot read its own value: \(error)")
                }
            }
            return nil
        }
    }

    /// ``next()`` returns about so many bytes.
    private static let stepByteCount = 256 << 10

    /// Whether the keys are removed as they are read, so that their memory is free for the copies.
    package var removesKeys = false
    /// A stream cannot be cut. One whose payload would be larger comes without a payload.
    package var streamByteLimit = Int.max
    private let keyspace: EmbeddedKeyspace<UnguardedPartitions>
    private let slot: HashSlot
    private let database: Database?
    private let wholeByteLimit: Int
    private var names: ArraySlice<[UInt8]> = []
    /// Nil after the last page.
    private var cursor: UInt64? = 0
    private var chunks: Chunks?

    /// - Parameter wholeByteLimit: A collection that takes more memory comes in chunks.
    package init(
        _ slot: HashSlot, of keyspace: EmbeddedKeyspace<UnguardedPartitions>,
        database: Database?, wholeByteLimit: Int
    ) {
        self.slot = slot
        self.keyspace = keyspace
        self.database = database
        self.wholeByteLimit = wholeByteLimit
    }

    /// The next keys; none at the end.
    package mutating func next() -> [ImportedKey] {
        var keys: [ImportedKey] = []
        var byteCount = 0
        while byteCount < Self.stepByteCount, var key = nextKey() {
            key.database = database
            keys.append(key)
            byteCount += key.byteCount
        }
        return keys
    }

    private mutating func nextKey() -> ImportedKey? {
        let chunkByteCount = min(Self.stepByteCount, wholeByteLimit)
        while true {
            if let chunk = chunks?.next(byteCount: chunkByteCount) { return chunk }
            chunks = nil
            guard let name = nextName() else { return nil }
            let found = keyspace.withPartition(of: slot) { [slot] in
                $0.detach(name, in: slot, now: 0)
            }
            guard let (value, expiry) = found else { continue }
            if removesKeys { _ = keyspace.remove([name], in: slot, now: 0) }
            var byteLimit = Int.max
            switch value {
            case .object(let object) where object.type == .stream: byteLimit = streamByteLimit
            case .object(let object) where object.byteCount > wholeByteLimit:
                chunks = Chunks(of: object, named: name, expiry: expiry)
                continue
            case .object, .dumped: break
            }
            let payload = value.payload(byteLimit: byteLimit)
            return ImportedKey(name, payload: payload.isEmpty ? nil : payload, expiry: expiry ?? 0)
        }
    }

    private mutating func nextName() -> [UInt8]? {
        while names.isEmpty, let position = cursor {
            let page = keyspace.keys(in: slot, from: position, limit: 1_024, byteLimit: 1 << 20)
            names = page.keys[...]
            cursor = page.next == 0 ? nil : page.next
        }
        return names.popFirst()
    }
}

extension EmbeddedKeyspace {
    /// Stores a value of any size, or adds its next chunk.
    ///
    /// - Returns: An error line; nil if the value is here now.
    package func load(_ key: ImportedKey, into slot: HashSlot, now: Int64) -> String? {
        let payload = key.payload ?? []
        guard key.chunk != nil || payload.count > RDBString.byteLimit else {
            let dumped = DumpedKey(key.name, payload: payload, expiry: key.expiry)
            return restore(dumped, in: slot, replaces: true, now: now)
        }
        if !key.isContinuation, let refusal = remove([key.name], in: slot, now: now) {
            return refusal
        }
        do {
            var pieces = try ValuePieces(of: key.name, payload: payload)
            while let commands = try pieces.next() {
                let refusal = commands.withUnsafeBytes { execute(all: $0, in: slot, now: now) }
                if let refusal { return refusal }
            }
        } catch {
            return "ERR Bad data format"
        }
        guard key.expiry != 0 else { return nil }
        let words = [Array("PEXPIREAT".utf8), key.name, Array("\(key.expiry)".utf8)]
        return execute(words, in: slot, now: now)
    }

    private func execute(
        all commands: UnsafeRawBufferPointer, in slot: HashSlot, now: Int64
    ) -> String? {
        var parser = RequestParser(limits: EffectReader.limits)
        var rest = commands
        while !rest.isEmpty {
            guard case .request(let frame, let byteCount) = parser.next(rest) else {
                return "ERR cannot restore a key that contains an element larger than 512 MiB"
            }
            if let refusal = execute(frame, in: slot, now: now) { return refusal }
            rest = UnsafeRawBufferPointer(rebasing: rest[byteCount...])
        }
        return nil
    }
}
