/// The data that the answering node has set aside.
public struct SetAsideListDocument: Codable, Hashable, Sendable {
    /// The node that answers.
    public var node_id: String
    /// By id.
    public var items: [SetAsideDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(node_id: String, items: [SetAsideDocument], next_page_token: String?) {
        self.node_id = node_id
        self.items = items
        self.next_page_token = next_page_token
    }
}

/// Keys or writes that a node does not use any more, and that no other node is known to hold.
public struct SetAsideDocument: Codable, Hashable, Sendable {
    /// For `DELETE /v1/set_aside/{id}`.
    public var id: String
    /// `damaged`, `diverged` or `orphaned`.
    public var reason: String
    /// Paths relative to the node's data directory.
    public var files: [String]
    /// Of all its files.
    public var size_bytes: Int

    package init(id: String, reason: String, files: [String], size_bytes: Int) {
        self.id = id
        self.reason = reason
        self.files = files
        self.size_bytes = size_bytes
    }
}
