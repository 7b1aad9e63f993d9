import Foundation
import Glibc

/// With `EMBER_TEST_STALL_SEED=N`, a thread stops all nodes of this test runner for two seconds
/// every few seconds, as an overloaded machine would. A test that fails then depends on timing.
///
/// The thread recognizes the nodes by a variable that they inherit. So it also finds those that a
/// script or `emberctl dev` has started, and never signals the nodes of anybody else.
enum Stalls {
    private static let lengthMilliseconds: UInt32 = 2_000
    /// The time between two stalls lies between these two.
    private static let gapMillisecondsMin: UInt32 = 1_000
    private static let gapMillisecondsMax: UInt32 = 6_000

    /// The variables that mark a child process; empty without a seed. Reading them for the first
    /// time starts the thread.
    static let variables: [String: String] = {
        guard let text = ProcessInfo.processInfo.environment["EMBER_TEST_STALL_SEED"] else {
            return [:]
        }
        guard let seed = UInt32(text) else {
            preconditionFailure("EMBER_TEST_STALL_SEED=\(text) is not a 32-bit number")
        }
        let owner = UUID().uuidString
        Thread { repeatStalls(marker: "STALLED_BY=\(owner)", seed: seed) }.start()
        return ["STALLED_BY": owner]
    }()

    /// Runs until the test runner exits.
    private static func repeatStalls(marker: String, seed: UInt32) {
        // Runners of different suites have different arguments, and so get different moments.
        var state = seed
        for byte in CommandLine.arguments.dropFirst().joined().utf8 {
            state = state &* 31 &+ UInt32(byte)
        }
        // The first stall comes early, so that it also meets short suites.
        var gap = UInt32(rand_r(&state)) % gapMillisecondsMin
        while true {
            usleep(gap * 1_000)
            let count = stall(marker: marker) { usleep(lengthMilliseconds * 1_000) }
            if count > 0 { print("stall (seed \(seed)): \(count) nodes were stopped") }
            let spread = gapMillisecondsMax - gapMillisecondsMin
            gap = gapMillisecondsMin + UInt32(rand_r(&state)) % spread
        }
    }

    /// Stops the nodes that have `marker` in their environment while `body` runs.
    ///
    /// A node that the test itself has stopped must stay stopped. If the test does that during the
    /// stall, its signal remains pending, because a stopped process takes no signals.
    ///
    /// - Returns: The number of nodes that were stopped.
    static func stall(marker: String, during body: () -> Void) -> Int {
        let stopped = nodes(with: marker).filter { !isStopped($0) && !hasPendingStop($0) }
        for pid in stopped { kill(pid, SIGSTOP) }
        body()
        for pid in nodes(with: marker) where stopped.contains(pid) {
            if !isStopped(pid) || !hasPendingStop(pid) { kill(pid, SIGCONT) }
        }
        return stopped.count
    }

    static func isStopped(_ pid: pid_t) -> Bool { status("State", of: pid).hasPrefix("T") }

    private static func hasPendingStop(_ pid: pid_t) -> Bool {
        let pending = UInt64(status("ShdPnd", of: pid), radix: 16) ?? 0
        let bit = UInt64(1) << UInt64(SIGSTOP - 1)
        return pending & bit != 0
    }

    private static func nodes(with marker: String) -> [pid_t] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        return names.compactMap { pid_t($0) }.filter {
            text("comm", of: $0) == "ember-node\n" && text("environ", of: $0).contains(marker)
        }
    }

    private static func status(_ field: String, of pid: pid_t) -> String {
        let lines = text("status", of: pid).components(separatedBy: "\n")
        let line = lines.first { $0.hasPrefix(field + ":\t") } ?? ""
        return String(line.dropFirst(field.count + 2))
    }

    /// Empty if the process has ended, or belongs to another user.
    private static func text(_ file: String, of pid: pid_t) -> String {
        let descriptor = open("/proc/\(pid)/\(file)", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return "" }
        defer { close(descriptor) }
        let limit = 1 << 17
        let bytes = [UInt8](unsafeUninitializedCapacity: limit) { buffer, count in
            count = max(read(descriptor, buffer.baseAddress, limit), 0)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
