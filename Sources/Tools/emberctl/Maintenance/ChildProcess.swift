import Glibc

/// A command of the operator. It shares the terminal and the process group of `emberctl`, so it
/// can ask for a password, and gets Ctrl-C.
struct ChildProcess {
    private let pid: pid_t

    /// - Parameters:
    ///   - words: The program, which is searched in `PATH`, and its arguments.
    ///   - variables: They are added to those of this process.
    ///   - output: With `json`, the command's standard output goes to standard error.
    init(_ words: [String], variables: [String: String], output: OutputFormat) throws {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        let arguments = words.map { strdup($0) } + [nil]
        defer {
            posix_spawn_file_actions_destroy(&actions)
            for argument in arguments { free(argument) }
        }
        if output == .json {
            posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO)
        }
        for (name, value) in variables { setenv(name, value, 1) }
        Terminal.clearTransientLine()
        var pid: pid_t = 0
        errno = posix_spawnp(&pid, words[0], &actions, nil, arguments, environ)
        guard errno == 0 else { throw LocalFile.error("start", words[0]) }
        self.pid = pid
    }

    /// The exit code as a shell gives it, so 128 plus the number of a signal. Nil while the command
    /// runs. Do not call it again after that.
    func poll() -> Int32? {
        var status: Int32 = 0
        let found = waitpid(pid, &status, WNOHANG)
        guard found != 0 else { return nil }
        guard found == pid else { return ExitStatus.failure.rawValue }
        return status & 0x7F == 0 ? status >> 8 & 0xFF : 128 + status & 0x7F
    }

    func terminate() { kill(pid, SIGTERM) }
}
