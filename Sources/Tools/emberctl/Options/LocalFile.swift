import Glibc
import HostSystem

/// Small files, such as tokens and contexts.
enum LocalFile {
    /// The error of the system call that has just failed.
    static func error(_ verb: String, _ path: String) -> CommandError {
        let reason = String(cString: strerror(errno))
        return CommandError(
            "cannot \(verb) \(path): \(reason)", hint: ShellPath.problem(with: path), status: .usage
        )
    }

    /// The text of a file. The path `-` is standard input. A failure is a usage error.
    static func read(_ path: String, byteLimit: Int = TextFile.defaultByteLimit) throws -> String {
        do { return try TextFile.read(argument: path, byteLimit: byteLimit) } catch {
            throw CommandError("\(error)", hint: ShellPath.problem(with: path), status: .usage)
        }
    }

    /// The text of a file, which still begins with its byte-order mark if it has one.
    static func readWithMark(_ path: String) throws -> String {
        do {
            let bytes = try TextFile.bytes(at: path)
            let mark = bytes.starts(with: TextFile.byteOrderMark) ? "\u{FEFF}" : ""
            return try mark + TextFile.decode(bytes, name: path)
        } catch {
            throw CommandError("\(error)", status: .usage)
        }
    }

    /// The code of a library. Lua reads CR as LF, but a node looks for LF after the first line.
    static func luaCode(in path: String) throws -> String {
        let code = try read(path)
        if code.utf8.contains(UInt8(ascii: "\n")) { return code }
        return String(code.map { $0 == "\r" ? "\n" : $0 })
    }

    /// Throws unless ``replace(_:with:)`` may write there.
    ///
    /// - Returns: Whether the file exists.
    static func checkReplaceable(_ path: String) throws -> Bool {
        var status = stat()
        let exists = lstat(path, &status) == 0
        guard !exists || status.st_mode & S_IFMT == S_IFREG else {
            throw CommandError("\(path) is not a regular file", status: .usage)
        }
        let folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        guard access(folder, W_OK) == 0 else { throw error("write", path) }
        return exists
    }

    /// Writes a file with mode 600. After a crash it has its old content or the new one.
    static func replace(_ path: String, with text: String) throws {
        var template = Array((path + "." + String(repeating: "X", count: 6)).utf8CString)
        let descriptor = mkstemp(&template)
        guard descriptor >= 0 else { throw error("write", path) }
        defer { close(descriptor) }
        guard write(text, to: descriptor), fsync(descriptor) == 0, rename(template, path) == 0
        else {
            let failure = error("write", path)
            unlink(template)
            throw failure
        }
    }

    /// Writes all of the text. On false, `errno` has the reason.
    static func write(_ text: String, to descriptor: Int32) -> Bool {
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            guard count > 0 || errno == EINTR else { return false }
            rest = rest.dropFirst(max(count, 0))
        }
        return true
    }

    /// The path from the root. Symbolic links stay, because rotating a secret may change them.
    static func absolute(_ path: String) -> String {
        // A path such as `~/ca.crt` stays as it is, so that its error can name the cause.
        guard !path.hasPrefix("/"), ShellPath.problem(with: path) == nil,
            let folder = getcwd(nil, 0)
        else { return path }
        defer { free(folder) }
        return String(cString: folder) + "/" + path
    }
}
