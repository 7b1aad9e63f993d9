// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// A function that `FCALL` can call.
public struct FunctionDocument: Codable, Hashable, Sendable {
    /// Unique in the cluster, whatever its case.
    public var name: String
    /// Null if the library gives none.
    @Nullable public var description: String?
    /// The flags of Redis, such as `no-writes`.
    public var flags: [String]

    /// Creates the document. The server validates the values.
    public init(name: String, description: String? = nil, flags: [String]) {
        self.name = name
        self.description = description
        self.flags = flags
    }
}

/// The function libraries of a backup.
public struct FunctionRestoreRequestDocument: Codable, Hashable, Sendable {
    /// As `GET /v1/raft/snapshot` has returned it.
    public var snapshot: SnapshotDocument

    /// Creates the document. The server validates the values.
    public init(snapshot: SnapshotDocument) {
        self.snapshot = snapshot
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
    /// Only `GET /v1/function_libraries/{name}` has it. Bytes that are not UTF-8 are replaced.
    public var code: String?

    package init(
        name: String,
        functions: [FunctionDocument],
        byte_count: Int,
        revision: UInt64,
        code: String? = nil
    ) {
        self.name = name
        self.functions = functions
        self.byte_count = byte_count
        self.revision = revision
        self.code = code
    }
}

/// Function libraries, by name.
public struct LibraryListDocument: Codable, Hashable, Sendable {
    /// By name.
    public var libraries: [LibraryDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(libraries: [LibraryDocument], next_page_token: String? = nil) {
        self.libraries = libraries
        self.next_page_token = next_page_token
    }
}

/// The code of a function library. The reply of `GET` is a valid body.
public struct LibraryRequestDocument: Codable, Hashable, Sendable {
    /// As for `FUNCTION LOAD`, and at most 1 MiB. Its first line is `#!lua name=NAME`, with the
    /// name of the path.
    public var code: String
    /// As `GET` returns it. It must be the name in the path.
    public var name: String?
    /// As `GET` returns them. They are ignored.
    public var functions: [FunctionDocument]?
    /// As `GET` returns it. It is ignored.
    public var byte_count: Int?
    /// As `GET` returns it. It is ignored; use `If-Match`.
    public var revision: UInt64?

    /// Creates the document. The server validates the values.
    public init(
        code: String,
        name: String? = nil,
        functions: [FunctionDocument]? = nil,
        byte_count: Int? = nil,
        revision: UInt64? = nil
    ) {
        self.code = code
        self.name = name
        self.functions = functions
        self.byte_count = byte_count
        self.revision = revision
    }
}

/// A function library that has been loaded.
public struct LibraryResultDocument: Codable, Hashable, Sendable {
    /// Without its code.
    public var library: LibraryDocument
    /// The members that have not confirmed the change within two seconds. They go by what they knew
    /// before, until they hear of it.
    public var pending_node_ids: [String]

    package init(library: LibraryDocument, pending_node_ids: [String]) {
        self.library = library
        self.pending_node_ids = pending_node_ids
    }
}
