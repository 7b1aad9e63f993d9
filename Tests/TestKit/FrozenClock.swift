import Foundation

/// A wall clock for other processes, which stands still until it is set.
///
/// A process that runs with ``environment`` loads a small library. That library answers the calls
/// for the time from a file that it maps. Monotonic clocks run as ever.
package final class FrozenClock {
    private let directory: TemporaryDirectory
    private let file: FileHandle

    package var environment: [String: String] {
        ProcessInfo.processInfo.environment.merging(["LD_PRELOAD": "\(directory.path)/clock.so"]) {
            $1
        }
    }

    /// - Parameter milliseconds: The Unix time at which it stands.
    package init(milliseconds: Int64) throws {
        directory = try TemporaryDirectory()
        try directory.write([UInt8](repeating: 0, count: 8), to: "time")
        try directory.write(Array(Self.source.utf8), to: "clock.c")
        file = try FileHandle(forWritingTo: URL(filePath: directory("time")))
        let compile = ["clang", "-shared", "-fPIC", "-o", "clock.so", "clock.c"]
        let (status, text) = try Tool(
            compile + ["-DTIME_FILE=\"\(directory("time"))\""], in: directory.path
        ).finish()
        guard status == 0 else { throw TestFailure("clang cannot build the clock: \(text)") }
        try set(milliseconds: milliseconds)
    }

    package func set(milliseconds: Int64) throws {
        try file.seek(toOffset: 0)
        try file.write(contentsOf: withUnsafeBytes(of: milliseconds) { Data($0) })
    }

    private static let source = """
        #include <fcntl.h>
        #include <sys/mman.h>
        #include <sys/syscall.h>
        #include <sys/time.h>
        #include <time.h>
        #include <unistd.h>

        static long milliseconds(void) {
            static volatile long *mapped;
            if (!mapped) mapped = mmap(0, 8, PROT_READ, MAP_SHARED, open(TIME_FILE, O_RDONLY), 0);
            return *mapped;
        }

        int clock_gettime(clockid_t clock, struct timespec *result) {
            if (clock != CLOCK_REALTIME) return syscall(SYS_clock_gettime, clock, result);
            long now = milliseconds();
            *result = (struct timespec){now / 1000, now % 1000 * 1000000};
            return 0;
        }

        int gettimeofday(struct timeval *result, void *zone) {
            long now = milliseconds();
            *result = (struct timeval){now / 1000, now % 1000 * 1000};
            return 0;
        }

        time_t time(time_t *result) {
            time_t now = milliseconds() / 1000;
            if (result) *result = now;
            return now;
        }
        """
}
