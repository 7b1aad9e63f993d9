import Glibc
import HostSystem

/// Directories, by the calls of the C library.
enum Directory {
    /// Refuses an argument that is a URL. To the kernel, `s3://bucket` is a valid relative path, so
    /// the files would silently end up in a local directory named `s3:`.
    static func requireLocal(
        _ path: String,
        hint: String =
            "specify a path on this machine"
    ) throws {
        try requireExpanded(path)
        guard path.contains("://") || path.hasPrefix("s3:") else { return }
        // The URL is not repeated, because it may contain a password.
        throw CommandError("expected a local directory, but got a URL", hint: hint, status: .usage)
    }

    /// Throws for a path such as `~/backup`, so that no directory named `~` is created.
    static func requireExpanded(_ path: String) throws {
        guard let problem = ShellPath.problem(with: path) else { return }
        throw CommandError(problem, status: .usage)
    }

    /// Makes it with its parents. It is no error if it is there.
    static func make(_ path: String, mode: mode_t) throws {
        makeParents(of: path, mode: mode)
        guard mkdir(path, mode) == 0 || errno == EEXIST else { throw LocalFile.error("make", path) }
    }

    /// A failure shows when the path is used.
    static func makeParents(of path: String, mode: mode_t) {
        for slash in path.indices.dropFirst() where path[slash] == "/" {
            mkdir(String(path[..<slash]), mode)
        }
    }

    /// The names in it, in no order. It is empty if it cannot be read.
    static func names(in path: String) -> [String] { list(path) ?? [] }

    /// Nil if the directory cannot be opened; `errno` then says why.
    static func list(_ path: String) -> [String]? {
        guard let stream = opendir(path) else { return nil }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry = readdir(stream) {
            // An entry can be shorter than its type, so its name is read in place.
            let name = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            names.append(String(cString: name.assumingMemoryBound(to: CChar.self)))
        }
        return names.filter { $0 != "." && $0 != ".." }
    }

    /// Removes it with all that is in it. It follows no symbolic link.
    static func remove(_ path: String) throws {
        guard unlink(path) != 0, errno != ENOENT else { return }
        guard errno == EISDIR else { throw LocalFile.error("remove", path) }
        for name in names(in: path) { try remove("\(path)/\(name)") }
        guard rmdir(path) == 0 else { throw LocalFile.error("remove", path) }
    }

    /// The path from the root, without symbolic links. Nil if nothing is there.
    static func resolved(_ path: String) -> String? {
        guard let text = realpath(path, nil) else { return nil }
        defer { free(text) }
        return String(cString: text)
    }
}
