package import EmberCluster

/// The user and password for a source. Their description hides them, so they stand in no log.
package struct SourceCredentials: Sendable, CustomStringConvertible {
    package let username: String?
    package let password: String

    package init(username: String?, password: String) {
        self.username = username
        self.password = password
    }

    /// The `AUTH` command in RESP. It contains the password, so it must not be logged.
    package var request: [UInt8] {
        username.map { KeyImport.request("AUTH", $0, password) }
            ?? KeyImport.request("AUTH", password)
    }

    package var description: String { "credentials" }
}

/// How an import connects to its source. Only the process that runs the job knows this, and the job
/// ends with that process. A login is nil where none is needed.
package struct ImportCredentials: Sendable {
    package var source: SourceCredentials?
    package var sentinels: SourceCredentials?
    /// The feed that the operator has asked for; nil lets the import choose.
    package var feed: ChangeFeedKind?

    package init(source: SourceCredentials? = nil, sentinels: SourceCredentials? = nil) {
        self.source = source
        self.sentinels = sentinels
    }
}
