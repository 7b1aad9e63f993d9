package import EmberCluster
package import RDBFormat

/// Reads one RDB file of a backup in pieces, and compares it with what the backup says of it.
package struct FileCheck {
    /// Describes the file's fault, as a clause.
    package struct Fault: Error, Hashable, CustomStringConvertible {
        package let description: String
    }

    private let slots: SlotSet
    private let expectedKeyCount: Int
    private var parser: RDBStream
    private var input = InputBytes()
    private var keyCount = 0
    private var hasEnded = false

    package init(slots: SlotSet, keyCount: Int, in keyspace: KeyspaceKind = .slots) {
        self.slots = slots
        parser = RDBStream(of: keyspace)
        expectedKeyCount = keyCount
    }

    /// Takes the next bytes of the file, and calls `visit` with each key that they complete.
    package mutating func read(_ bytes: [UInt8], visit: (ImportedKey) -> Void) throws(Fault) {
        input.append(bytes)
        while let item = try next() {
            switch item {
            case .key(let key):
                let slot = key.slot
                guard slots.contains(slot) else {
                    throw Fault(
                        description:
                            "contains a key of slot \(slot), which does not belong in this file")
                }
                keyCount += 1
                visit(key)
            case .end: hasEnded = true
            case .keyCount, .library: break
            case .leftOut:
                throw Fault(description: "contains a value that this release does not support")
            }
        }
    }

    /// The file has no more bytes.
    package func finish() throws(Fault) {
        guard hasEnded else { throw Fault(description: "is truncated") }
        guard input.count == 0 else {
            throw Fault(description: "contains unexpected trailing data")
        }
        guard keyCount == expectedKeyCount else {
            throw Fault(description: "contains \(keyCount) keys instead of \(expectedKeyCount)")
        }
    }

    private mutating func next() throws(Fault) -> RDBStream.Item? {
        do throws(RDBError) { return try parser.next(from: &input) } catch {
            throw Fault(description: "is damaged: \(error)")
        }
    }
}
