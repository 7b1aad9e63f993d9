import EmberCluster
import RDBFormat

/// The keys that are too large to be read again for each change, and what this cluster has of them.
///
///     unknown ──read at a known offset──▶ copied ──▶ copied      a command is forwarded
///        ▲                                  │
///        └──────────────────────────────────┘                    anything else happens to the key
struct LargeKeys {
    /// The cluster has the value of one source, with the commands that were forwarded since.
    struct Copy: Hashable, Sendable {
        let source: Int
        /// The value was read somewhere between these offsets of the source's stream.
        let offsets: ClosedRange<Int64>
        /// Unix milliseconds; 0 for a key that does not expire.
        var expiry: Int64
        var hasExpiringFields: Bool
    }

    private struct Entry {
        /// Nil while the key must be read to know it.
        var copy: Copy?
        /// The key is not read before.
        let readableAt: Instant
    }

    /// A smaller value costs the source little more than the command that has changed it.
    private static let byteCountMin = 16 << 10
    /// A source answers nobody while it dumps a value. So one key is read at most at this rate.
    private static let bytesPerMillisecond = 8 << 10

    private var entries: [KeyName: Entry] = [:]
    /// Keys that wait for their next read.
    private var deferred: Set<KeyName> = []

    var isEmpty: Bool { entries.isEmpty }
    var backlog: Int { deferred.count }

    func contains(_ name: KeyName) -> Bool { !entries.isEmpty && entries[name] != nil }

    func copy(of name: KeyName) -> Copy? { entries[name]?.copy }

    /// A value of a source is written to the cluster.
    ///
    /// - Parameters:
    ///   - offsets: Nil if they are not known.
    ///   - readAt: Nil for a key of a snapshot.
    mutating func note(
        _ key: ImportedKey, of source: Int, within offsets: ClosedRange<Int64>?, readAt: Instant?
    ) {
        guard let byteCount = key.valueByteCount(ifAbove: Self.byteCountMin) else {
            if !entries.isEmpty { entries[key.fullName] = nil }
            return
        }
        let copy = offsets.map {
            Copy(
                source: source, offsets: $0, expiry: key.expiry,
                hasExpiringFields: key.hasExpiringFields)
        }
        let pause = Duration.milliseconds(byteCount / Self.bytesPerMillisecond)
        entries[key.fullName] = Entry(copy: copy, readableAt: readAt?.advanced(by: pause) ?? .zero)
    }

    /// The command is on its way to the cluster.
    mutating func note(_ command: ForwardedCommand) {
        for (name, copy) in command.keys { entries[name]?.copy = copy }
    }

    /// Whether none of the command's keys was given up or read anew since it was forwarded.
    func hasCopies(of command: ForwardedCommand) -> Bool {
        command.keys.allSatisfy { name, former in
            copy(of: name).map { $0.source == former.source && $0.offsets == former.offsets }
                == true
        }
    }

    /// The cluster may not have what the source has.
    mutating func forgetCopy(of name: KeyName) {
        if !entries.isEmpty { entries[name]?.copy = nil }
    }

    mutating func forgetCopies(in databases: [Database]) {
        let databases = Set<Database?>(databases)
        for name in entries.keys.filter({ databases.contains($0.database) }) {
            forgetCopy(of: name)
        }
    }

    /// - Returns: Whether the key was read too recently. ``takeDue(at:)`` returns it later.
    mutating func defers(_ name: KeyName, at now: Instant) -> Bool {
        guard !entries.isEmpty, let entry = entries[name], now < entry.readableAt else {
            return false
        }
        deferred.insert(name)
        return true
    }

    mutating func takeDue(at now: Instant) -> [KeyName] {
        let due = deferred.filter { entries[$0]?.readableAt ?? .zero <= now }
        deferred.subtract(due)
        return due.sorted()
    }
}
