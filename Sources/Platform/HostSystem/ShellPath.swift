/// Paths that only a shell would expand, such as `~/ember` and `$HOME/ember`.
///
/// No shell sees a configuration file, an environment file or `--option=~/ember`. Taken literally,
/// such a path creates a directory named `~`, which is dangerous to remove.
package enum ShellPath {
    /// Why the path is refused; nil for an ordinary path.
    package static func problem(with path: String) -> String? {
        guard let first = path.first, first == "~" || first == "$" else { return nil }
        return "'\(path)' begins with \(first), which only a shell expands; write the full path"
    }
}
