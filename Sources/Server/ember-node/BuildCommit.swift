// The commit that the program was built from, for `/version`. The build scripts write it into a
// file beside the program, so that a new commit does not compile anything again.

import Glibc

enum BuildCommit {
    /// Nil when the program was built in another way.
    static let ofThisProgram = beside("/proc/self/exe")

    /// A file that is older than the program belongs to an earlier build.
    static func beside(_ link: String) -> String? {
        guard let path = realpath(link, nil) else { return nil }
        defer { free(path) }
        let program = String(cString: path)
        let file = open(program + ".commit", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var built = stat()
        var written = stat()
        guard stat(program, &built) == 0, fstat(file, &written) == 0,
            (built.st_mtim.tv_sec, built.st_mtim.tv_nsec)
                <= (written.st_mtim.tv_sec, written.st_mtim.tv_nsec)
        else { return nil }
        var bytes = [UInt8](repeating: 0, count: 64)
        let count = read(file, &bytes, bytes.count)
        let text = String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
        return text.split(whereSeparator: \.isWhitespace).first.map(String.init)
    }
}
