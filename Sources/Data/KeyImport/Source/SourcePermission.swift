/// A command that an import needs at the source, with a request that tries it and changes nothing.
package struct SourcePermission: Sendable {
    private let name: String
    package let request: [UInt8]

    private init(_ name: String, _ arguments: String...) {
        self.name = name
        request = KeyImport.request(name.split(separator: " ").map(String.init) + arguments)
    }

    /// `INFO` and `CLUSTER NODES` have answered already.
    ///
    /// - Parameter databaseCount: Of this cluster; nil in the keyspace `slots`.
    package static func needed(at node: SourceReport, databaseCount: Int?) -> [SourcePermission] {
        // Only the pattern `*` allows both names.
        let keys = ["ember-import", "\u{1}\u{2}"]
        let expiry = node.version >= (7, 0) ? "PEXPIRETIME" : "PTTL"
        let cluster = [Self("CLUSTER GETKEYSINSLOT", "0", "0"), Self("ASKING")]
        let databases = databaseCount == nil ? [] : [Self("SELECT", "0"), Self("SCAN", "0")]
        // A server checks permissions first. Then it refuses the arguments of PSYNC and PAUSE.
        return [
            Self("REPLCONF", "capa", "eof"), Self("PSYNC", "?", "-1", "FAILOVER"),
            Self("CLIENT PAUSE", "never", "WRITE"), Self(expiry, keys[0]),
        ] + keys.map { Self("DUMP", $0) } + (node.isCluster ? cluster : databases)
    }

    /// It has no argument that could be wrong, so it is tried in a `MULTI` that is never executed.
    package static let unpause = Self("CLIENT UNPAUSE")

    /// Nil if the reply shows that the command is allowed.
    package func refusal(in reply: Reply, of address: ImportAddress) -> ImportError? {
        guard case .error(let text) = reply,
            text.hasPrefix("NOPERM") || text.lowercased().hasPrefix("err unknown")
        else { return nil }
        let need = name == "DUMP" ? "DUMP on all keys" : name
        return .refused("the import requires \(need), but \(address) replied: \(text.prefix(200))")
    }
}
