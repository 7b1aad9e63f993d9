/// A page of the recent log of a node: the reply of `GET /v1/nodes/{id}/logs`.
public struct LogLineListDocument: Codable, Hashable, Sendable {
    /// The newest first.
    public var lines: [LogLineDocument]
    /// The `page_token` of the next page; nil on the last one.
    @Nullable public var next_page_token: String?

    package init(lines: [LogLineDocument], next_page_token: String?) {
        self.lines = lines
        self.next_page_token = next_page_token
    }
}

/// One line that a node has logged.
public struct LogLineDocument: Codable, Hashable, Sendable {
    /// Counts the lines of the node's process, from 1.
    public var number: UInt64
    /// As on standard error, in the node's `--log-format`. It is cut after 4 KiB.
    public var text: String

    package init(number: UInt64, text: String) {
        self.number = number
        self.text = text
    }
}
