package import EmberCluster
package import RDBFormat
import RESPCodec

/// Why keys cannot be imported or exported. The description is written for the operator.
package enum ImportError: Error, Hashable, Sendable {
    /// The snapshot or the file cannot be read.
    case rdb(RDBError)
    /// A value cannot be decoded, although the bytes around it can.
    case malformedValue
    /// The files of an upload have another number of keys than its client has announced.
    case wrongKeyCount(Int, announced: Int)
    /// The source does not speak the protocol of Redis.
    case protocolBroken
    case notReached(ImportAddress, String)
    /// The server is reachable, but the TLS connection has failed. The reason says what to do.
    case tlsFailed(ImportAddress, String)
    /// The source, or this sentinel of it, demands credentials or has rejected them.
    case unauthenticated(String, sentinel: ImportAddress? = nil)
    /// The data directory has no file of this name.
    case noFile(String)
    /// The source refuses a request, with this error.
    case refused(String)
    /// The copy has ended early, for this reason.
    case interrupted(String)
    /// The source cannot answer now: it loads its keys, for example.
    case busy(String)
    /// The source has lost most of its keys, or somebody has removed them. The cluster has copies.
    case emptied
    /// The source does not remember all commands since the connection broke.
    case historyLost
    /// The source has something that this cluster does not store.
    case leavesOut(LeftOut)
    /// The source has keys in this database, and the setting `databases` is too low for it.
    case lacksDatabase(Int)
    /// The cluster has so many keys, and the import would mix others with them.
    case notEmpty(Int)
    /// The cluster refuses a key, with this error.
    case notTaken(String)
    /// A primary of this cluster has too little memory for its part of the keys.
    case noMemory(MemoryShortage)
    /// The target of an export cannot store something that this cluster has.
    case cannotHold(ExportBlocker)
    /// Slots of this cluster have lost their keys during an export, for this reason.
    case keysLost(String)
    /// The target of an export cannot be used for this reason, and a retry does not help.
    case targetUnusable(String)
    /// This server of an export's target holds writes back.
    case targetPaused(ImportAddress)
    /// The target of an export has so many keys and function libraries, which it would replace.
    case targetNotEmpty(keyCount: Int, libraryCount: Int)
}

extension ImportError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .rdb(let error): error.description
        case .malformedValue: ImportedKey.damagedValue
        case .wrongKeyCount(let count, let announced):
            "the upload contains \(count) keys, but the request declared \(announced)"
        case .protocolBroken:
            "the source does not respond like a Redis server; check its address and port"
        case .notReached(let address, let reason), .tlsFailed(let address, let reason):
            "\(address) cannot be reached: \(reason)"
        case .unauthenticated(let reply, let sentinel):
            "cannot import from the source: \(Self.login(reply, at: "source", or: sentinel))"
        case .noFile(let name): "file '\(name)' not found in the node's data directory"
        case .refused(let reason): "cannot import from the source: \(reason)"
        case .interrupted(let reason), .targetUnusable(let reason): reason
        case .busy(let reason): "the source is busy: \(reason)"
        case .emptied:
            """
            the source has lost most of its keys, so the import has stopped copying, and the \
            cluster keeps the keys that it has; restore the source, or cancel the import and run \
            'emberctl slots open' to use or delete these keys
            """
        case .historyLost:
            """
            the source's replication backlog no longer contains the writes made while the \
            connection was down
            """
        case .leavesOut(let thing): Self.refusal(of: thing)
        case .lacksDatabase(let number):
            "the source has keys in database \(number), and this cluster has fewer databases; "
                + "raise that setting with 'emberctl config set databases=\(number + 1)'"
        case .notEmpty(let count):
            """
            the cluster already contains \(count) keys; delete them, or import alongside them with \
            \"merge\": true (--merge)
            """
        case .notTaken(let reason): "cannot write the keys to the cluster: \(reason)"
        case .noMemory(let shortage): shortage.description
        case .cannotHold(let blocker): blocker.description
        case .keysLost(let reason):
            """
            \(reason), so the export has stopped; the target keeps the keys that it has, and may \
            have the only copy of the lost keys
            """
        case .targetPaused(let address):
            """
            \(address) has paused writes, as after the cutover of an import; stop all its clients, \
            and then send CLIENT UNPAUSE to it and to its replicas
            """
        case .targetNotEmpty(let keyCount, let libraryCount):
            """
            the target has \(keyCount) keys and \(libraryCount) function libraries, and the \
            export would replace or delete them
            """
        }
    }

    /// The reply to a failed login, and how to provide the credentials.
    private static func login(_ reply: String, at side: String, or sentinel: ImportAddress?)
        -> String
    {
        let cause = reply.last == "." ? String(reply.dropLast()) : reply
        let (server, prefix) = sentinel.map { ("sentinel \($0)", "sentinel-") } ?? (side, "")
        return """
            \(cause); provide the password and username of the \(server) \
            (--\(prefix)password-file, --\(prefix)username)
            """
    }

    private static func refusal(of thing: LeftOut) -> String {
        if let incompleteness = thing.incompleteness {
            return "the file \(incompleteness); set \"partial\": true to import it as it is"
        }
        return """
            the source contains \(thing), which this cluster cannot store\(thing.advice); set \
            "partial": true to skip this data
            """
    }

    /// The same error in the words of an export, whose foreign side is the target.
    package var ofExport: ImportError {
        switch self {
        case .protocolBroken:
            .targetUnusable(
                "the target does not respond like a Redis server; check its address and port")
        case .refused(let reason): .targetUnusable("cannot export: \(reason)")
        case .unauthenticated(let reply, let sentinel):
            .targetUnusable("cannot export: \(Self.login(reply, at: "target", or: sentinel))")
        case .busy(let reason): .interrupted("the target is busy: \(reason)")
        case .notTaken(let reason): .interrupted("cannot write the keys to the target: \(reason)")
        case .malformedValue: .targetUnusable("the target cannot decode a value of this cluster")
        default: self
        }
    }
}

