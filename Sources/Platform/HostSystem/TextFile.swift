// The one reader of the text files that people write, for the node and for `emberctl`. See "Text
// files" in `Sources/Platform/DESIGN.md`.

internal import Glibc

/// Reads UTF-8 text and splits it into lines.
package enum TextFile {
    /// A file that people write and that is larger than this is not the file that was meant.
    package static let defaultByteLimit = 1 << 20

    /// Returns the text at `path`, which may also be a pipe. Waits for the writer of a pipe.
    package static func read(
        _ path: String, byteLimit: Int = defaultByteLimit
    ) throws(TextFileError) -> String {
        try decode(bytes(at: path, byteLimit: byteLimit), name: path)
    }

    /// The bytes at `path`, for a file of the kernel that is not text.
    package static func bytes(
        at path: String, byteLimit: Int = defaultByteLimit
    ) throws(TextFileError) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw TextFileError(.system(errno), in: path) }
        defer { close(descriptor) }
        return try bytes(descriptor: descriptor, name: path, byteLimit: byteLimit)
    }

    /// Like ``read(_:byteLimit:)``, but the path `-` is standard input.
    package static func read(
        argument path: String, byteLimit: Int = defaultByteLimit
    ) throws(TextFileError) -> String {
        guard path == "-" else { return try read(path, byteLimit: byteLimit) }
        return try read(descriptor: STDIN_FILENO, name: "standard input", byteLimit: byteLimit)
    }

    /// Reads an open file to its end, for callers that check its type or its mode first.
    ///
    /// - Parameter name: What messages call the file.
    package static func read(
        descriptor: Int32, name: String, byteLimit: Int = defaultByteLimit
    ) throws(TextFileError) -> String {
        try decode(bytes(descriptor: descriptor, name: name, byteLimit: byteLimit), name: name)
    }

    static func bytes(
        descriptor: Int32, name: String, byteLimit: Int
    ) throws(TextFileError) -> [UInt8] {
        var bytes: [UInt8] = []
        var block = [UInt8](repeating: 0, count: 16 << 10)
        // The file may hold a private key.
        defer { explicit_bzero(&block, 16 << 10) }
        while bytes.count <= byteLimit {
            let count = block.withUnsafeMutableBytes {
                Glibc.read(descriptor, $0.baseAddress, $0.count)
            }
            if count == 0 { return bytes }
            guard count > 0 || errno == EINTR else { throw TextFileError(.system(errno), in: name) }
            bytes += block[..<max(count, 0)]
        }
        throw TextFileError(.tooLarge(byteLimit: byteLimit), in: name)
    }

    /// Returns the text without a leading byte-order mark.
    ///
    /// A NUL is refused too. No text file has one, and UTF-16 without a mark is often valid UTF-8
    /// in which every second byte is NUL.
    package static func decode(
        _ bytes: some Collection<UInt8>, name: String
    ) throws(TextFileError) -> String {
        let content = bytes.dropFirst(bytes.starts(with: byteOrderMark) ? byteOrderMark.count : 0)
        guard !content.contains(0), let text = String(validating: content, as: UTF8.self) else {
            throw TextFileError(.notUTF8, in: name)
        }
        return text
    }

    /// What many Windows programs put at the start of a UTF-8 file.
    package static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// The lines without their ends, which are LF, CRLF or CR. Empty lines are included, so line
    /// `n` has the index `n - 1`. The end of the last line does not begin another one.
    package static func lines(of text: String) -> [Substring] {
        // CRLF is a single `Character`. `isNewline` would also split at a form feed or at U+2028,
        // which editors show inside a line, so that the rest of a comment would count.
        var lines = text.split(omittingEmptySubsequences: false) {
            $0 == "\n" || $0 == "\r\n" || $0 == "\r"
        }
        if lines.last?.isEmpty == true { lines.removeLast() }
        return lines
    }
}

/// Why a text file cannot be read. The message never contains any of its text.
package struct TextFileError: Error, Hashable, CustomStringConvertible {
    package enum Cause: Hashable, Sendable {
        /// The `errno` of a failed `open` or `read`.
        case system(Int32)
        case tooLarge(byteLimit: Int)
        case notUTF8
    }

    package let cause: Cause
    /// The path, or a name such as "standard input".
    package let name: String

    package init(_ cause: Cause, in name: String) {
        self.cause = cause
        self.name = name
    }

    package var description: String {
        switch cause {
        case .system(let code):
            "cannot read \(name): \(String(cString: strerror(code)))"
        case .tooLarge(let limit) where limit.isMultiple(of: 1 << 20):
            "\(name) is larger than \(limit >> 20) MiB"
        case .tooLarge(let limit):
            "\(name) is larger than \(limit) bytes"
        case .notUTF8:
            "\(name) is not UTF-8 text (it may be UTF-16 or Latin-1); save it as UTF-8"
        }
    }
}
