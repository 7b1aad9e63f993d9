// With a replication stream, a large key is read once. From then on the source's commands on it are
// forwarded, each once:
//
// 1) A value is read at a known offset of the stream: that of the snapshot, or the one that `INFO`
//    states before and after its `DUMP`. It has the commands up to there, and no others.
// 2) A resumed stream goes on behind the last command that was read, so none comes twice.
// 3) A forwarded command is never sent again. If its result is in doubt, the key is read anew.

import EmberCluster
import RDBFormat

extension ImportSession {
    /// Commands of one source that may wait here, in bytes. Redis keeps as much for a replica.
    private static let heldByteLimit = 256 << 20

    /// Whether to leave the next commands of a source unread. They may have to follow a value that
    /// is on its way, or the cluster is behind. Beyond the limit they only name keys to read again.
    func holdsCommands(of number: Int) -> Bool {
        guard !largeKeys.isEmpty, let stream = sources[number].stream,
            stream.unreadByteCount < Self.heldByteLimit
        else { return false }
        return isFull || sources[number].valuesLink.isOpen && sources[number].values.awaitsOffsets
    }

    /// Takes the last command of a stream, which changes a large key.
    func forward(_ words: [[UInt8]], on names: [KeyName], of number: Int) {
        let offset = sources[number].stream?.position?.offset ?? 0
        func copy(of name: KeyName) -> LargeKeys.Copy? {
            largeKeys.copy(of: name).flatMap { $0.source == number ? $0 : nil }
        }
        var missing = names.filter { offset > copy(of: $0)?.offsets.lowerBound ?? .min }
        let commands = ForwardedCommand.all(for: words, in: names.first?.database) { name in
            copy(of: name).flatMap { offset > $0.offsets.upperBound ? $0 : nil }
        }
        for command in commands where !isFull && comparison == nil {
            guard let target = target(of: command.keys[0].name.slot) else { continue }
            targets[target].writer.forward(command)
            largeKeys.note(command)
            missing.removeAll { name in command.keys.contains { $0.name == name } }
        }
        for name in missing { reread(name, namedBy: number) }
    }

    /// Writes a value that was read from a source.
    ///
    /// - Parameters:
    ///   - offsets: Of the source's stream before and after the read, if they are known.
    ///   - sentAt: When the value was requested.
    func write(
        _ key: ImportedKey, of number: Int, within offsets: ClosedRange<Int64>?, sentAt: Instant
    ) {
        guard !compares(key) else { return }
        largeKeys.note(
            key, of: number, within: offsets, readAt: time.instant,
            askedAt: export == nil ? sentAt : nil)
        write(key)
        // The value replaces what later commands have done to the former copy.
        if let offsets, sources[number].stream?.position?.offset ?? 0 > offsets.lowerBound {
            reread(key.fullName)
        }
    }

    /// A command on two keys carries a fault of one into the other.
    func check(_ command: ForwardedCommand, isConfirmed: Bool) {
        guard !isConfirmed || command.keys.count > 1 && !largeKeys.hasCopies(of: command) else {
            return
        }
        for key in command.keys { reread(key.name) }
    }

    /// A cutover waits for the copy, and then the writers do. So no read is deferred then.
    var readTime: Instant {
        drainState.stage != nil || drainState.catchUp != nil ? .distantFuture : time.instant
    }
}
