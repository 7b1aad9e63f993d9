/// A function that `FCALL` can call.
public struct FunctionDocument: Codable, Hashable, Sendable {
    /// Unique in the cluster, whatever its case.
    public var name: String
    /// Nil if the library gives none.
    @Nullable public var description: String?
    /// The flags of Redis, such as `no-writes`.
    public var flags: [String]

    package init(name: String, description: String?, flags: [String]) {
        self.name = name
        self.description = description
        self.flags = flags
    }
}

/// A function library. Every node has it.
public struct LibraryDocument: Codable, Hashable, Sendable {
    /// From the first line of its code.
    public var name: String
    /// In the order in which the code registers them.
    public var functions: [FunctionDocument]
    /// The size of the code.
    public var byte_count: Int
    /// Index of the entry that loaded this code.
    public var revision: UInt64
    /// Only `GET /v1/functions/{name}` has it. Bytes that are not UTF-8 are replaced.
    public var code: String?

    package init(name: String, functions: [FunctionDocument], byte_count: Int, revision: UInt64) {
        self.name = name
        self.functions = functions
        self.byte_count = byte_count
        self.revision = revision
    }
}

/// One page of function libraries.
public struct LibraryListDocument: Codable, Hashable, Sendable {
    /// By name.
    public var libraries: [LibraryDocument]
    /// Nil on the last page.
    @Nullable public var next_page_token: String?

    package init(libraries: [LibraryDocument], next_page_token: String?) {
        self.libraries = libraries
        self.next_page_token = next_page_token
    }
}

/// Request: the code of a library.
public struct LibraryRequestDocument: Codable, Hashable, Sendable {
    /// As for `FUNCTION LOAD`. Its first line is `#!lua name=NAME`.
    public var code: String

    /// A request to load this code.
    public init(code: String) { self.code = code }
}

/// A library that was loaded.
public struct LibraryResultDocument: Codable, Hashable, Sendable {
    /// Without its code.
    public var library: LibraryDocument
    /// The members that have not confirmed the change. They apply it when they hear of it.
    public var pending_node_ids: [String]

    package init(library: LibraryDocument, pending_node_ids: [String]) {
        self.library = library
        self.pending_node_ids = pending_node_ids
    }
}

/// Request: take over the function libraries of a backup.
public struct FunctionRestoreRequestDocument: Codable, Hashable, Sendable {
    /// As `GET /v1/raft/snapshot` has returned it.
    public var snapshot: SnapshotDocument

    /// A request for the libraries in this snapshot.
    public init(snapshot: SnapshotDocument) { self.snapshot = snapshot }
}
