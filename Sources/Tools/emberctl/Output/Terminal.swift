import Glibc
import Synchronization

/// Standard output has the result of a command. Standard error has questions, progress and errors.
enum Terminal {
    /// Whether a transient line stands on standard error. The lock also keeps lines whole.
    private static let hasTransientLine = Mutex(false)

    /// Whether the descriptor is a terminal that can redraw a line.
    static func isInteractive(_ descriptor: Int32) -> Bool {
        isatty(descriptor) == 1 && Environment.variable("TERM") != "dumb"
    }

    /// See https://no-color.org.
    static func hasColor(_ descriptor: Int32) -> Bool {
        isInteractive(descriptor) && Environment.variable("NO_COLOR") == nil
    }

    /// 80 by 24 if the descriptor does not say.
    static func size(of descriptor: Int32) -> (columns: Int, rows: Int) {
        var size = winsize()
        guard ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0, size.ws_row > 0
        else { return (80, 24) }
        return (Int(size.ws_col), Int(size.ws_row))
    }

    /// Writes a line to standard output.
    static func print(_ line: StyledText = "") { print(lines: [line]) }

    static func print(lines: [StyledText]) {
        let inColor = hasColor(STDOUT_FILENO)
        write(lines.map { $0.rendered(inColor: inColor) + "\n" }.joined())
    }

    /// Writes a line to standard error.
    static func note(_ line: StyledText = "", terminator: String = "\n") {
        write(line.rendered(inColor: hasColor(STDERR_FILENO)) + terminator, to: STDERR_FILENO)
    }

    /// Writes the text as it is. A result that cannot be written ends the program.
    static func write(_ text: String, to descriptor: Int32 = STDOUT_FILENO) {
        let failure: CommandError? = hasTransientLine.withLock { hasLine in
            if hasLine { _ = LocalFile.write("\r\u{1B}[K", to: STDERR_FILENO) }
            hasLine = false
            return LocalFile.write(text, to: descriptor)
                ? nil : LocalFile.error("write", "the output")
        }
        guard let failure, descriptor == STDOUT_FILENO else { return }
        failure.report()
        exit(ExitStatus.failure.rawValue)
    }

    /// Shows a line that the next output replaces. Without a terminal it shows nothing.
    static func showTransientLine(_ line: StyledText) {
        guard isInteractive(STDERR_FILENO) else { return }
        let text = line.prefix(width: size(of: STDERR_FILENO).columns - 1)
            .rendered(inColor: hasColor(STDERR_FILENO))
        hasTransientLine.withLock { hasLine in
            _ = LocalFile.write("\r\(text)\u{1B}[K", to: STDERR_FILENO)
            hasLine = true
        }
    }

    static func clearTransientLine() { write("", to: STDERR_FILENO) }

    /// Asks a question that needs a yes, and throws for any other answer.
    static func confirm(_ question: String) throws {
        guard isatty(STDIN_FILENO) == 1 else {
            throw CommandError(
                "cannot ask for confirmation without a terminal; nothing was changed",
                hint: "add --yes to go ahead, or --dry-run to see the plan only",
                status: .notConfirmed)
        }
        guard try !ask(question) else { return }
        note("Nothing was changed.")
        throw CommandError(.notConfirmed)
    }

    /// Whether the answer is yes.
    static func ask(_ question: String) throws -> Bool {
        note("\(question, .bold) [y/N] ", terminator: "")
        let answer = readLine()?.lowercased().filter { !$0.isWhitespace }
        try Interrupt.check()
        if answer == nil { note() }
        return answer == "y" || answer == "yes"
    }

    /// Replaces the screen with the lines, as far as they fit.
    static func redraw(_ lines: [StyledText]) {
        let (columns, rows) = size(of: STDOUT_FILENO)
        var shown = lines
        if shown.count >= rows {
            shown = Array(lines.prefix(max(rows - 2, 0)))
            shown.append(StyledText("and \(lines.count - shown.count) more lines", .dim))
        }
        let inColor = hasColor(STDOUT_FILENO)
        let text = shown.map {
            $0.prefix(width: columns - 1).rendered(inColor: inColor) + "\u{1B}[K\n"
        }
        write("\u{1B}[H" + text.joined() + "\u{1B}[J")
    }
}
