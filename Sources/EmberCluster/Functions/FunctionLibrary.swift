/// The Lua source of one `FUNCTION LOAD`, and the functions that it registers (see "Scripts" in
/// DataPath/DESIGN.md).
///
/// The proposer compiles the source and lists the functions. So no node runs Lua to apply an entry.
public struct FunctionLibrary: Identifiable, Hashable, Sendable {
    /// A function that `FCALL` can call.
    public struct Function: Hashable, Sendable {
        /// The function's name. `FCALL` matches it case-insensitively.
        public let name: String
        /// The function's description; nil if the library gives none.
        public let description: String?
        package let flags: ScriptFlags

        package init(name: String, description: String? = nil, flags: ScriptFlags = []) {
            self.name = name
            self.description = description
            self.flags = flags
        }
    }

    /// The library's name, from the first line of the source. It is case-sensitive.
    public let name: String
    /// The whole source, with its first line.
    public let code: [UInt8]
    /// The functions, in the order in which the source registers them.
    public let functions: [Function]
    /// Index of the entry that loaded this source; 0 before it is in the log.
    public var revision: Revision = 0

    /// The maximum size of the source in bytes. A library is one log entry, and a large entry
    /// delays the Raft heartbeats behind it.
    public static let codeByteLimit = 1 << 20
    /// The maximum length in bytes of the name of a library or a function. Errors and audit records
    /// quote the names.
    public static let nameByteLimit = 200

    package init(name: String, code: [UInt8], functions: [Function]) {
        self.name = name
        self.code = code
        self.functions = functions
    }

    /// The same as ``name``.
    public var id: String { name }

    /// The bytes of the source, the names and the descriptions.
    public var byteCount: Int {
        functions.reduce(code.count) { sum, function in
            sum + function.name.utf8.count + (function.description?.utf8.count ?? 0)
        }
    }

    /// Whether the name has only letters, digits and `_`, and is neither empty nor too long.
    package static func isWellFormed(name: String) -> Bool {
        (1...nameByteLimit).contains(name.utf8.count)
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
    }

    /// The validation error if the library cannot be stored; nil if it is valid.
    package var refusal: ClusterError? {
        guard code.count <= Self.codeByteLimit else { return .libraryTooLarge }
        guard ([name] + functions.map(\.name)).allSatisfy(Self.isWellFormed) else {
            return .invalidLibrary(
                """
                library and function names must be 1 to \(Self.nameByteLimit) letters, digits or \
                underscores
                """)
        }
        return nil
    }
}

extension ClusterError {
    package static let libraryTooLarge = invalidLibrary(
        "the code of a function library must not exceed \(FunctionLibrary.codeByteLimit) bytes")

    package static func invalidLibrary(_ message: String) -> ClusterError {
        .invalidArgument(pointer: "/code", message: message)
    }
}
