import ArgumentParser
import Glibc

/// The options of a command that can keep its output up to date.
struct WatchOptions: ParsableArguments {
    @Flag(name: [.short, .long], help: "Refreshes the output until Ctrl-C.")
    var watch = false

    @Option(help: ArgumentHelp("The refresh interval of --watch.", valueName: "duration"))
    var interval = TimeSpan(.seconds(1))

    private var width: Int { Terminal.size(of: STDOUT_FILENO).columns }

    func validate() throws {
        guard interval.duration >= .milliseconds(100) else {
            throw ValidationError("--interval must be at least 100ms.")
        }
    }

    /// Prints what `read` returns, once or until Ctrl-C. With `--watch` it goes on while no node
    /// answers, because that is when an operator watches.
    ///
    /// - Parameter read: Gets the width of the screen in columns.
    /// - Returns: The document, if it was printed only once.
    @discardableResult
    func show<Document: Encodable>(
        as output: OutputFormat, _ read: (Int) throws -> (Document, [StyledText])
    ) throws -> Document {
        guard watch else {
            let (document, lines) = try read(width)
            try output.print(document) { lines }
            return document
        }
        var shown: [StyledText] = []
        while true {
            do {
                let (document, lines) = try read(width - 1)
                if output == .json {
                    Terminal.write(try JSONText.line(document) + "\n")
                } else {
                    draw(lines, after: &shown)
                }
            } catch let error as CommandError where error.status == .unavailable {
                if output == .json { error.report() } else { draw(error.lines, after: &shown) }
            }
            try Interrupt.sleep(interval.duration)
        }
    }

    /// A terminal is drawn anew. A file or a pipe gets each state once.
    private func draw(_ lines: [StyledText], after shown: inout [StyledText]) {
        if Terminal.isInteractive(STDOUT_FILENO) {
            Terminal.redraw(lines)
        } else if lines != shown {
            Terminal.print(lines: lines + [""])
        }
        shown = lines
    }
}
