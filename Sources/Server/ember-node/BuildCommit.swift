// The commit that the program was built from, for `/version`. The build scripts write it into a
// file beside the program, so that a new commit does not compile anything again.

import Glibc
import HostSystem

enum BuildCommit {
    /// Nil when the program was built in another way.
    static let ofThisProgram = beside("/proc/self/exe")

    /// A file that is older than the program belongs to an earlier build.
    static func beside(_ link: String) -> String? {
        guard let path = realpath(link, nil) else { return nil }
        defer { free(path) }
        let program = String(cString: path)
        let file = program + ".commit"
        var built = stat()
        var written = stat()
        guard stat(program, &built) == 0, stat(file, &written) == 0,
            (built.st_mtim.tv_sec, built.st_mtim.tv_nsec)
                <= (written.st_mtim.tv_sec, written.st_mtim.tv_nsec)
        else { return nil }
        let text = try? TextFile.read(file)
        return text?.split(whereSeparator: \.isWhitespace).first.map(String.init)
    }
}
