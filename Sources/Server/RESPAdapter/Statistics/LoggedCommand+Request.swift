// What the command log keeps of a request.

import DataPath
import EmberCluster
import Keyspace
import LuaSandbox
import RESPCodec
import Synchronization

extension RESPConnection {
    /// The request and its client, without the reply and the times. It locks no partition.
    func describe(_ id: CommandID, _ frame: CommandFrame) -> LoggedCommand {
        let spec = ServerCommand.table[id]
        var command = LoggedCommand()
        command.name = spec.fullName
        command.script = spec.script.flatMap { scriptName(frame[1], as: $0) }
        command.words = LoggedCommand.words(of: frame, command: command.name)
        command.requestByteCount = frame.requestByteCount
        if let position = spec.keyPositions(in: frame)?.first,
            !LoggedCommand.isSecret(at: position, of: frame, command: command.name)
        {
            command.key = Array(frame[position].prefix(LoggedCommand.keyByteLimit + 1))
            command.slot = keySlot(frame[position], in: database)
        }
        command.clientID = info.id
        command.clientAddress = info.address
        info.details.withLock {
            command.clientName = $0.name
            command.user = $0.user
        }
        return command
    }

    /// Roles that may not read keys see this name. So it is nil for an argument that names no
    /// script, which might be a script's source or other data in the wrong place.
    private func scriptName(_ word: UnsafeRawBufferPointer, as naming: ScriptNaming) -> String? {
        switch naming {
        case .source: ScriptDigest(of: word).description
        case .digest:
            ScriptDigest(digits: word).flatMap {
                $0.description.allSatisfy(\.isHexDigit) ? $0.description : nil
            }
        case .function:
            server.serving.functions.find(word).map { _ in String(decoding: word, as: UTF8.self) }
        }
    }
}

extension CommandFrame {
    /// As the client has sent it. An inline request lacks its line end.
    var requestByteCount: Int { encoded?.count ?? byteCount }
}

extension LoggedCommand {
    /// The beginning of a request, without secrets.
    fileprivate static func words(of frame: CommandFrame, command name: String) -> [[UInt8]] {
        let count = frame.count > wordLimit ? wordLimit - 1 : frame.count
        let shown = (0..<count).map { position -> [UInt8] in
            if isSecret(at: position, of: frame, command: name) { return Array("(redacted)".utf8) }
            let rest = frame[position].count - wordByteLimit
            guard rest > 0 else { return Array(frame[position]) }
            return Array(frame[position].prefix(wordByteLimit)) + "... (\(rest) more bytes)".utf8
        }
        guard count < frame.count else { return shown }
        return shown + [Array("... (\(frame.count - count) more arguments)".utf8)]
    }

    /// It does not depend on the handlers, so it also hides the secrets of a malformed request.
    static func isSecret(at position: Int, of frame: CommandFrame, command: String) -> Bool {
        func follows(_ option: StaticString, by count: Int, from first: Int) -> Bool {
            (1...count).contains {
                position - $0 >= first && equalsIgnoringCase(frame[position - $0], option)
            }
        }
        switch command {
        case "auth": return position >= 1
        case "hello": return follows("auth", by: 2, from: 1)
        case "migrate": return follows("auth", by: 1, from: 4) || follows("auth2", by: 2, from: 4)
        case "acl|setuser", "acl|getuser", "acl|deluser", "acl|dryrun", "sentinel":
            return position >= 2
        case "config|set":
            // A mistyped name may be that of a password, or a password in the wrong place.
            let name = position & ~1
            guard name >= 2 else { return false }
            return ConfigParameter.named(frame[name]) == nil
                || name < position && equalsIgnoringCase(frame[name], "requirepass")
        case "command|getkeys", "command|getkeysandflags":
            guard position > 2 else { return false }
            let inner = frame.dropFirst(2)
            guard let name = ServerCommand.table.command(for: inner)?.fullName else { return true }
            return isSecret(at: position - 2, of: inner, command: name)
        default: return false
        }
    }
}
