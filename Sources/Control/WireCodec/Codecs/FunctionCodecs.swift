package import EmberCluster

// The byte layouts of the Lua function libraries of `FUNCTION LOAD`, and of the Raft entries that
// change them:
//
// Function         name, optional description, flags u8
// FunctionLibrary  name, code, list of function records, varint revision
// Deletion         name, varint revision
// FunctionTable    varint revision, list of library records, list of deletion records
//
// The records of entries:
//   80 load functions  policy u8, list of library records
//   81 delete library  name

extension FunctionLibrary.Function: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(name)
        writer.optionalText(description)
        writer.uint8(flags.rawValue)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            name: try reader.functionName(),
            description: try reader.optionalText("description", limit: FunctionTable.byteLimit),
            flags: ScriptFlags(rawValue: try reader.uint8("flags")))
    }
}

extension FunctionLibrary: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(name)
        writer.counted(code)
        writer.records(functions)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            name: try reader.functionName(),
            code: try reader.counted("code", limit: Self.codeByteLimit),
            functions: try reader.records("functions", limit: FunctionTable.functionLimit))
        revision = try reader.counter("revision")
    }
}

extension FunctionTable.Deletion: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(id)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(id: try reader.functionName(), revision: try reader.counter("revision"))
    }
}

extension FunctionTable: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(revision)
        writer.records(libraries)
        writer.records(deletions)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        revision = try reader.counter("function revision")
        guard revision > 0 else {
            throw reader.error("function revision", .malformed("0 is never written"))
        }
        libraries = OrderedTable(try reader.table("libraries", limit: Self.libraryLimit))
        deletions = OrderedTable(try reader.table("deletions", limit: Self.deletionLimit))
    }

    /// A hash of the source code of all libraries, for comparing those of two clusters; 0 if there
    /// are none.
    package var digest: UInt64 {
        guard !libraries.isEmpty else { return 0 }
        var writer = WireWriter()
        for library in libraries { writer.uint32(crc32c(library.code)) }
        return ClusterState.hash(writer.bytes) | 1
    }
}

extension FunctionChange {
    /// Writes the kind of the entry, and its record.
    func encode(into writer: inout WireWriter) {
        switch self {
        case .load(let libraries, let policy):
            writer.record(kind: 80) { writer in
                writer.uint8(policy.rawValue)
                writer.records(libraries)
            }
        case .delete(let name): writer.record(kind: 81) { $0.text(name) }
        }
    }

    init(kind: UInt8, from reader: inout WireReader) throws(WireError) {
        if kind == 81 {
            self = .delete(try reader.functionName())
        } else {
            let policy: Policy = try reader.choice("policy")
            self = .load(try reader.records("libraries", limit: FunctionTable.libraryLimit), policy)
        }
    }
}

extension WireReader {
    /// Reads the name of a library or a function.
    fileprivate mutating func functionName() throws(WireError) -> String {
        let start = offset
        let name = try text("name", limit: FunctionLibrary.nameByteLimit)
        guard FunctionLibrary.isWellFormed(name: name) else {
            throw error(
                "name", .malformed("must contain only letters, digits and underscores"), at: start)
        }
        return name
    }
}