extension ImportError {
    private static let passingErrors = [
        "LOADING", "BUSY", "CLUSTERDOWN", "MASTERDOWN", "NOMASTERLINK", "TRYAGAIN",
    ]
    private static let textLimit = 200

    /// An error of the source. Its text goes into logs and replies, so it must be short, and
    /// name no key.
    ///
    /// - Parameter isOfLogin: Some servers repeat the request in their error. Then only the first
    ///   word is kept, because the others may have the password.
    package init(_ text: String, isOfLogin: Bool = false) {
        let word = String(text.prefix { $0 != " " }.prefix(Self.textLimit))
        let answer =
            word == "ERR"
            ? "login failed with ERR; omit the password if the server does not require one" : word
        let short = isOfLogin ? answer : redactingKeys(inError: String(text.prefix(Self.textLimit)))
        if text.hasPrefix("ERR max number of clients") {
            self = .busy("it has reached its client limit")
        } else if word == "NOAUTH" || word == "WRONGPASS" {
            self = .unauthenticated(short)
        } else {
            self = Self.passingErrors.contains(word) ? .busy(short) : .refused(short)
        }
    }

    /// - Parameter takesDatabases: Whether more databases of this cluster would take more of the
    ///   source's.
    package init(leavingOut thing: LeftOut, takesDatabases: Bool) {
        if takesDatabases, case .database(let number) = thing.kind, (0..<1_024).contains(number) {
            self = .lacksDatabase(number)
        } else {
            self = .leavesOut(thing)
        }
    }

    /// Tracking does not say in which database a key has changed. An import that merges could
    /// therefore delete a key of the same name that the cluster has in another one.
    package static var ambiguousDatabases: ImportError {
        .refused(
            """
            it has keys in several databases, so it can be merged with other keys only by \
            replication; use that feed, or import it into an empty cluster
            """)
    }

    /// Whether the same request may succeed a little later.
    package var mayPass: Bool {
        switch self {
        case .notReached, .tlsFailed, .busy, .emptied: true
        default: false
        }
    }
}

extension ImportError {
    /// The error as the record of the job keeps it.
    ///
    /// - Parameter isOfUpload: Its client repeats what can be retried. That does not help if the
    ///   cluster has refused the keys for a minute.
    package func clusterError(isOfUpload: Bool) -> ClusterError {
        switch self {
        case .notTaken where isOfUpload: .unsupported("\(self)")
        case .notEmpty(let count) where isOfUpload: .clientKeys(count: UInt64(count))
        case .notReached(let address, let reason), .tlsFailed(let address, let reason):
            .unreachable(address: "\(address): \(reason)")
        case .notTaken, .historyLost, .busy, .emptied, .interrupted: .notReady("\(self)")
        case .rdb, .malformedValue, .protocolBroken, .refused, .wrongKeyCount, .leavesOut,
            .lacksDatabase, .noMemory, .notEmpty, .noFile, .cannotHold, .keysLost, .targetNotEmpty,
            .targetPaused, .targetUnusable, .unauthenticated:
            .unsupported("\(self)")
        }
    }
}
