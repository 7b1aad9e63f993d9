import Glibc

/// A copy of this process that does one thing and reports lines. A planted bug may end it with a
/// failed precondition or keep it busy for ever, and the original survives to report that.
///
/// The process must have one thread, as this program has.
struct Fork {
    /// How a copy ended.
    struct End {
        let lines: [String]
        /// The signal that ended it: SIGILL or SIGTRAP after a failed precondition.
        let signal: Int32?
    }

    let process: pid_t
    private let output: Int32

    /// - Parameter body: Runs in the copy, which ends with it. Its argument reports one line.
    init(_ body: (@escaping (String) -> Void) -> Void) {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { fatalError("pipe: errno \(errno)") }
        let child = fork()
        guard child >= 0 else { fatalError("fork: errno \(errno)") }
        if child == 0 {
            close(ends[0])
            // A planted bug is expected to crash, so its output is dropped.
            let nowhere = open("/dev/null", O_WRONLY)
            dup2(nowhere, STDERR_FILENO)
            body { line in Self.write(line + "\n", to: ends[1]) }
            _exit(0)
        }
        close(ends[1])
        process = child
        output = ends[0]
    }

    /// Waits for the end of the copy.
    func end() -> End {
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 4_096)
        while true {
            let count = read(output, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            if count <= 0 { break }
            bytes += chunk[..<count]
        }
        close(output)
        var status: Int32 = 0
        while waitpid(process, &status, 0) < 0, errno == EINTR {}
        let signal = status & 0x7F
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
        return End(lines: lines, signal: signal == 0 ? nil : signal)
    }

    /// Does something to each element in copies, so many at a time.
    ///
    /// - Parameter done: Gets the lines of each copy as soon as that copy has reported.
    static func run<Element>(
        _ elements: [Element], jobs: Int, _ body: (Element) -> String,
        done: (Element, [String]) -> Void
    ) {
        var waiting = elements[...]
        var running: [(element: Element, fork: Fork)] = []
        while !waiting.isEmpty || !running.isEmpty {
            while running.count < jobs, let element = waiting.popFirst() {
                running.append((element, Fork { report in report(body(element)) }))
            }
            var polls = running.map {
                pollfd(fd: $0.fork.output, events: Int16(POLLIN), revents: 0)
            }
            poll(&polls, nfds_t(running.count), -1)
            guard let index = polls.firstIndex(where: { $0.revents != 0 }) else { continue }
            let finished = running.remove(at: index)
            done(finished.element, finished.fork.end().lines)
        }
    }

    private static func write(_ text: String, to file: Int32) {
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return }
            rest = rest.dropFirst(count)
        }
    }
}
