// The first line of a script (`#!lua flags=no-writes`) or a library (`#!lua name=queue`).

package import EmberCluster
import RESPCodec

/// The first line of a script, if it starts with `#!`.
package struct ScriptHeader: Equatable, Sendable {
    /// Nil for a script without a shebang, to which Redis applies its older rules.
    package private(set) var flags: ScriptFlags?
    /// The Lua code starts here. It includes the line's end, so that line numbers are right.
    private(set) var codeOffset = 0

    package init(of source: UnsafeRawBufferPointer) throws(ScriptError) {
        guard source.starts(with: "#!".utf8) else { return }
        guard let end = source.firstIndex(of: 0x0A) else {
            throw ScriptError("Invalid script shebang")
        }
        guard let words = words(of: source, through: end) else {
            throw ScriptError("Invalid engine in script shebang")
        }
        guard words[0] == "#!lua" else {
            throw ScriptError("Unexpected engine in script shebang: \(words[0])")
        }
        var flags: ScriptFlags = []
        for word in words.dropFirst() { flags.formUnion(try Self.flags(in: word)) }
        self.flags = flags
        codeOffset = end
    }

    private static func flags(in option: String) throws(ScriptError) -> ScriptFlags {
        guard option.utf8.starts(with: "flags=".utf8) else {
            throw ScriptError("Unknown lua shebang option: \(option)")
        }
        let list = option.dropFirst(6)
        var flags: ScriptFlags = []
        for name in list.split(separator: ",", omittingEmptySubsequences: list.isEmpty) {
            guard let flag = ScriptFlags(name: String(name)) else {
                throw ScriptError("Unexpected flag in script shebang: \(name)")
            }
            flags.formUnion(flag)
        }
        return flags
    }
}

/// The first line of a library.
package struct LibraryHeader: Equatable, Sendable {
    package let name: String
    let codeOffset: Int

    package init(of source: UnsafeRawBufferPointer) throws(ScriptError) {
        guard source.starts(with: "#!".utf8) else { throw ScriptError("Missing library metadata") }
        guard let end = source.firstIndex(of: 0x0A), let words = words(of: source, through: end)
        else { throw ScriptError("Invalid library metadata") }
        name = try Self.name(in: words.dropFirst())
        codeOffset = end
        let engine = String(decoding: words[0].utf8.dropFirst(2), as: UTF8.self)
        guard engine.lowercased() == "lua" else {
            throw ScriptError("Engine '\(engine)' not found")
        }
    }

    private static func name(in options: ArraySlice<String>) throws(ScriptError) -> String {
        var name: String?
        for option in options {
            guard option.prefix(5).lowercased() == "name=" else {
                throw ScriptError("Invalid metadata value given: \(option)")
            }
            guard name == nil else {
                throw ScriptError("Invalid metadata value, name argument was given multiple times")
            }
            name = String(option.dropFirst(5))
        }
        guard let name else { throw ScriptError("Library name was not given") }
        let isValid = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
        guard isValid, !name.isEmpty else {
            throw ScriptError(
                """
                Library names can only contain letters, numbers, or underscores(_) and must be at \
                least one character long
                """)
        }
        return name
    }
}

/// Splits the first line as an inline request is split. Returns nil if a quote is not closed.
private func words(of source: UnsafeRawBufferPointer, through end: Int) -> [String]? {
    guard end < RequestLimits().lineByteLimit else { return nil }
    var parser = RequestParser()
    guard case .request(let frame, _) = parser.next(.init(rebasing: source[...end])) else {
        return nil
    }
    let words = (0..<frame.count).map { String(decoding: frame[$0], as: UTF8.self) }
    // The frame points into the parser.
    _ = consume parser
    return words
}
