// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// A function that `FCALL` can call.
public struct FunctionDocument: Codable, Hashable, Sendable {
    /// The function's name, which is unique in the cluster, ignoring case.
    public var name: String
    /// The function's description, or null if the library provides none.
    @Nullable public var description: String?
    /// The Redis function flags, such as `no-writes`.
    public var flags: [String]

    /// Creates the document. The server validates the values.
    public init(name: String, description: String? = nil, flags: [String]) {
        self.name = name
        self.description = description
        self.flags = flags
    }
}

/// A request to restore function libraries from a snapshot.
public struct FunctionRestoreRequestDocument: Codable, Hashable, Sendable {
    /// The unmodified reply of `GET /v1/raft/snapshot`.
    public var snapshot: SnapshotDocument

    /// Creates the document. The server validates the values.
    public init(snapshot: SnapshotDocument) {
        self.snapshot = snapshot
    }
}

/// A function library, which is replicated to every node.
public struct LibraryDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `library`.
    public private(set) var object: String? = "library"
    /// The library's name, taken from the first line of its code.
    public var name: String
    /// The functions, in the order in which the code registers them.
    public var functions: [FunctionDocument]
    /// The size of the code.
    public var byte_count: Int
    /// The revision at which this code was loaded.
    public var revision: UInt64
    /// The source code, which lists omit. Invalid UTF-8 bytes are replaced.
    public var code: String?
    /// Only in the reply to a change: the nodes that did not confirm it within two seconds. They
    /// keep using the previous state until the change reaches them.
    public var pending_node_ids: [String]?

    package init(
        name: String,
        functions: [FunctionDocument],
        byte_count: Int,
        revision: UInt64,
        code: String? = nil,
        pending_node_ids: [String]? = nil
    ) {
        self.name = name
        self.functions = functions
        self.byte_count = byte_count
        self.revision = revision
        self.code = code
        self.pending_node_ids = pending_node_ids
    }
}

/// A page of function libraries.
public struct LibraryListDocument: Codable, Hashable, Sendable {
    /// The items on this page, sorted by name.
    public var libraries: [LibraryDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(libraries: [LibraryDocument], next_page_token: String? = nil) {
        self.libraries = libraries
        self.next_page_token = next_page_token
    }
}

/// The code of a function library. The reply of `GET` is a valid body.
public struct LibraryRequestDocument: Codable, Hashable, Sendable {
    /// The source code as for `FUNCTION LOAD`, up to 1 MiB. The first line must be `#!lua
    /// name=NAME`, with the same name as in the path.
    public var code: String
    /// If present, this must match the name in the path.
    public var name: String?
    /// Ignored. It is accepted so that you can send back the reply of a `GET`.
    public var functions: [FunctionDocument]?
    /// Ignored. It is accepted so that you can send back the reply of a `GET`.
    public var byte_count: Int?
    /// Ignored. It is accepted so that you can send back the reply of a `GET`. For a conditional
    /// update, use `If-Match`.
    public var revision: UInt64?
    /// Ignored. It is accepted so that you can send back the reply of a `GET`.
    public var object: String?
    /// Ignored. It is accepted so that you can send back the reply of a `PUT`.
    public var pending_node_ids: [String]?

    /// Creates the document. The server validates the values.
    public init(
        code: String,
        name: String? = nil,
        functions: [FunctionDocument]? = nil,
        byte_count: Int? = nil,
        revision: UInt64? = nil,
        object: String? = nil,
        pending_node_ids: [String]? = nil
    ) {
        self.code = code
        self.name = name
        self.functions = functions
        self.byte_count = byte_count
        self.revision = revision
        self.object = object
        self.pending_node_ids = pending_node_ids
    }
}
