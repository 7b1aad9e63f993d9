package import EmberCluster

/// A function that `FCALL` can call.
public struct FunctionDocument: Codable, Hashable, Sendable {
    /// Unique in the cluster, whatever its case.
    public var name: String
    /// Nil if the library gives none.
    @Nullable public var description: String?
    /// The flags of Redis, such as `no-writes`.
    public var flags: [String]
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
    /// As a `GET` returns it. It must be the name of the path.
    public var name: String?
    /// As a `GET` returns them. They are ignored.
    public var functions: [FunctionDocument]?
    /// As a `GET` returns it. It is ignored.
    public var byte_count: Int?
    /// As a `GET` returns it. It is ignored.
    public var revision: UInt64?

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

extension LibraryDocument {
    package init(_ library: FunctionLibrary) {
        let functions = library.functions.map {
            FunctionDocument(name: $0.name, description: $0.description, flags: $0.flags.names)
        }
        self.init(
            name: library.name, functions: functions, byte_count: library.code.count,
            revision: library.revision)
    }
}
