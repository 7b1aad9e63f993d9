import Foundation

/// A running program, such as `curl` or `git`.
package final class Tool {
    private let process = Process()
    private let output = Pipe()

    /// - Parameters:
    ///   - command: Its first word is searched in `PATH`.
    ///   - input: The path of a file for its standard input.
    ///   - limit: It is ended after this time.
    package init(
        _ command: [String], in folder: String? = nil, input: String = "/dev/null",
        within limit: Duration = .seconds(300)
    ) throws {
        process.executableURL = URL(filePath: "/usr/bin/timeout")
        process.arguments = ["\(limit.components.seconds)"] + command
        if let folder { process.currentDirectoryURL = URL(filePath: folder) }
        // A git hook that runs the tests must not point git at another index.
        process.environment = ProcessInfo.processInfo.environment.filter {
            !$0.key.hasPrefix("GIT_")
        }
        process.standardInput = try FileHandle(forReadingFrom: URL(filePath: input))
        process.standardOutput = output
        process.standardError = output
        try process.run()
    }

    /// Blocks until it has ended. The text is that of both its outputs.
    package func finish() -> (status: Int32, text: String) {
        let bytes = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        return (process.terminationStatus, String(decoding: bytes, as: UTF8.self))
    }

    /// The path of a program of this package. It stands beside the tests, or beside the program
    /// that `EMBER_NODE` names.
    package static func built(_ name: String) -> String {
        URL(filePath: ProcessInfo.processInfo.environment["EMBER_NODE"] ?? "/proc/self/exe")
            .resolvingSymlinksInPath().deletingLastPathComponent()
            .appending(path: name).path
    }

    /// The path of a program in `PATH`; nil if there is none.
    package static func installed(_ name: String) -> String? {
        (ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin").split(separator: ":")
            .map { "\($0)/\(name)" }.first(where: FileManager.default.isExecutableFile(atPath:))
    }
}
