import Glibc

/// The program that this process runs.
package enum ProcessImage {
    /// Starts the program again with the same arguments and process id. All threads, memory and
    /// connections are lost at once, as in a crash. If the system refuses, the process ends.
    package static func restart() -> Never {
        closeDescriptorsAtExec()
        var signals = sigset_t()
        sigemptyset(&signals)
        pthread_sigmask(SIG_SETMASK, &signals, nil)
        for number in [SIGINT, SIGTERM] { signal(number, SIG_DFL) }
        // The path gives the process its name. It fails if an upgrade has replaced the file.
        let link = "/proc/self/exe"
        if let path = realpath(link, nil) { execv(path, CommandLine.unsafeArgv) }
        execv(link, CommandLine.unsafeArgv)
        _exit(EX_OSERR)
    }

    /// The standard streams stay.
    private static func closeDescriptorsAtExec() {
        guard let directory = opendir("/proc/self/fd") else { _exit(EX_OSERR) }
        while let entry = readdir(directory) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            guard let descriptor = Int32(name), descriptor > STDERR_FILENO else { continue }
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        }
    }
}
