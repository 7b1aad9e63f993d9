import EmberCluster

/// The first request on a connection from an import to a primary of its own cluster. A primary
/// that has reached `maxclients` recognizes the import by it.
package enum ImportGreeting: Equatable, Sendable {
    /// `AUTH` as the user of imports. The caller checks the password.
    case login(password: [UInt8])
    /// `CLIENT SETNAME`, from a cluster without a secret.
    case name
    /// More bytes may make it a greeting.
    case incomplete
    case other

    /// No greeting is longer.
    package static let byteLimit = 256

    /// Not the name of a ``TargetFence``, or the next fence would close the connection.
    private static let naming = KeyImport.request("CLIENT", "SETNAME", "ember-import-check")

    /// - Parameter bytes: The first bytes of a connection, at most ``byteLimit``.
    package init(_ bytes: [UInt8]) {
        let names = [TargetFence.requests[0], Self.naming]
        let login =
            Array("*3\r\n$4\r\nAUTH\r\n$\(User.importName.utf8.count)\r\n".utf8)
            + Array("\(User.importName)\r\n".utf8)
        if names.contains(where: { bytes.starts(with: $0) }) {
            self = .name
        } else if bytes.starts(with: login) {
            // The length of the password, the password, and whatever follows the request.
            let lines = bytes.dropFirst(login.count)
                .split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            let open: Self = bytes.count < Self.byteLimit ? .incomplete : .other
            self = lines.count > 2 ? .login(password: Array(lines[1].dropLast())) : open
        } else {
            self = (names + [login]).contains { $0.starts(with: bytes) } ? .incomplete : .other
        }
    }

    /// The first request of a connection that does not begin with a ``TargetFence``.
    package static func request(with credentials: SourceCredentials?) -> [UInt8] {
        credentials?.request ?? naming
    }
}
