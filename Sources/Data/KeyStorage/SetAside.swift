// Data that no other node is known to hold stays beside the append-only log until an operator
// removes it (see "What is on disk" in KeyStorage/DESIGN.md). Its files are named
// `aside-REASON-NUMBER.FILE`, where FILE is one of:
//
//   keys-…               a segment, as it was
//   keys-….from-OFFSET   the rest of a damaged segment
//   commands.resp        commands that create keys where there are none, for `redis-cli --pipe`
//   writes.txt           the writes that a new primary lacks, for people
//
// SetAside+Export.swift turns the segments into such commands.

package import DurableLog
import EmberCluster
import ShardReplication

/// Names the files that were set aside together.
package struct SetAsideID: Hashable, Sendable, CustomStringConvertible {
    package enum Reason: String, Hashable, Sendable {
        /// They are damaged, or follow damaged ones.
        case damaged
        /// The shard's primary lacks writes that they have, or may lack some.
        case diverged
        /// Their slot has gone to another shard without them, their shard is down, or the node was
        /// removed while it was out of sync.
        case orphaned
    }

    private static let prefix = "aside-"

    package let reason: Reason
    /// It follows from the data, so a step that is repeated after a crash uses the same one.
    private let number: UInt64

    package init(_ reason: Reason, _ number: UInt64) {
        self.reason = reason
        self.number = number
    }

    /// Nil for the name of another file.
    fileprivate init?(ofFile name: String) {
        guard name.hasPrefix(Self.prefix) else { return nil }
        let words = name.dropFirst(Self.prefix.count).prefix { $0 != "." }.split(separator: "-")
        guard words.count == 2, let reason = Reason(rawValue: String(words[0])),
            let number = UInt64(hexadecimal: words[1])
        else { return nil }
        self.init(reason, number)
    }

    /// The name that a `whole` record gives to the segments before its copy; nil: they are removed.
    init?(endOfCopy payload: UnsafeRawBufferPointer) {
        guard let position = try? JournalPosition(payload), let number = position.setAsideNumber
        else { return nil }
        self.init(position.isOrphaned ? .orphaned : .diverged, number)
    }

    package var description: String { "\(reason.rawValue)-\(number.hexadecimal)" }

    func name(of file: String) -> String { "\(Self.prefix)\(self).\(file)" }
}

/// The files of one ``SetAsideID``.
package struct SetAsideFiles: Hashable, Sendable {
    package let id: SetAsideID
    /// Ascending.
    package private(set) var names: [String] = []
    package private(set) var byteCount = 0

    /// All of the directory, by id.
    package static func list(on disk: some Disk) throws(DiskError) -> [SetAsideFiles] {
        var found: [SetAsideFiles] = []
        for name in try disk.list().sorted() {
            guard let id = SetAsideID(ofFile: name) else { continue }
            if found.last?.id != id { found.append(SetAsideFiles(id: id)) }
            found[found.count - 1].names.append(name)
            found[found.count - 1].byteCount += try disk.byteCount(of: name) ?? 0
        }
        return found
    }

    /// Deletes the files durably. Nothing else holds their data.
    package func remove(from disk: some Disk) throws(DiskError) {
        for name in names { try disk.remove(name) }
        try disk.flushDirectory()
    }

    /// Returns when the file is durable. After an error it is not there.
    static func write(
        _ bytes: [UInt8], to file: String, of id: SetAsideID, on disk: some Disk
    ) throws(DiskError) {
        let name = id.name(of: file)
        defer { disk.release(name) }
        do throws(DiskError) {
            try disk.create(name)
            try disk.write(bytes, to: name, at: 0)
            try disk.flush(name)
            try disk.flushDirectory()
        } catch {
            try? disk.remove(name)
            throw error
        }
    }
}
