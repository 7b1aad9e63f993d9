extension ShardRecoveryRequestDocument {
    /// Where the keys of a lost shard come from.
    public enum Source: String, Sendable, CaseIterable {
        case archive
        /// The slots stay closed until a client has restored them.
        case upload
        /// The slots open without keys.
        case empty
    }
}

extension ShardRecoveryDocument: OperationDetails {}
